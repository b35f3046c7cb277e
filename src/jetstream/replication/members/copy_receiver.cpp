#include "jetstream/replication/members/copy_receiver.h"

#include <algorithm>
#include <utility>

#include "base/simulator_hooks.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

void CopyReceiver::OnGroupOpened() {
  install_.reset();
  replica_.damage.set_trusted_from(
      std::max(replica_.damage.trusted_from(), replica_.store().head().member.copied_index));
}

void CopyReceiver::OnCopy(note::Copy copy) {
  if (!copying_ || copying_->token == 0 || copying_->token != copy.token) return;
  copying_->reply = std::move(copy);
  replica_.Poke();
}

void CopyReceiver::Continue() {
  const bool is_damaged = replica_.store().head().damaged;
  if (std::exchange(gives_way_, false) && std::exchange(is_large_, false)) End();
  if (install_ || replica_.is_malformed()) return;
  if ((!replica_.group().needs_copy() && !is_damaged) ||
      (copying_ && is_damaged && !copying_->draft)) {
    if (copying_) replica_.Poke();
    return End();
  }
  if (copying_ && copying_->reply) {
    copying_->token = 0;
    copying_->pace.OnPiece(replica_.now() - copying_->asked_at);
    if (!Take(*std::exchange(copying_->reply, std::nullopt))) {
      replica_.FollowAt(replica_.now() + kRetryMs);
      return End();
    }
    if (install_) return Install();
    if (copying_->bytes == 0) return AwaitMemory();
    is_large_ = true;
    if (!copying_->is_large) End();
  }
  if (copying_ && copying_->token != 0 && replica_.now() < copying_->timeout_at &&
      (replica_.group().leader() == 0 || replica_.group().leader() == copying_->leader)) {
    replica_.FollowAt(copying_->timeout_at);
    return;
  }
  if (replica_.group().leader() == 0 || replica_.group().is_leader()) {
    if (copying_) replica_.Poke();
    return End();
  }
  if (replica_.now() < asks_not_before_) return replica_.FollowAt(asks_not_before_);
  if (copying_ || Begin()) Ask();
}

// It frees its slot, because other copies may have something to drop. A draft that does not fit
// would keep the server short of memory, so it begins anew, ever later.
void CopyReceiver::AwaitMemory() {
  constexpr uint64_t kAfterDraftMs = 10'000;
  constexpr uint8_t kDoublingsMax = 6;
  constexpr uint32_t kDraftWaitsMax = 15;
  if (!std::exchange(has_warned_, true)) {
    replica_.Report(base::LogLevel::kWarning,
                    "cannot catch up: the server is near its memory limit. Restart with a higher "
                    "limit, or purge a stream, which deletes its messages");
  }
  asks_not_before_ = replica_.now() + kRetryMs;
  replica_.FollowAt(asks_not_before_);
  if (copying_->draft) {
    if (++copying_->waits < kDraftWaitsMax) return;
    asks_not_before_ += kAfterDraftMs << std::min(dropped_drafts_++, kDoublingsMax);
  }
  End();
}

// A request that is repeated keeps its token, because the answer may only be late.
void CopyReceiver::Ask() {
  constexpr uint64_t kNextMeasurementMs = 10;
  const auto wanted = [&] {
    return copying_->is_large ? copying_->pace.bytes() : CopyPace::kSmallBytes;
  };
  if (copying_->token == 0) {
    const std::optional<uint64_t> bytes = strand_.host.Memory().ReserveForCopy(wanted());
    if (!bytes) return replica_.FollowAt(replica_.now() + kNextMeasurementMs);
    copying_->bytes = *bytes;
    // Only between requests, because the copy must not be older than what is applied.
    replica_.ApplyCommitted();
    copying_->token = strand_.random.Next() | 1U;
    copying_->asked_at = replica_.now();
  } else {
    copying_->pace.OnTimeout();
  }
  const ReplicaStore& target = copying_->draft ? *copying_->draft : replica_.store();
  copying_->leader = replica_.group().leader();
  copying_->timeout_at = replica_.now() + copying_->pace.timeout_ms();
  replica_.FollowAt(copying_->timeout_at);
  cluster_.notes().Send(
      raft::ServerOf(copying_->leader),
      note::CopyRequest{
          replica_.key(), replica_.group().self(), copying_->token,
          target.log()->state().last_sequence + 1, std::min(copying_->bytes, wanted()),
          copying_->bytes == 0 && !copying_->draft ? target.log()->state().messages : 0,
          ranges_from_});
}

// A damaged store stays until its replacement is whole: it may yet be the best there is.
bool CopyReceiver::Begin() {
  if (!cluster_.replicas().copy_slots(is_large_).Take(awaits_copy_)) return false;
  copying_.emplace().is_large = is_large_;
  if (!replica_.store().head().damaged) return true;
  copying_->draft = replica_.damage.NewDraft();
  if (copying_->draft == nullptr) End();
  return copying_.has_value();
}

// Before the files get changes of entries that the Raft log lacks, or a start would take these for
// damage. The totals of a member that has applied nothing are not checked.
bool CopyReceiver::SaveCopiedIndex(uint64_t index) {
  MemberRecord& member = replica_.store().head().member;
  const uint64_t applied = replica_.group().applied().index;
  if (applied == 0 || index <= std::max(applied, member.copied_index)) return true;
  member.copied_index = index;
  if (replica_.store().files() == nullptr) return true;
  member.set_position(replica_.group().applied());
  return replica_.files.NoteDisk(replica_.store().Save(false));
}

// Or a member that has missed a whole turnover of its stream would hold it twice.
bool CopyReceiver::MakeRoom(const note::Copy& copy) {
  ReplicaStore& store = replica_.store();
  const store::LogState& state = store.log()->state();
  const bool has_more =
      copy.ranges.size() / 2 > CopyPace::kRangesMax && copy.ranges.end()[-2] < state.last_sequence;
  ranges_from_ = has_more ? copy.ranges.end()[-2] : 0;
  if (state.messages == 0 || (state.first_sequence >= copy.first_sequence && copy.ranges.empty()))
    return true;
  // Not for each piece, since it takes a checkpoint.
  if (!store.has_expected_totals() && copying_->bytes != 0) return true;
  if (!SaveCopiedIndex(copy.index)) return false;
  if (store.files() != nullptr && !replica_.files.Save()) return false;
  store.KeepOnly(
      copy.ranges.empty() ? std::vector{copy.first_sequence, state.last_sequence} : copy.ranges,
      copy.erased_index);
  return replica_.files.NoteDisk(store.Save(false));
}

// A move can wait. The replacement of a lost replica cannot, and needs no bucket.
bool CopyReceiver::MayTakeFolder(const std::string& folder) {
  const auto assignment = cluster_.state().Find(replica_.key());
  const bool is_move = assignment != nullptr && replica_.group().applied().index == 0 &&
                       std::ranges::any_of(assignment->leaving, [&](const Peer& peer) {
                         return cluster_.servers().IsOnline(peer.server());
                       });
  if (is_move && move_check_ == nullptr) move_check_ = std::make_unique<MoveCheck>(strand_, folder);
  if (is_move && !move_check_->Passes()) return false;
  move_check_.reset();
  return true;
}

bool CopyReceiver::Take(note::Copy copy) {
  ReplicaStore& target = copying_->draft ? *copying_->draft : replica_.store();
  if (!copying_->draft) {
    replica_.damage.set_trusted_from(std::max(replica_.damage.trusted_from(), copy.index));
    // The last piece removes messages. Those that the first adds outlast a start if their block is
    // compressed.
    const bool is_first = target.head().member.copied_index <= replica_.group().applied().index;
    if ((is_first || copy.rest) && !SaveCopiedIndex(copy.index)) return false;
  }
  if ((!copying_->draft || copying_->bytes == 0) && !copy.rest && !MakeRoom(copy)) return false;
  if (!target.AddCopied(copy.messages) || !replica_.files.NoteDisk(target.Write())) return false;
  if (!copy.rest) return true;
  if (!copy.rest->replica || copy.rest->created_ns != replica_.store().created_ns()) return false;
  if (copy.rest->offload && !MayTakeFolder(copy.rest->offload->folder.name)) return false;
  ReplicaRecord& head = *copy.rest->replica;
  const raft::Position position = head.member.position();
  if (head.member.group != replica_.group().id() ||
      position.index < replica_.group().applied().index ||
      !position.members.Has(replica_.group().self())) {
    return false;
  }
  if (!head.consumers.empty()) base::RareState("a copy has consumers");
  head.member.id = replica_.group().self();
  // An earlier piece may be from a leader that had applied more than this one has yet.
  head.member.copied_index = std::max(copy.index, target.head().member.copied_index);
  head.revision = replica_.store().head().revision;
  head.meta_group = replica_.store().head().meta_group;
  head.damaged = false;
  if (!target.Complete(*std::move(copy.rest), std::move(copy.ranges), copy.erased_index))
    return replica_.files.NoteDisk(false);
  if (copying_->draft) {
    if ((copy.index == position.index && !target.has_expected_totals()) ||
        !replica_.damage.InstallDraft(copying_->draft))
      return false;
    replica_.Report(base::LogLevel::kInfo, "is repaired");
  }
  replica_.List();
  install_ = position;
  is_large_ = has_warned_ = false;
  dropped_drafts_ = 0;
  replica_.damage.set_trusted_from(replica_.store().head().member.copied_index);
  End();
  return true;
}

void CopyReceiver::Install() {
  if (!replica_.files.Save()) return;
  const raft::Position position = *std::exchange(install_, std::nullopt);
  replica_.group().Install(position);
  replica_.dropped.OnData(position.term);
  cluster_.router().OnEntry(replica_.group().id(), std::nullopt);
  if (replica_.store().files() != nullptr) replica_.group().Checkpointed(position);
  replica_.Poke();
}

void CopyReceiver::End() {
  awaits_copy_.Unlink();
  if (!copying_) return;
  const std::unique_ptr<ReplicaStore> draft = std::move(copying_->draft);
  cluster_.replicas().copy_slots(copying_->is_large).Release();
  copying_.reset();
  if (draft != nullptr && draft->files() != nullptr) draft->files()->Remove();
}

CopyReceiver::~CopyReceiver() {
  if (copying_) cluster_.replicas().copy_slots(copying_->is_large).Release();
}

}  // namespace martlet::jetstream
