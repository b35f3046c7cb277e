// The copy of a leader's state, for a member that the log no longer reaches or that is damaged.
//
// The member asks for the messages that it lacks, a piece at a time. The piece that reaches the end
// also has all else, as of the same entry, and says which of the earlier messages still exist.
#include <algorithm>
#include <utility>

#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strand.h"
#include "jetstream/stream/stream.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

void Replica::OnCopyRequest(ServerId from, const note::CopyRequest& request) {
  if (!group_->is_leader() || raft::ServerOf(request.member) != from) return;
  std::erase_if(copy_requests_, [&](const auto& one) { return one.first == from; });
  copy_requests_.emplace_back(from, request);
  Poke();
}

// Also before its Stream runs: the first commit of a leader may need the member that copies.
void Replica::ServeCopies() {
  if (now() >= retain_until_) {
    retain_until_ = kNever;
    group_->Retain(0);
  }
  for (const auto& [server, request] : std::exchange(copy_requests_, {})) {
    if (!group_->is_leader() || !store_->is_loaded() || store_->head().damaged || is_malformed_ ||
        !ServeCopy(server, request))
      return;
  }
}

bool Replica::ServeCopy(ServerId to, const note::CopyRequest& request) {
  // More than a turn takes from publishers, so that the copy gains on them.
  constexpr size_t kPieceBytes = kEntryBytes + kEntryBytes / 2;
  constexpr uint64_t kRetainMs = 10'000;
  const raft::Members& members = group_->applied().members;
  if (!std::ranges::binary_search(members.voters, request.member) &&
      !std::ranges::binary_search(members.learners, request.member)) {
    return true;
  }
  const store::MessageLog& log = *store_->log();
  const store::SubjectFilter all;
  EntryWriter messages;
  Slice slice(strand_);
  uint64_t at = log.Next(all, std::max<uint64_t>(request.next, 1));
  for (; at != 0 && messages.size() < kPieceBytes; at = log.Next(all, at + 1)) {
    store::StoredMessage message;
    if (!log.Read(at, message)) {
      // Its removal, if it comes to that, must be committed first.
      if (leads()) {
        strand_.stream->DropDamaged(at);
      } else if (!log.read_refused()) {
        RepairsDamage(at);
      }
      return false;
    }
    messages.Add(op::Append{message});
    strand_.steps += StepsFor(message.body.size());
    slice.YieldIfUsed();
  }
  const uint64_t applied = group_->applied().index;
  note::Copy copy = {key_, request.token, leads() ? applied : std::max(applied, trusted_from_),
                     messages.Take()};
  if (at == 0) {
    copy.rest = store_->Record();
    copy.rest->replica->member.set_position(group_->applied());
    copy.ranges = store_->Ranges();
    if (retain_until_ == kNever) group_->Retain(applied);
    retain_until_ = now() + kRetainMs;
  }
  cluster_.Send(to, std::move(copy));
  return true;
}

void Replica::OnCopy(note::Copy copy) {
  if (!copying_ || copying_->token == 0 || copying_->token != copy.token) return;
  copying_->reply = std::move(copy);
  Poke();
}

void Replica::ContinueCopy() {
  constexpr uint64_t kTimeoutMs = 2000;
  const bool is_damaged = store_->head().damaged;
  if (install_ || is_malformed_) return;
  if ((!group_->needs_copy() && !is_damaged) || (copying_ && is_damaged && !copying_->draft)) {
    if (copying_) Poke();
    return EndCopy();
  }
  if (copying_ && copying_->reply) {
    copying_->token = 0;
    if (!TakeCopy(*std::exchange(copying_->reply, std::nullopt))) {
      follow_at_ = std::min(follow_at_, now() + kRetryMs);
      return EndCopy();
    }
    if (install_) return InstallCopy();
  }
  if (copying_ && copying_->token != 0 && now() < copying_->timeout_at) {
    follow_at_ = std::min(follow_at_, copying_->timeout_at);
    return;
  }
  if (group_->leader() == 0 || group_->is_leader()) {
    if (copying_) Poke();
    return EndCopy();
  }
  if (!copying_ && !BeginCopy()) return;
  // Only between requests, because the copy must not be older than what is applied.
  ApplyCommitted();
  const ReplicaStore& target = copying_->draft ? *copying_->draft : *store_;
  copying_->token = strand_.random.Next() | 1U;
  copying_->timeout_at = now() + kTimeoutMs;
  follow_at_ = std::min(follow_at_, copying_->timeout_at);
  cluster_.Send(raft::ServerOf(group_->leader()),
                note::CopyRequest{key_, group_->self(), copying_->token,
                                  target.log()->state().last_sequence + 1});
}

// A damaged store stays until its replacement is whole: it may yet be the best there is.
bool Replica::BeginCopy() {
  if (!cluster_.TakeCopySlot(*this)) return false;
  copying_.emplace();
  if (!store_->head().damaged) return true;
  std::unique_ptr<StreamFiles> files;
  if (store_->files() != nullptr) {
    files = std::make_unique<StreamFiles>(*strand_.disk, strand_.NewId());
    if (!files->MakeUnfinished()) {
      NoteDisk(false);
      files->Remove();
      EndCopy();
      return false;
    }
  }
  copying_->draft = std::make_unique<ReplicaStore>(
      strand_, StreamRecord{key_.account, store_->created_ns(), store_->config()},
      std::move(files));
  return true;
}

bool Replica::TakeCopy(note::Copy copy) {
  ReplicaStore& target = copying_->draft ? *copying_->draft : *store_;
  if (!copying_->draft) trusted_from_ = std::max(trusted_from_, copy.index);
  if (!target.AddCopied(copy.messages) || !NoteDisk(target.Write())) return false;
  if (!copy.rest) return true;
  if (!copy.rest->replica || copy.rest->created_ns != store_->created_ns()) return false;
  ReplicaRecord& head = *copy.rest->replica;
  const raft::Position position = head.member.position();
  const auto lists_self = [&](const std::vector<MemberId>& list) {
    return std::ranges::count(list, group_->self()) > 0;
  };
  if (head.member.group != group_->id() || position.index < group_->applied().index ||
      (!lists_self(position.members.voters) && !lists_self(position.members.learners))) {
    return false;
  }
  head.member.id = group_->self();
  head.revision = store_->head().revision;
  head.meta_group = store_->head().meta_group;
  head.damaged = false;
  target.Complete(*std::move(copy.rest), copy.ranges);
  if (copying_->draft) {
    StreamFiles* const files = target.files();
    if ((copy.index == position.index && !target.has_expected_totals()) ||
        !NoteDisk(target.Save(true) && (files == nullptr || files->Finish()))) {
      return false;
    }
    // If the old files stay, the next start removes them.
    std::swap(store_, copying_->draft);
    Report(base::LogLevel::kInfo, "is repaired");
  }
  List();
  install_ = position;
  trusted_from_ = copy.index;
  EndCopy();
  return true;
}

void Replica::InstallCopy() {
  if (!Save()) return;
  const raft::Position position = *std::exchange(install_, std::nullopt);
  group_->Install(position);
  if (store_->files() != nullptr) group_->Checkpointed(position);
  Poke();
}

void Replica::EndCopy() {
  awaits_copy_.Unlink();
  if (!copying_) return;
  const std::unique_ptr<ReplicaStore> draft = std::move(copying_->draft);
  copying_.reset();
  cluster_.ReleaseCopySlot();
  if (draft != nullptr && draft->files() != nullptr) draft->files()->Remove();
}

}  // namespace martlet::jetstream
