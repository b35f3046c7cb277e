#include "jetstream/replication/requests/request_duty.h"

#include <algorithm>
#include <string>
#include <vector>

#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {
namespace {

using Duty = RequestTable::Duty;

Responsibility OfMetaGroup(Cluster& cluster, const RequestTarget& target) {
  const MetaView meta = cluster.shared_meta().view();
  const MetaRequests& requests = cluster.engine().directory.meta_requests();
  // It is the successor's, or this server's again if the transfer fails.
  if (meta.leads && requests.is_closed()) return {{Duty::kWait}};
  if (meta.leads) {
    const bool stays = !target.is_stream || target.scope == Scope::kRestore;
    return {{.duty = meta.is_settled ? Duty::kPerform : Duty::kWait,
             .late_duty = Duty::kPerform,
             .term = requests.term().number},
            target.scope == Scope::kChange ? kMetaStrand
            : stays                        ? target.name
                                           : kAccountStrand};
  }
  if (meta.leader != 0 && meta.leader != cluster.self())
    return {{.duty = Duty::kLeave, .leader = meta.leader}};
  const bool may_elect =
      target.scope == Scope::kChange && cluster.is_started() && cluster.team().is_first() &&
      cluster.servers().HasMajority(cluster.meta().group().applied().members.voters);
  return {{.duty = Duty::kWait, .late_duty = Duty::kRefuse, .may_elect = may_elect}};
}

// For a stream that does not run here.
Responsibility OfReplicas(Cluster& cluster, const Assignment& stream, const Replica* replica,
                          const RequestTarget& target) {
  const ServerId leader = replica == nullptr ? 0 : raft::ServerOf(replica->group().leader());
  if (leader != 0 && leader != cluster.self() && cluster.servers().IsOnline(leader))
    return {{.duty = Duty::kLeave, .leader = leader}};
  const std::vector<ServerId> servers = stream.Servers();
  const auto speaker =
      std::ranges::find_if(servers, [&](auto id) { return cluster.servers().IsOnline(id); });
  if (speaker == servers.end()) {
    if (cluster.servers().HasLeavingReplica(stream)) return {{Duty::kLeave}};
    // One server says so, unless there is none to agree on.
    const Responsibility meta = OfMetaGroup(cluster, target);
    const auto refusing = [](Duty duty) { return duty == Duty::kPerform ? Duty::kRefuse : duty; };
    return {{refusing(meta.duty), refusing(meta.late_duty), meta.leader}};
  }
  if (stream.On(cluster.self()) == nullptr) return {{.duty = Duty::kLeave, .leader = 0}};
  const bool speaks = *speaker == cluster.self() || leader == cluster.self();
  return {{.duty = Duty::kWait,
           .late_duty = speaks ? Duty::kRefuse : Duty::kLeave,
           .may_elect = !target.only_reads() && stream.voters.size() > 1 &&
                        cluster.servers().HasMajority(stream.voters)}};
}

}  // namespace

bool IsAboutOneStream(const Account& account, const RequestTarget& target) {
  return account.enabled() && target.is_stream && target.scope == Scope::kStream;
}

bool IsForMeta(Cluster& cluster, const Account& account, const RequestTarget& target) {
  return !IsAboutOneStream(account, target) ||
         cluster.state().Find({account.name(), std::string(target.name)}) == nullptr;
}

bool MayForwardWithoutLeader(Cluster& cluster, const Account& account,
                             const RequestTarget& target) {
  if (!cluster.engine().settings.shares_streams() || !account.enabled() || !target.is_stream ||
      !(target.repeats || target.only_reads()) || cluster.shared_meta().view().leader != 0)
    return false;
  const StreamKey key = {account.name(), std::string(target.name)};
  return cluster.state().Find(key) == nullptr &&
         !cluster.engine().directory.names().OwnerOf(key).empty();
}

Responsibility FindResponsibility(Cluster& cluster, const Account& account,
                                  const RequestTarget& target) {
  if (!IsAboutOneStream(account, target)) return OfMetaGroup(cluster, target);
  const StreamKey key = {account.name(), std::string(target.name)};
  const auto stream = cluster.state().Find(key);
  const Replica* const replica = cluster.replicas().Find(key);
  const bool runs = account.Find(key.name) != nullptr &&
                    (replica == nullptr || !replica->leadership.is_replaced());
  Responsibility result = runs                ? Responsibility{{Duty::kPerform}, target.name}
                          : stream == nullptr ? OfMetaGroup(cluster, target)
                                              : OfReplicas(cluster, *stream, replica, target);
  if (stream != nullptr) result.group = stream->group;
  if (replica != nullptr && replica->group().is_leader() && (runs || stream != nullptr)) {
    result.group = replica->group().id();
    result.term = replica->group().term();
  } else if (runs) {
    result.term = RequestTable::kAnyTerm;  // it has no other replicas yet
  }
  result.transfers = replica != nullptr && replica->transfers();
  if (cluster.router().changes().WasDeleted({key.account, key.name})) {
    result.is_deleted = stream == nullptr;
    // Once the name is in use again, the meta leader's "not found" may still be on its way.
    result.awaits_last = stream != nullptr || !cluster.receipts().HasLast(key);
  }
  return result;
}

}  // namespace martlet::jetstream
