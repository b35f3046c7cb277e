#include "jetstream/replication/replica/replica_erasure.h"

#include <algorithm>

#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"

namespace martlet::jetstream {

void ReplicaErasure::OnGroupOpened() {
  // The seed of a new group counts its entries from the beginning.
  uint64_t& erased = replica_.store().head().erased_index;
  erased = std::min(erased, replica_.group().applied().index);
  done_ = drained_sequence_ = 0;
  drain_.reset();
  asker_ = 0;
  confirmed_.clear();
}

void ReplicaErasure::OnApplied() {
  replica_.files.SaveBy(replica_.now());
  // The note also takes the commit to the followers, who then work beside the leader.
  const uint64_t index = replica_.store().head().erased_index;
  if (replica_.leads()) Ask(Unconfirmed(index), index);
}

bool ReplicaErasure::CanSave() const {
  return replica_.store().is_loaded() && replica_.files.failure().empty() &&
         replica_.group().failure().empty() && !replica_.receiver.is_copying() &&
         !replica_.receiver.to_install();
}

bool ReplicaErasure::has_news() const { return drain_ && !replica_.group().drains_log(); }

void ReplicaErasure::Work() {
  ReplicaStore& store = replica_.store();
  raft::Group& group = replica_.group();
  if (drain_) {
    if (group.drains_log()) return;
    drained_sequence_ = drain_->last_sequence;
    Finish(drain_->index);
    drain_.reset();
  }
  const uint64_t index = store.head().erased_index;
  if (index == done_ || !CanSave()) return;
  // A block that could not be rewritten is tried again after a checkpoint.
  if (!store.log()->is_erased()) return replica_.files.SaveBy(replica_.now() + kRetryMs);
  if (group.checkpoint() != group.applied().index) return replica_.files.SaveBy(replica_.now());
  // So a client that erases many old messages costs the other streams only one drain.
  if (store.TakeErasedUpTo() <= drained_sequence_) return Finish(index);
  drain_ = {index, store.head().totals.last_sequence};
  group.DrainLog();
}

void ReplicaErasure::Finish(uint64_t index) {
  done_ = index;
  Answer();
  if (replica_.leads()) replica_.Poke();
}

bool ReplicaErasure::IsOutOfService() const {
  return !replica_.Unfitness().empty() || !cluster_.node().disk_failure().empty();
}

void ReplicaErasure::Answer() {
  if (asker_ == 0 || (done_ < asked_ && !IsOutOfService())) return;
  cluster_.notes().Send(
      std::exchange(asker_, 0),
      note::Erasure{replica_.key(), replica_.group().id(), std::max(done_, asked_), true});
}

void ReplicaErasure::OnNote(ServerId from, const note::Erasure& note) {
  if (note.is_answer) {
    auto found = std::ranges::find(confirmed_, from, &std::pair<ServerId, uint64_t>::first);
    if (found == confirmed_.end()) found = confirmed_.emplace(found, from, 0);
    found->second = std::max(found->second, note.index);
  } else {
    // The earliest question, so that a series of erasures does not put the answer off.
    asked_ = std::exchange(asker_, from) == from ? std::min(asked_, note.index) : note.index;
    Answer();
  }
  replica_.Poke();
}

void ReplicaErasure::OnProposed() { proposed_ = replica_.group().last_index() + 1; }

uint64_t ReplicaErasure::latest() const {
  return std::max(proposed_, replica_.store().head().erased_index);
}

std::vector<ServerId> ReplicaErasure::Unconfirmed(uint64_t index) const {
  const raft::Members& members = replica_.group().applied().members;
  std::vector<ServerId> servers;
  for (const std::vector<MemberId>* const ids : {&members.voters, &members.learners}) {
    for (const MemberId id : *ids) {
      const ServerId server = raft::ServerOf(id);
      const note::Status* const status = cluster_.servers().StatusOf(server);
      const bool has_answered = std::ranges::any_of(
          confirmed_, [&](const auto& one) { return one.first == server && one.second >= index; });
      if (server != cluster_.self() && !has_answered && cluster_.servers().IsOnline(server) &&
          (status == nullptr || status->confirms_erasures))
        servers.push_back(server);
    }
  }
  return servers;
}

void ReplicaErasure::Ask(const std::vector<ServerId>& servers, uint64_t index) {
  asks_at_ = replica_.now() + raft::Node::kTickMs;
  for (const ServerId server : servers)
    cluster_.notes().Send(server, note::Erasure{replica_.key(), replica_.group().id(), index});
}

std::optional<std::string> ReplicaErasure::AwaitedServer(uint64_t index) {
  if (index == 0) return std::nullopt;
  const std::vector<ServerId> others = Unconfirmed(index);
  if (!others.empty() && replica_.now() >= asks_at_) Ask(others, index);
  if (done_ < index) return cluster_.state().NameOf(cluster_.self());
  return others.empty() ? std::nullopt : std::optional(cluster_.state().NameOf(others.front()));
}

}  // namespace martlet::jetstream
