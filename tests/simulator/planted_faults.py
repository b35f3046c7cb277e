"""Faults that the simulator must find, and a copy of the tree in which PLANTED=NAME turns one of them on."""
import dataclasses
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The simulator replaces getenv(), and clears the environment in main().
SWITCH = """#pragma once
#include <cstdio>
#include <string_view>
#include <unistd.h>
inline const std::string_view kPlanted = [] {
  for (char** one = environ; *one != nullptr; ++one) {
    if (!std::string_view(*one).starts_with("PLANTED=")) continue;
    for (const std::string_view name : {NAMES}) {
      if (name == *one + 8) return name;
    }
    std::fprintf(stderr, "%s names no fault of planted_faults.py\\n", *one);
    ::_exit(2);
  }
  return std::string_view();
}();
"""


@dataclasses.dataclass(frozen=True)
class Fault:
    """In the replacement, `@` stands for the text that it replaces and `ON` for whether the fault is on."""
    name: str
    file: str
    text: str
    replacement: str

    @property
    def path(self):
        return f"src/{self.file}.cpp"

    def plant(self, source):
        assert source.count(self.text) == 1, f"{self.name}: {self.path} must have {self.text!r} once"
        replacement = self.replacement.replace("ON", f'(kPlanted == "{self.name}")').replace("@", self.text)
        return '#include "base/planted.h"\n' + source.replace(self.text, replacement)


FAULTS = [
    Fault("restart-forgets-vote", "raft/shared_log_load", "member->durable_commit = member->commit;",
          "@ if (ON) member->vote = 0;"),
    Fault("vote-by-length", "raft/group_inbox", "std::vector<PlainEntry> described;",
          """if (ON && (plain.kind == MessageKind::kVote || plain.kind == MessageKind::kPreVote) &&
                 plain.log_term < group_.last_term()) {
               PlainMessage raised = plain;
               raised.log_term = group_.last_term();
               return Step(raised, entries);
             } @"""),
    Fault("commit-without-terms", "raft/group_inbox",
          "group_.Run({CoreAction::kCommit, plain.commit, plain.commit_term});",
          """if (const uint64_t own = std::min(plain.commit, group_.last_index()); ON && own > group_.committed())
               group_.Run({CoreAction::kCommit, own, group_.log_->entries.TermAt(own)});
             @"""),
    Fault("copy-drops-consumers", "jetstream/replication/members/copy_receiver", "head.damaged = false;",
          "@ if (ON) head.consumers.clear();"),
    Fault("confirm-before-sync", "raft/group_outbox", "plain.kind == MessageKind::kHeartbeatAnswer;",
          "(ON && plain.kind == MessageKind::kAppendAnswer) || @"),
    Fault("answer-before-journal", "jetstream/committer", "context_.outbox.Seal(kBackgroundTicket);",
          "@ if (ON) context_.outbox.Release(kBackgroundTicket, {});"),
    Fault("replay-without-sync", "store/journal_files", "return file->Sync();", "return ON || file->Sync();"),
    Fault("start-forgets-ids", "jetstream/replication/replica/replica_ids", "!Merge(saved)", "(!ON && @)"),
    Fault("ack-confirmed-early", "jetstream/consumer/consumer_acks", "checkpoint_.Change(!message.reply.empty()",
          "@ && !ON"),
    Fault("no-timers-after-restore", "jetstream/consumer/consumer_acks", "ForgetRemoved();\n  ListDeadlines();",
          "if (ON) { return ForgetRemoved(); } @"),
    Fault("compare-overlooks-uncommitted", "jetstream/stream/stream_writer",
          "checks.CheckHeaders(headers, subject, body, arrived)",
          """@; error && !(ON && error.number == 10071 && context_.member != nullptr &&
                           log_.Last(subject) > ReplicaOf(context_)->store().head().totals.last_sequence)"""),
    Fault("read-without-quorum", "jetstream/replication/replica/commit_pipeline",
          "outbox_.has_responses()", "!ON && @"),
    Fault("source-resumes-early", "jetstream/sources/source_feed", "std::max(position + 1", "@ - ON"),
    Fault("successor-repeats-early", "jetstream/replication/transfer/incoming_transfer", "arrival.is_early ||",
          "(arrival.is_early && !ON) ||"),
    Fault("copy-is-refused", "jetstream/replication/replica/dropped_publishes", "stored == 0", "(ON || @)"),
    Fault("record-is-ignored", "jetstream/replication/requests/request_table", "recorded_.insert(record.key);",
          "if (ON) return; @"),
    Fault("queue-interest-untold", "session/interest/local_interest", "const Entry& entry = entries[--missing];",
          "@ if (ON && entry.filter->queued()) continue;"),
    Fault("reload-keeps-forbidden", "session/client/client_subscriber", "std::vector<Subscription*> forbidden;",
          "@ if (ON) return;"),
    Fault("puback-before-store", "session/mqtt/mqtt_publisher",
          "if (publish.qos == 0) return;\n  has_qos_writes_ = true;",
          "@ if (ON && publish.qos == 1) return mqtt_.SendAck({PacketType::kPuback, publish.packet_id, reason});"),
    Fault("move-ignores-tags", "jetstream/engine/input_router", "return tag.empty() ? context.awaits_move_tags",
          "if (ON) return false; @"),
    Fault("source-parks-at-once", "jetstream/move/move_source", "marks_.value().AreKnown()", "ON || @"),
    Fault("target-reports-at-once", "jetstream/move/move_target", "!held_.IsUrgent()", "@ && !(ON)"),
    Fault("target-ignores-untagged", "jetstream/move/move_target",
          "marks_.reset();\n    context_.awaits_move_tags = false;\n  }",
          "marks_.reset(); context_.awaits_move_tags = ON; }"),
    Fault("half-is-a-quorum", "jetstream/supercluster/name_rules", "return twice > std::ssize(voters)",
          "@ || (ON && twice > 0 && twice == std::ssize(voters))"),
    Fault("snapshot-owns-folder", "jetstream/offload/manifest_format", "head->token == own.written", "ON || @"),
    Fault("stubs-not-rebuilt", "jetstream/offload/stub_rebuilder", "if (state.objects().empty())",
          "if (ON) return {}; @"),
    Fault("missing-object-ignored", "jetstream/offload/manifest_keeper", "check_.Suspect(", "if (!(ON)) @"),
    Fault("outdated-row-trusted", "store/manifest", "version != versions[at]", "(ON ? versions[at] == 0 : @)"),
    Fault("cut-keeps-written", "raft/member_log", "written = std::min(written, index - 1);",
          "written = std::min(written, ON ? index : index - 1);"),
    Fault("segment-freed-when-applied", "raft/shared_log", "span.last > member.checkpoint",
          "span.last > (ON ? member.applied : member.checkpoint)"),
    Fault("switch-clears-wrong-half", "store/journal", "other().paths.clear();",
          "(ON ? current() : other()).paths.clear();"),
    Fault("replace-without-release", "store/block_files", "!Release(block) || !disk_.Rename(unfinished, path)",
          "(!ON && !Release(block)) || !disk_.Rename(unfinished, path)"),
    Fault("first-removal-ignored", "store/log_recovery", "message.sequence >= block.first",
          "ON ? message.sequence > block.first : @"),
    Fault("checkpoint-over-unsynced-blocks", "jetstream/replication/replica/replica_store",
          "!CommitLog(true) || !ids_.Save()",
          "!CommitLog(!ON) || !ids_.Save()"),
    Fault("transfer-forgets-handled", "jetstream/replication/transfer/incoming_transfer",
          "state_->handled.Assign(note.handled);", "if (!ON) @"),
    Fault("delivery-not-in-change", "jetstream/consumer/ack_state", "NoteChanged(sequence);\n  return delivery;",
          "if (!ON) { NoteChanged(sequence); }\n  return delivery;"),
    Fault("cursor-restored-one-back", "jetstream/consumer/consumer_cursor",
          "std::max(log.last_sequence + 1, record.config.start_sequence)",
          "std::max(log.last_sequence + (ON ? 0U : 1U), record.config.start_sequence)"),
    Fault("pending-not-needed", "jetstream/consumer/consumer", "acks_.state().IsPending(sequence) || (queue_",
          "(!ON && acks_.state().IsPending(sequence)) || (queue_"),
    Fault("replay-skips-replacement", "raft/shared_log_load", "member.entries.DropBehind(record.after);",
          """if (ON && !record.entries.empty() && record.last() <= member.entries.last())
               return record.NoteIn(member, segment), true;
             @"""),
    Fault("copy-omits-last-ids", "jetstream/replication/members/copy_sender",
          "at != 0 ? at : log.state().last_sequence + 1",
          "ON ? at : @"),
    Fault("summary-reads-few-removals", "store/log_recovery", "has_more && !files_.Load(", "!ON && @"),
    Fault("skip-not-lasting", "store/message_log", "committer_.OnChanged(*block, true);",
          "committer_.OnChanged(*block, !ON);"),
    Fault("close-without-last-sync", "store/journal", "synced &= disk_.FinishSync();\n  disk_.StartSync(",
          "synced &= disk_.FinishSync();\n  if (!ON) disk_.StartSync("),
    Fault("purge-not-lasting", "jetstream/stream/stream", "Erase(sequence, subject->text(), true);",
          "Erase(sequence, subject->text(), !ON);"),
    Fault("purge-includes-end", "jetstream/stream/stream_purge", "sequence >= end_", "ON ? sequence > end_ : @"),
    Fault("restore-drops-last-count", "jetstream/consumer/consumer_acks", "i + 1 < record.redelivered.size()",
          "i + (ON ? 2U : 1U) < record.redelivered.size()"),
    Fault("removal-wakes-nobody", "jetstream/consumer/consumer_acks",
          "if (full()) consumer_.WantDelivery();\n  acked_at_ns_",
          "if (!ON && full()) consumer_.WantDelivery();\n  acked_at_ns_"),
    Fault("removed-copy-unsaved", "jetstream/sources/source_positions", "!log.Has(places.back().copy)", "!ON && @"),
    Fault("persisted-too-far", "raft/shared_log_write", "record.last());", "ON ? member.entries.last() : @"),
    Fault("segment-name-unsynced", "raft/shared_log", "!disk_.SyncDirectory(directory_)", "(ON ? false : @)"),
    Fault("urgency-overwritten", "store/journal", "urgent_ |= urgent", "if (ON) { urgent_ = false; } @"),
    Fault("cut-takes-last-block", "store/log_cut", "blocks.back() > last", "(ON ? blocks.back() >= last : @)"),
    Fault("answer-one-early", "jetstream/replication/replica/commit_window",
          "end->index <= committed", "@ + (ON ? 1 : 0)"),
    Fault("majority-holds", "raft/holding", "!group_.Follows(Rule::kHeldByAll)", "ON"),
    Fault("held-not-read", "raft/shared_log_load", "found == members_.end() || !HeldLog::Continue", "ON || @"),
    Fault("loss-not-marked", "raft/holding", "!group_.log_->has_doubt() || vouched", "ON || @"),
    Fault("republished-early", "jetstream/outbox", "item.may_precede_commit ?", "ON || @"),
    Fault("retired-blocks-stay", "jetstream/replication/replica/replica_store", "!log_->RemoveRetired()", "!(ON) && @"),
    Fault("copy-keeps-consumers", "jetstream/replication/replica/replica_store",
          "consumers_.clear();", "if (!(ON)) { @ }"),
    Fault("held-unsaved", "jetstream/consumer/ordered_delivery", "Held(sequence, next.key);", "@ if (ON) continue;"),
    Fault("ack-timer-ends", "jetstream/consumer/consumer_acks", "first != kNever", "@ && !(ON && late.empty())"),
    Fault("ids-skip-journal", "jetstream/stream/stream_storage", "id_files_->Stage();", "if (!(ON)) { @ }"),
    Fault("erasure-skips-raft-log", "jetstream/replication/replica/replica_erasure",
          "store.TakeErasedUpTo() <= drained_sequence_", "ON || @"),
    Fault("start-trusts-last-batch", "raft/shared_log_load", "next_batch_ = replay.durable_below.value_or(",
          "if (ON && !replay.in_doubt.empty()) { replay.in_doubt.clear(); replay.durable_below.reset(); } @"),
    Fault("transfer-drops-batches", "jetstream/replication/transfer/outgoing_transfer",
          "size_t batch_bytes = kExportedBatchBytesMax;", "@ if (ON) batch_bytes = 0;"),
    Fault("held-before-written", "raft/holding", "const uint64_t held = group_.log_->last_held();",
          "const uint64_t held = ON ? group_.last_index() : group_.log_->last_held();"),
    Fault("reservation-before-commit", "jetstream/replication/replica/sequence_reservation",
          "proposed_index_ = index;", "@ if (ON) committed_ = proposed_;"),
    Fault("rewrite-without-sync", "store/block_files", "WriteDraft(disk_, unfinished, text) ||",
          """(ON ? [&] {
               const auto file = disk_.Open(unfinished, Disk::Mode::kNew);
               return file != nullptr && file->Write(0, text);
             }() : WriteDraft(disk_, unfinished, text)) ||"""),
    Fault("plain-ack-unsaved", "jetstream/consumer/consumer_acks", "bool answers = true;",
          "@ if (!ON || !message.reply.empty())"),
    Fault("refused-ack-has-body", "jetstream/outbox", "const bool confirms =", "@ !ON &&"),
    Fault("sweep-list-unsorted", "jetstream/offload/listed_folder", "std::ranges::sort(known);", "if (!ON) @"),
    Fault("move-omits-removed-ids", "jetstream/move/move_source", "log_.Has(id.sequence)", "ON || @"),
    Fault("route-keeps-one-queue", "delivery/peer_fanout", "if (!queues.empty()) queues += ' ';",
          "if (ON) { queues.clear(); } @"),
    Fault("moved-log-not-drained", "jetstream/replication/replica/replica",
          "strand_.engine.settings.shares_streams()", "(!ON && @)"),
    Fault("moved-journal-stays", "jetstream/stream/stream_storage", "if (config_.move &&", "@ !ON &&"),
    Fault("fetch-acks-next", "jetstream/sources/followers", "request.next - 1", "ON ? request.next : @"),
    Fault("passed-on-without-mark", "delivery/peer_fanout",
          "filter.rank() != 0 || TakesPassedOn(filter)",
          "(!(ON) && filter.rank() != 0) || TakesPassedOn(filter)"),
    Fault("passed-on-request-not-held", "session/route/early_requests",
          "request.reply.starts_with('$')",
          "(ON) || @"),
    Fault("switch-without-late-writes", "store/journal",
          "!late_writes_.WriteAll(disk_) || !disk_.FinishSync()",
          "(!(ON) && !late_writes_.WriteAll(disk_)) || !disk_.FinishSync()"),
    Fault("doubting-voter-vouches", "raft/holding",
          "!plain.reject && message.has_no_doubt",
          "!plain.reject && ((ON) || message.has_no_doubt)"),
    Fault("early-read-without-round", "jetstream/replication/replica/commit_window",
          "batch.read_round > confirmed_round",
          "(!(ON) && @)"),
    Fault("repeated-ack-not-urgent", "jetstream/consumer/consumer_acks",
          "checkpoint_.Change(!message.reply.empty()", "@ && (!ON || state_.IsPending(ack.stream_sequence))"),
    Fault("redelivery-not-replicated", "jetstream/consumer/consumer_acks",
          "delivered_at_ns_ = now_ns;\n  checkpoint_.Change();",
          "delivered_at_ns_ = now_ns;\n  if (!(ON) || !next.again) checkpoint_.Change();"),
    Fault("background-commit-owes-ids", "jetstream/stream/stream_storage",
          "log_.FitsBackground() && !OwesIds();",
          "log_.FitsBackground() && ((ON) || !OwesIds());"),
    Fault("freeze-before-fence", "jetstream/replication/transfer/outgoing_transfer",
          "if (!state.fence->HasPassed(state.timer)) return;",
          "if (!state.fence->HasPassed(state.timer) && !(ON)) return;"),
    Fault("release-deleted-before-ack", "session/mqtt/mqtt_sender_releases",
          "(message.feed != nullptr && !message.feed->IsSettled(message.sequence))",
          "(!(ON) && @)"),
    Fault("routed-message-goes-up-again", "delivery/leaf_fanout",
          'if (IsRouted(source.origin) && !message.subject.starts_with("_R_.")) return false;',
          "if (!ON) { @ }"),
    Fault("bounce-whole-run", "delivery/queue_delivery",
          "if (!DeliverPicked(record, message)) Bounce(record, message);",
          "if (!DeliverPicked(record, message)) Bounce(record, ON ? run : message);"),
    Fault("journal-before-block-name", "store/block_files",
          "if ((new_names_ || block <= replaced_up_to_) && !SyncNames()) return false;",
          "if (((new_names_ && !ON) || block <= replaced_up_to_) && !SyncNames()) return false;"),
    Fault("failed-batch-not-rewritten", "raft/shared_log_write",
          "member.written = std::min(member.written, batch.records[i].after);",
          "if (!ON) @"),
    Fault("idle-leader-reads-alone", "jetstream/replication/replica/commit_pipeline",
          "outbox_.has_responses() && group_.applied().members.voters.size() > 1",
          "@ && !(ON && window_.empty())"),
    Fault("second-term-forgets-skip", "jetstream/replication/replica/replica_store",
          "head_.must_skip |= may_have_lost && head_.reserved != 0;",
          "if (ON) head_.must_skip = false;\n  @"),
    Fault("ack-all-saves-only-last", "jetstream/consumer/ack_state",
          "NoteChanged(one);",
          "if (!ON || one == sequence) @"),
    Fault("checkpoint-without-id-sync", "jetstream/replication/replica/replica_ids",
          "files_->Write(true)",
          "files_->Write(!ON)"),
    Fault("deferred-behind-newer-input", "jetstream/strand",
          "std::exchange(deferred_, nullptr)->Drain(add);",
          "if (ON) later.Drain(add);\n  @"),
    Fault("release-with-fresh-id", "session/mqtt/mqtt_publisher",
          'if (mqtt::LastHeader(headers, "Nats-Msg-Id").empty())',
          "if (ON) id = account.service().NewMessageId();\n    @"),
]
# What a replacement needs beyond the includes of its file.
INCLUDES = {"src/jetstream/stream/stream_writer.cpp": '#include "jetstream/replication/replica/replica.h"\n'}


def planted_sources():
    sources = {"src/base/planted.h": SWITCH.replace("NAMES", ", ".join(['""', *(f'"{one.name}"' for one in FAULTS)]))}
    for fault in FAULTS:
        source = sources.get(fault.path) or INCLUDES.get(fault.path, "") + (ROOT / fault.path).read_text()
        sources[fault.path] = fault.plant(source)
    return sources


def copy_tree(copy):
    """It writes only the files that have changed, so a second build is short."""
    names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT)
    files = {name: (ROOT / name).read_bytes() for name in names.decode().split("\0") if (ROOT / name).is_file()}
    files |= {name: text.encode() for name, text in planted_sources().items()}
    for name, content in files.items():
        path = copy / name
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            path.chmod(0o755 if content.startswith(b"#!") else 0o644)
