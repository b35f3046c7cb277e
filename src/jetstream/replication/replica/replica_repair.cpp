#include "jetstream/replication/replica/replica_repair.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

void ReplicaRepair::OnPiece(ServerId from, note::Piece piece) {
  if (pass_ == nullptr || piece.token == 0 || piece.token != pass_->request.token ||
      !pass_->asked.contains(from) || piece.last < pass_->request.next)
    return;
  pass_->pieces.insert_or_assign(from, std::move(piece));
  replica_.Poke();
}

ReplicaRepair::Servers ReplicaRepair::OtherServers() const {
  const raft::Members& members = replica_.group().applied().members;
  Servers servers;
  for (const MemberId member : members.voters) servers.insert(raft::ServerOf(member));
  for (const MemberId member : members.learners) servers.insert(raft::ServerOf(member));
  servers.erase(cluster_.self());
  return servers;
}

// Only a running Stream changes the members, so the group still lists a server that was removed.
ReplicaRepair::Servers ReplicaRepair::Required() const {
  Servers servers = OtherServers();
  const auto assignment = cluster_.state().Find(replica_.key());
  if (!cluster_.shared_meta().view().is_current || assignment == nullptr) return servers;
  std::erase_if(servers, [&](ServerId server) {
    const ServerRecord* const record = cluster_.state().FindServer(server);
    return record == nullptr || record->removed_ns != 0 || assignment->On(server) == nullptr;
  });
  return servers;
}

ReplicaRepair::Servers ReplicaRepair::Askable() const {
  Servers servers = OtherServers();
  std::erase_if(servers, [&](ServerId server) { return !cluster_.servers().IsOnline(server); });
  return servers;
}

void ReplicaRepair::Continue() {
  const raft::Group& group = replica_.group();
  if (replica_.is_malformed() || replica_.receiver.to_install()) return End();
  if (pass_ != nullptr && pass_->index != group.applied().index) End();
  if (pass_ == nullptr) {
    const bool is_due =
        replica_.now() >= retry_at_ || required_ != Required() || askable_ != Askable();
    if (!is_due || !Begin()) return;
  }
  if (pass_->request.token != 0) {
    if (!HasAnswers()) return;
    std::optional<note::Piece> of_bucket;
    if (pass_->bucket != nullptr && !(of_bucket = pass_->bucket->PieceFrom(pass_->request.next))) {
      if (pass_->bucket->error().empty()) return;
      replica_.Report(base::LogLevel::kError,
                      "has lost offloaded messages on all replicas, and waits for the bucket: " +
                          pass_->bucket->error());
      return RetryLater();
    }
    if (!Merge(std::move(of_bucket))) return RetryLater();
    if (pass_->request.next > replica_.store().head().totals.last_sequence) return Finish();
  }
  Ask();
}

bool ReplicaRepair::Begin() {
  base::RareState("a repair asks all replicas");
  required_ = Required();
  askable_ = Askable();
  pass_ = std::make_unique<Pass>();
  pass_->index = replica_.group().applied().index;
  pass_->asked = askable_;
  pass_->request = {
      .key = replica_.key(), .group = replica_.group().id(), .index = pass_->index, .next = 1};
  pass_->draft = replica_.damage.NewDraft();
  if (pass_->draft == nullptr) RetryLater();
  return pass_ != nullptr;
}

void ReplicaRepair::Ask() {
  constexpr uint64_t kMeasuredAgainMs = 10;
  const uint64_t replicas = pass_->asked.size() + 1;
  const std::optional<uint64_t> bytes =
      strand_.host.Memory().ReserveForCopy(pass_->pace.bytes() * replicas);
  if (!bytes) return replica_.FollowAt(replica_.now() + kMeasuredAgainMs);
  if (*bytes == 0) {
    replica_.Report(base::LogLevel::kWarning,
                    "cannot be repaired now: the server is near its memory limit");
    RetryLater();
    return replica_.damage.LeaveRepairToOthers();
  }
  pass_->request.bytes = std::min(*bytes / replicas, pass_->pace.bytes());
  pass_->request.token = strand_.random.Next() | 1U;
  pass_->asked_at = replica_.now();
  pass_->timeouts = 0;
  SendRequest();
  if (pass_->asked.empty()) replica_.Poke();
}

void ReplicaRepair::SendRequest() {
  for (const ServerId server : pass_->asked) {
    if (!pass_->pieces.contains(server)) cluster_.notes().Send(server, pass_->request);
  }
  pass_->timeout_at = replica_.now() + pass_->pace.timeout_ms();
  replica_.FollowAt(pass_->timeout_at);
}

// The pass goes on without a silent member, because the others may have everything.
bool ReplicaRepair::HasAnswers() {
  constexpr uint32_t kRepetitionsMax = 2;
  CHECK(pass_->pieces.size() <= pass_->asked.size());
  if (pass_->pieces.size() == pass_->asked.size()) return true;
  if (replica_.now() < pass_->timeout_at) {
    replica_.FollowAt(pass_->timeout_at);
    return false;
  }
  if (pass_->timeouts++ < kRepetitionsMax) {
    pass_->pace.OnTimeout();
    SendRequest();
    return false;
  }
  std::erase_if(pass_->asked, [&](ServerId server) { return !pass_->pieces.contains(server); });
  return true;
}

bool ReplicaRepair::Merge(std::optional<note::Piece> of_bucket) {
  Pass& pass = *pass_;
  pass.request.token = 0;
  pass.pace.OnPiece(replica_.now() - pass.asked_at);
  pass.pieces.insert_or_assign(cluster_.self(), replica_.damage.pieces.Read(pass.request));
  std::vector<note::Piece> pieces;
  std::map<ServerId, std::vector<uint64_t>> refused;
  for (auto& [server, piece] : std::exchange(pass.pieces, {})) {
    if (piece.has_read_error) refused[server] = piece.unreadable;
    pieces.push_back(std::move(piece));
  }
  if (of_bucket) pieces.push_back(*std::move(of_bucket));
  ReplicaStore& own = replica_.store();
  pass.rules.sequences = {pass.request.next, own.head().totals.last_sequence};
  pass.rules.takes_stubs = !own.offload().empty();
  const std::optional<MergedPiece> merged = MergePieces(pieces, pass.rules);
  if (!merged) return false;
  for (const uint64_t sequence : merged->unreadable) {
    pass.lost.AddLost(sequence, 1);
    for (const auto& [server, sequences] : refused) {
      if (std::ranges::binary_search(sequences, sequence)) pass.unreadable.insert(server);
    }
  }
  for (const SequenceRange& range : merged->open) {
    const bool adjoins = !pass.open.empty() && pass.open.back().last + 1 == range.first;
    (adjoins ? pass.open.back() : pass.open.emplace_back(range)).last = range.last;
  }
  if (merged->unlisted)
    pass.unlisted = {pass.unlisted.value_or(*merged->unlisted).first, merged->unlisted->last};
  pass.has_declined |= merged->has_declined;
  pass.request.next = merged->last + 1;
  return pass.draft->AddCopied(merged->messages) && replica_.files.NoteDisk(pass.draft->Write());
}

void ReplicaRepair::Finish() {
  const LogTotals& expected = replica_.store().head().totals;
  const store::LogState& found = pass_->draft->log()->state();
  store::LoadReport lost = pass_->lost;
  // Unlisted messages may be removed ones, which hide a lack from the count.
  const bool lacks_others = pass_->unlisted || found.messages + lost.lost_count < expected.messages;
  AddGaps(pass_->open, *pass_->draft->log(), lost);
  const bool lacks_unlisted = pass_->unlisted && pass_->rules.leniency == Leniency::kNone;
  // Equal totals alone are no proof: a message that has returned may stand in for a lost one.
  const bool is_whole = found.messages == expected.messages && found.bytes == expected.bytes &&
                        lost.lost_count == 0 && !lacks_unlisted;
  if (!is_whole) {
    Servers missing = Required();
    std::erase_if(missing, [&](ServerId server) { return pass_->asked.contains(server); });
    missing.insert(pass_->unreadable.begin(), pass_->unreadable.end());
    if (!missing.empty()) return Await(missing);
  }
  // Only now is it worth the risk that removed messages return.
  if (pass_->bucket == nullptr &&
      (lacks_unlisted || (pass_->has_declined && !is_whole && lacks_others))) {
    DropPass();
    if (Begin()) pass_->rules.leniency = lacks_unlisted ? Leniency::kUnlisted : Leniency::kListed;
    return replica_.Poke();
  }
  if (!is_whole && RepeatWithBucket(lost)) return replica_.Poke();
  Install(is_whole ? std::nullopt : std::optional(std::move(lost))) ? End() : RetryLater();
}

bool ReplicaRepair::RepeatWithBucket(const store::LoadReport& lost) {
  if (pass_->bucket != nullptr) return false;
  auto bucket = std::make_unique<BucketPieces>(strand_.engine, replica_.store().offload(),
                                               lost.lost_ranges, [this] { replica_.Poke(); });
  if (!bucket->has_any()) return false;
  const Leniency leniency = pass_->rules.leniency;
  DropPass();
  if (!Begin()) return true;
  pass_->rules.leniency = leniency;
  pass_->bucket = std::move(bucket);
  return true;
}

// The retry of a message that is given up is no duplicate.
bool ReplicaRepair::KeepIds(const std::vector<SequenceRange>& lost) {
  if (replica_.damage.MayBeOfEarlierGroup()) return true;
  RecentIds kept;
  replica_.store().ids().CopyOutside(lost, kept);
  return pass_->draft->ids().Merge(kept);
}

void ReplicaRepair::Await(const Servers& servers) {
  std::string names;
  bool may_answer = false;
  for (const ServerId server : servers) {
    names.append(names.empty() ? "" : ", ").append(cluster_.state().NameOf(server));
    may_answer |= server == cluster_.self() || askable_.contains(server);
  }
  RetryLater();
  if (!may_answer) retry_at_ = kNotDue;
  if (std::exchange(awaited_, names) == names) return;
  replica_.Report(base::LogLevel::kError,
                  "has damaged messages, and waits for " + names +
                      ", which may have good copies. Start, upgrade or repair that server. "
                      "Removing it from the cluster gives these messages up for good");
}

bool ReplicaRepair::Install(std::optional<store::LoadReport> lost) {
  ReplicaStore& draft = *pass_->draft;
  CHECK(replica_.group().applied().index == pass_->index);
  StreamRecord rest = replica_.store().Record();
  ReplicaRecord& head = *rest.replica;
  head.member.set_position(replica_.group().applied());
  head.damaged = false;
  const bool is_whole = !lost;
  const auto given_up =
      lost ? store::UnitedRanges(lost->lost_ranges) : std::vector<SequenceRange>();
  if (lost) replica_.damage.GiveUp(*draft.log(), *std::move(lost), head);
  const uint64_t last = head.totals.last_sequence;
  if (!replica_.files.NoteDisk(draft.Complete(std::move(rest), {1, last}, /*erased_index=*/0) &&
                               KeepIds(given_up)) ||
      !replica_.damage.InstallDraft(pass_->draft))
    return false;
  if (!is_whole && pass_->unlisted) {
    replica_.Report(base::LogLevel::kError, "has messages from " +
                                                std::to_string(pass_->unlisted->first) + " to " +
                                                std::to_string(pass_->unlisted->last) +
                                                " only from a replica that was behind. Those that "
                                                "were deleted in its absence are back");
  }
  if (is_whole) replica_.Report(base::LogLevel::kInfo, "is repaired");
  replica_.List();
  replica_.files.PlanCheckpoint();
  replica_.Poke();
  return true;
}

void ReplicaRepair::DropPass() {
  const std::unique_ptr<Pass> pass = std::move(pass_);
  if (pass != nullptr && pass->draft != nullptr && pass->draft->files() != nullptr)
    pass->draft->files()->Remove();
}

// A pass reads the whole stream on every server.
void ReplicaRepair::RetryLater() {
  constexpr uint64_t kFirstMs = 5000;
  constexpr uint8_t kDoublingsMax = 6;
  DropPass();
  retry_at_ = replica_.now() + (kFirstMs << retries_);
  if (retries_ < kDoublingsMax) ++retries_;
}

void ReplicaRepair::End() {
  DropPass();
  retry_at_ = 0;
  retries_ = 0;
  awaited_.clear();
}

}  // namespace martlet::jetstream
