#include "jetstream/replication/meta/lost_streams.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "jetstream/replication/cluster.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {
namespace {

// The last leader may have completed a copy without living to report it, so each server must say
// that it has nothing. One whose files are offline says nothing.
bool AreOtherReplicasEmpty(Cluster& cluster, const Assignment& stream) {
  std::vector<ServerId> others = stream.Servers();
  std::erase_if(others, [&](ServerId id) { return IsStoreGone(cluster, id); });
  const auto answers = cluster.questions().Ask(others, {.kind = note::Question::Kind::kProgress,
                                                        .account = stream.key.account,
                                                        .names = {stream.key.name}});
  return std::ranges::all_of(others, [&](ServerId id) {
    const auto answer = answers.find(id);
    note::Progress progress;
    return answer != answers.end() && !answer->second.empty() &&
           FromWire(answer->second.front(), progress) && progress.index == 0 &&
           progress.last_sequence < std::max<uint64_t>(stream.config.first_sequence, 1);
  });
}

bool AreVotersGone(Cluster& cluster, const Assignment& stream) {
  const std::vector<MemberId> voters = stream.Survivors();
  return !voters.empty() && std::ranges::all_of(voters, [&](MemberId voter) {
    return IsStoreGone(cluster, raft::ServerOf(voter));
  });
}

}  // namespace

bool IsStoreGone(Cluster& cluster, ServerId store) {
  const ServerRecord* const server = cluster.state().FindServer(store);
  return (server == nullptr || server->evacuates) && store != cluster.self() &&
         !cluster.servers().IsReachable(store);
}

bool IsStreamLost(Cluster& cluster, const Assignment& stream) {
  return std::ranges::all_of(stream.Servers(),
                             [&](ServerId id) { return IsStoreGone(cluster, id); });
}

bool NeedsRescue(Cluster& cluster, const Assignment& stream) {
  const std::vector<MemberId> survivors = stream.Survivors();
  const auto gone = std::ranges::count_if(
      survivors, [&](MemberId voter) { return IsStoreGone(cluster, raft::ServerOf(voter)); });
  if (gone == 0 && stream.is_stranded()) return false;
  return 2 * (std::ssize(survivors) - gone) <= std::ssize(stream.voters);
}

void RememberReplaced(ServerId store, Assignment& stream) {
  constexpr size_t kRememberedMax = 8;
  std::vector<ServerId>& replaced = stream.replaced_stores;
  std::erase(replaced, store);
  if (replaced.size() >= kRememberedMax) replaced.erase(replaced.begin());
  replaced.push_back(store);
}

Assignment Redeclared(const Assignment& lost, StreamConfig config, int64_t now_ns) {
  // With another time of creation, a store that returns under 0.2.0 would delete its copy.
  Assignment stream;
  stream.key = lost.key;
  stream.created_ns = lost.created_ns;
  stream.config = std::move(config);
  stream.SetRedeclared(now_ns);
  stream.config_version = lost.config_version + 1;
  stream.members_made = lost.members_made;
  if (stream.in_memory()) stream.durables = lost.durables;
  stream.replaced_stores = lost.replaced_stores;
  for (const ServerId store : lost.Servers()) RememberReplaced(store, stream);
  return stream;
}

void ReportLostStream(Cluster& cluster, const StreamKey& key) {
  cluster.engine().host.Report(base::LogLevel::kError,
                               "JetStream stream '" + key.Label() +
                                   "' has no store left. Start its server with the former store; "
                                   "restore a backup; or to give up its messages and go on empty, "
                                   "create the stream again or send "
                                   "$JS.API.STREAM.RESCUE." +
                                   key.name);
}

void EmptyReplicas::Work() {
  constexpr uint64_t kEveryMs = 500;
  constexpr size_t kStreamsMax = 256;
  if (cluster_.engine().timers.now() < due_ms_) return;
  // The route to a removed server may linger.
  bool repeats = std::ranges::any_of(cluster_.servers().Reachable(), [&](ServerId id) {
    return !cluster_.servers().IsOnline(id) && cluster_.state().LoadOf(id).streams > 0;
  });
  MetaChange change;
  std::vector<StreamKey> lost;
  for (const auto& [key, before] : cluster_.state().streams()) {
    if (!AreVotersGone(cluster_, *before) || IsStreamLost(cluster_, *before)) continue;
    repeats = true;
    if (!AreOtherReplicasEmpty(cluster_, *before) || !AreVotersGone(cluster_, *before)) continue;
    Assignment& stream = change.streams.emplace_back(*before);
    stream.peers.clear();
    for (const MemberId voter : before->Survivors())
      stream.peers.push_back(*before->On(raft::ServerOf(voter)));
    for (const ServerId id : before->Servers()) {
      if (IsStoreGone(cluster_, id)) RememberReplaced(id, stream);
    }
    stream.leaving.clear();
    stream.former.clear();
    lost.push_back(key);
    if (lost.size() == kStreamsMax) break;
  }
  due_ms_ = repeats ? cluster_.engine().timers.now() + kEveryMs : UINT64_MAX;
  if (lost.empty() || !cluster_.meta().Propose(std::move(change))) return;
  for (const StreamKey& key : lost) ReportLostStream(cluster_, key);
}

}  // namespace martlet::jetstream
