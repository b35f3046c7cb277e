#include "jetstream/replication/replica/replica_damage.h"

#include <algorithm>
#include <utility>

#include "base/simulator_hooks.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/piece_merge.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"
#include "jetstream/stream/stream.h"
#include "jetstream/stream_registry.h"

namespace martlet::jetstream {

bool ReplicaDamage::stands_for_election() const {
  return lacks_sound_leader_ && !replica_.group().is_leader();
}

bool ReplicaDamage::MayBeOfEarlierGroup() const {
  const ReplicaRecord& head = replica_.store().head();
  return head.damaged && replica_.group().applied().index == 0 &&
         head.damaged_in != head.member.group;
}

void ReplicaDamage::CheckTotals() {
  const uint64_t applied = replica_.group().applied().index;
  if (applied > 0 && applied >= trusted_from_ && !replica_.is_malformed() &&
      !replica_.group().needs_copy() && !replica_.store().has_expected_totals())
    Note("differs from what its group has committed");
  CheckLoad();
}

void ReplicaDamage::CheckLoad() {
  ReplicaStore& own = replica_.store();
  if (replica_.group().applied().index == 0 || replica_.is_malformed()) return;
  // A sole voter keeps its damaged files, so each start finds the loss that it has reported.
  if (own.TakeLostSynced() && (replica_.has_other_voters() || !own.head().loss))
    Note("has a damaged file");
}

void ReplicaDamage::Note(const std::string& what) {
  ReplicaRecord& head = replica_.store().head();
  if (std::exchange(head.damaged, true)) return;
  head.damaged_in = head.member.group;
  replica_.files.SaveHead();  // later writes may hide the damage from the next start
  damaged_since_ = replica_.now();
  lacks_sound_leader_ = false;
  if (replica_.has_other_voters())
    replica_.Report(base::LogLevel::kError, what + ", and is copied from a peer");
  replica_.Poke();
}

bool ReplicaDamage::Repairs(uint64_t sequence) {
  if (!replica_.has_other_voters()) return false;
  Note("has a damaged file, with message " + std::to_string(sequence));
  return true;
}

bool ReplicaDamage::RepairsBadBlock() {
  store::MessageLog& log = *replica_.store().log();
  const uint64_t block = std::max(log.pager().TakeRepaired(), log.TakeBadBlock());
  return block != 0 && Repairs(block);
}

// A hand-over would find nobody, since damaged members are unfit while they have a leader.
void ReplicaDamage::LeaveRepairToOthers() {
  constexpr uint64_t kFirstMs = 10'000;
  constexpr uint8_t kDoublingsMax = 5;
  if (!lacks_sound_leader_ || !replica_.store().head().damaged || !replica_.group().is_leader())
    return;
  lacks_sound_leader_ = false;
  stands_from_ = replica_.now() + (kFirstMs << failed_repairs_);
  if (failed_repairs_ < kDoublingsMax) ++failed_repairs_;
  replica_.group().StepDown();
  repair.End();
}

std::unique_ptr<ReplicaStore> ReplicaDamage::NewDraft() {
  const ReplicaStore& own = replica_.store();
  std::unique_ptr<StreamFiles> files;
  if (own.files() != nullptr) {
    files = std::make_unique<StreamFiles>(*strand_.disk, strand_.NewId());
    if (!files->MakeUnfinished()) {
      replica_.files.NoteDisk(false);
      files->Remove();
      return nullptr;
    }
  }
  return std::make_unique<ReplicaStore>(
      strand_, StreamRecord{replica_.key().account, own.created_ns(), own.config()},
      std::move(files));
}

bool ReplicaDamage::InstallDraft(std::unique_ptr<ReplicaStore>& draft) {
  SIMULATOR_CHECK(!replica_.leads());  // its Stream would keep the old log
  SIMULATOR_CHECK(draft->head().member.index >= replica_.group().applied().index);
  StreamFiles* const files = draft->files();
  if (!replica_.files.NoteDisk(draft->Save(true) && (files == nullptr || files->Finish())))
    return false;
  base::RareState("a damaged replica is replaced");
  // If the old files stay, the next start removes them.
  replica_.SwapStore(draft);
  failed_repairs_ = 0;
  return true;
}

std::vector<SequenceRange> ReplicaDamage::Suspected() const {
  const ReplicaStore& own = replica_.store();
  return SuspectedRanges(*own.log(), own.head().totals, own.lost_at_load());
}

void ReplicaDamage::GiveUp(const store::MessageLog& left, store::LoadReport lost,
                           ReplicaRecord& head) const {
  LogTotals& totals = head.totals;
  const store::LogState& state = left.state();
  if (state.messages + lost.lost_count < totals.messages) AddGaps(Suspected(), left, lost);
  std::string text = "is damaged and has no sound replica; it goes on with " +
                     std::to_string(state.messages) + " of " + std::to_string(totals.messages) +
                     " messages";
  if (state.messages > totals.messages) text += ", so removed ones have returned";
  if (!lost.lost.empty()) {
    text += ". The stream's info lists the lost ones, from sequence " +
            std::to_string(std::ranges::min(lost.lost)) + " on";
    if (!head.loss) head.loss.emplace();
    head.loss->Add(lost.lost, totals.bytes - std::min(totals.bytes, state.bytes),
                   totals.last_sequence);
  }
  replica_.Report(base::LogLevel::kError, text);
  totals.messages = state.messages;
  totals.bytes = state.bytes;
  totals.last_sequence = std::max(totals.last_sequence, state.last_sequence);
}

void ReplicaDamage::ShowLoss() {
  std::optional<LossRecord>& loss = replica_.store().head().loss;
  if (loss && replica_.store().log()->state().first_sequence > loss->noticed_behind + 1)
    loss.reset();
  if (!loss) return;
  uint64_t bytes = loss->bytes;
  for (const uint64_t sequence : loss->sequences)
    strand_.stream->storage().NoteLost(sequence, std::exchange(bytes, 0));
}

void ReplicaDamage::OnGroupOpened() {
  // 0.3.0 does not record the group.
  if (ReplicaRecord& head = replica_.store().head(); head.damaged && head.member.index > 0)
    head.damaged_in = head.member.group;
  trusted_from_ = replica_.group().last_index();
  damaged_since_ = replica_.now();
  lacks_sound_leader_ = false;
  repair.End();
}

void ReplicaDamage::OnOtherLeader() {
  lacks_sound_leader_ = false;
  damaged_since_ = replica_.now();
  repair.End();
  pieces.Serve();
}

// The time only spares a repair from all replicas where a sound one is about to be elected.
void ReplicaDamage::OnNoOtherLeader(uint64_t since) {
  constexpr uint64_t kElectionsMs = 3000;
  pieces.Serve();  // a member that has lost its log hears of no leader
  if (!replica_.store().head().damaged || !replica_.has_other_voters()) return repair.End();
  lacks_sound_leader_ |=
      replica_.now() >= std::max({damaged_since_, since, stands_from_}) + kElectionsMs;
  replica_.FollowAt(replica_.now() + kRetryMs);
  // Its first commit brings all members to one entry, but may need one that waits for a copy.
  const raft::Group& group = replica_.group();
  const bool is_at_rest =
      group.applied().term == group.term() || replica_.now() >= since + kElectionsMs;
  const bool repairs =
      lacks_sound_leader_ && group.is_leader() && is_at_rest && replica_.store().is_loaded();
  repairs ? repair.Continue() : repair.End();
}

}  // namespace martlet::jetstream
