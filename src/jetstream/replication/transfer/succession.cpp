#include "jetstream/replication/transfer/succession.h"

#include <algorithm>
#include <utility>

#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/members/member_steps.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

MemberId Succession::Successor(ServerId wanted) const {
  const auto assignment = cluster_.state().Find(replica_.key());
  const std::vector<MemberId> stay =
      assignment != nullptr ? assignment->Wanted() : std::vector<MemberId>();
  std::vector<MemberId> fit;
  int best = 0;  // the rank of all in `fit`
  for (const raft::Group::Peer& peer : replica_.group().Peers()) {
    const ServerId server = raft::ServerOf(peer.id);
    if (peer.votes && IsCurrent(peer, replica_.group().committed()) &&
        (wanted == 0 || server == wanted) &&
        cluster_.servers().CanLead(server, replica_.group().id()) &&
        std::ranges::count(stay, peer.id) > 0) {
      const int rank = IsImpaired(server) ? 0 : 1;
      if (rank > best) fit.clear();
      best = std::max(best, rank);
      if (rank == best) fit.push_back(peer.id);
    }
  }
  return fit.empty() ? 0 : fit[strand_.random.Below(static_cast<uint32_t>(fit.size()))];
}

bool Succession::IsImpaired(ServerId server) const {
  const note::Status* const status = cluster_.servers().StatusOf(server);
  if (status == nullptr) return false;
  // A leader waits with that until the others have tried too, or an outage would move it around.
  const bool is_cut_off = strand_.engine.offload->watch.is_cut_off();
  const bool lacks_bucket =
      server == cluster_.self() ? is_cut_off : status->lacks_bucket.value_or(is_cut_off);
  return status->IsCutOff(replica_.key().account) ||
         (status->disk_is_full && replica_.store().files() != nullptr) ||
         (lacks_bucket && strand_.offload != nullptr);
}

// If all members are impaired, the stream goes on: for local clients, or to be read and purged.
void Succession::LeaveImpaired() {
  const ServerId server = raft::ServerOf(Successor(0));
  if (server == 0 || IsImpaired(server) || !HandOver(server))
    replica_.members.FollowBy(replica_.now() + kRetryMs);
}

bool Succession::HandOver(ServerId to) {
  if (!replica_.leads() || Successor(to) == 0) return false;
  if (to != 0) replica_.outgoing.CancelUnlessTo(to);
  if (replica_.outgoing.is_active()) return true;
  hands_over_to_ = to;
  replica_.Poke();
  return true;
}

void Succession::CancelHandOver() {
  replica_.outgoing.CancelUnlessTo(cluster_.self());
  hands_over_to_.reset();
  replica_.Poke();
}

void Succession::AwaitSuccessor(ServerId server) {
  constexpr uint64_t kTimeoutMs = 1000;
  const auto assignment = cluster_.state().Find(replica_.key());
  if (assignment == nullptr || assignment->On(server) == nullptr) return;
  strand_.engine.Await(kTimeoutMs, [&] {
    return !replica_.group().is_leader() || !cluster_.servers().IsOnline(server) ||
           Successor(server) != 0;
  });
}

void Succession::TryHandOver() {
  // The group gives up after one election timeout.
  constexpr uint64_t kTransferMs = 2000;
  if (replica_.leads() && strand_.stream->is_switching() && !replica_.outgoing.is_active() &&
      !cluster_.stops())
    return replica_.members.FollowBy(replica_.now() + cluster_.TickMs());
  if (cluster_.hands_over() && !hands_over_to_ && replica_.has_other_voters()) {
    if (!HandOver(0)) replica_.members.FollowBy(replica_.now() + raft::Node::kTickMs);
    return;
  }
  if (!hands_over_to_ && IsImpaired(cluster_.self()) && replica_.has_other_voters())
    return LeaveImpaired();
  // The end of the transfer that has made it the leader brings another turn.
  if (!hands_over_to_ || replica_.incoming.is_active()) return;
  if (const uint64_t time = replica_.outgoing.begins_not_before(); replica_.now() < time)
    return replica_.members.FollowBy(time);
  // The next turn commits what is left.
  if (replica_.has_pending() || replica_.leadership.pipeline().entry().lazy_due() != kNotDue)
    return replica_.Poke();
  const MemberId successor = Successor(*std::exchange(hands_over_to_, std::nullopt));
  if (successor == 0) return;
  if (!strand_.engine.is_held) return replica_.outgoing.Begin(successor);
  if (!replica_.group().HandOver(successor)) return;
  handed_over_term_ = replica_.leadership.term();
  leads_not_before_ = replica_.now() + kTransferMs;
  replica_.relay.Begin(leads_not_before_);
  replica_.leadership.Resign();
}

void Succession::OnStop() {
  committed_at_stop_ = replica_.group().committed();
  replica_.Poke();
}

// With more voters that stay, one may lag. With fewer, waiting does not help.
bool Succession::AwaitsOtherMembers() const {
  const raft::Group& group = replica_.group();
  const std::vector<MemberId>& voters = group.applied().members.voters;
  const auto stays = [&](MemberId voter) {
    return voter != group.self() && cluster_.servers().CanLead(raft::ServerOf(voter), 0);
  };
  return group.matched_by_all() < committed_at_stop_ &&
         std::ranges::count_if(voters, stays) == std::ssize(voters) / 2 + 1;
}

const note::Status* Succession::FirstPeer() const {
  const auto assignment = cluster_.state().Find(replica_.key());
  if (assignment == nullptr || assignment->peers.empty()) return nullptr;
  return cluster_.servers().StatusOf(assignment->peers.front().server());
}

void Succession::Rebalance() {
  constexpr uint64_t kLatelyMs = 60'000;
  constexpr uint64_t kCatchUpMs = 600'000;
  constexpr uint32_t kSpreadMs = 2000;
  const note::Status* const first = replica_.leads() ? FirstPeer() : nullptr;
  if (first == nullptr || first->server.id() == cluster_.self() || first->uptime_ms > kLatelyMs ||
      first->server.run == stays_for_run_) {
    return;
  }
  rebalance_from_ = replica_.now() + kSpreadMs + strand_.random.Below(kSpreadMs);
  rebalance_until_ = replica_.now() + kCatchUpMs;
  replica_.members.FollowBy(rebalance_from_);
  replica_.Poke();
}

void Succession::StayPut() {
  rebalance_until_ = 0;
  if (const note::Status* const first = FirstPeer()) stays_for_run_ = first->server.run;
}

bool Succession::rebalances() const { return replica_.now() < rebalance_until_; }

void Succession::ReturnTo(ServerId first_peer) {
  if (replica_.now() >= rebalance_from_ && !IsImpaired(first_peer) &&
      !cluster_.servers().HasPausedPeer())
    HandOver(first_peer);
}

bool Succession::AwaitsTransfer() {
  if (replica_.group().term() != handed_over_term_ || replica_.now() >= leads_not_before_)
    return false;
  replica_.FollowAt(leads_not_before_);
  return true;
}

}  // namespace martlet::jetstream
