#include "jetstream/api/peer_requests.h"

#include <algorithm>
#include <utility>

#include "jetstream/api/cluster_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/shared_reads.h"

namespace martlet::jetstream {
namespace {

struct PeerRequest {
  using IsObject = void;
  std::string peer;

  bool Names(const std::string& server) const { return peer == server || peer == PeerId(server); }
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("peer", self.peer);
  }
};

ApiError ReadPeer(const ApiRequest& request, PeerRequest& wanted) {
  if (request.IsEmpty()) return BadRequest();
  const std::string wrong = ReadFields(request.message.body, request.rules, wanted);
  if (!wrong.empty()) return InvalidJson(wrong);
  return wanted.peer.empty() ? BadRequest() : ApiError();
}

// The server that the request names among those of its stream. 0: the answer says why not.
ServerId FindNamedPeer(const ApiRequest& request, ApiAnswer& answer) {
  PeerRequest wanted;
  if (const ApiError error = ReadPeer(request, wanted)) {
    answer.Fail(error);
    return 0;
  }
  const auto stream = FindAssignment(request, answer);
  if (stream == nullptr) return 0;
  for (const Peer& peer : stream->peers) {
    if (wanted.Names(request.context.engine.cluster->state().NameOf(peer.server())))
      return peer.server();
  }
  answer.Fail({10040, "peer not a member"});
  return 0;
}

// Where one server holds all streams of its cluster, no other can take one. In all other cases it
// answers as a single server does.
ApiError RefuseOnlyPeer(const ApiRequest& request) {
  const Settings& settings = request.context.settings;
  const bool is_alone = settings.cluster_name.empty() ||
                        (settings.has_uplinks && settings.cluster_name == settings.server_name);
  PeerRequest wanted;
  if (is_alone || request.context.stream == nullptr || ReadPeer(request, wanted) ||
      !wanted.Names(settings.server_name))
    return {10010, "JetStream clustering support required", 503};
  return {10075, "peer remap failed", 503};
}

ApiError AwaitLeader(Cluster& cluster, const StreamKey& key) {
  constexpr uint64_t kTimeoutMs = 4000;
  constexpr uint64_t kPauseMs = 10;
  EngineContext& engine = cluster.engine();
  for (const uint64_t end = engine.timers.now() + kTimeoutMs;
       engine.timers.now() < end && !engine.closes;) {
    if (cluster.questions().Describe(key.account, {key.name}).front()) return {};
    engine.Await(kPauseMs, [] { return false; });
    SharedReads::Forget();
  }
  return NoCluster();
}

// `ACCOUNT.STREAM.*` names the account before the stream. That of another one is never found.
template <class Change>
void ChangeOwnStream(const ApiRequest& request, const std::string& operation, ApiAnswer& answer,
                     Change change) {
  Cluster& cluster = *request.context.engine.cluster;
  const StreamKey key = {request.account.name(), std::string(request.names[1])};
  ApiError error = request.names[0] == key.account ? change(cluster, key) : StreamNotFound();
  if (!error) {
    note::Request performed = CopyOf(request.account, request.message);
    performed.subject = "$JS.API.STREAM." + operation + "." + key.name;
    const auto stream = cluster.state().Find(key);
    error = stream ? PassToLeader(cluster, *stream, std::move(performed)) : StreamNotFound();
  }
  error ? answer.Fail(error) : answer.Defer();
}

}  // namespace

// Also for an evacuation: a peer that works keeps its replica until the new one is current.
void RemovePeer(const ApiRequest& request, ApiAnswer& answer) {
  if (!request.registry().places_streams()) return answer.Fail(RefuseOnlyPeer(request));
  Cluster& cluster = *request.context.engine.cluster;
  const ServerId server = FindNamedPeer(request, answer);
  if (server == 0) return;
  std::vector<Assignment> streams = {*cluster.state().Find(KeyOf(request))};
  if (cluster.servers().MakePlacer().Replace(streams.front(), server)) {
    return answer.Fail({10075, "peer remap failed", 503});
  }
  cluster.meta_leader().ContinueWithout(server, streams);
  Conclude(Assign(cluster, std::move(streams.front())), answer);
}

void RemoveConsumerPeer(const ApiRequest& request, ApiAnswer& answer) {
  if (FindNamedPeer(request, answer) == 0) return;
  answer.Fail({10075, "peer remap failed: a consumer has the peers of its stream", 503});
}

ApiError Move(Cluster& cluster, const StreamKey& key, const MoveRequest& request) {
  const auto before = cluster.state().Find(key);
  if (before == nullptr || before->peers.empty()) return StreamNotFound();
  ServerId from = before->peers.front().server();
  if (!request.server.empty()) {
    const ServerRecord* const server = cluster.state().FindServer(request.server);
    if (server == nullptr) return NotAMember();
    from = server->id();
    if (before->On(from) == nullptr) return {10040, "peer not a member"};
  }
  if (!before->leaving.empty()) return {10124, "stream move already in progress"};
  Assignment stream = *before;
  ApiError error = cluster.servers().MakePlacer().Place(stream, from, request.tags);
  if (!error) error = CheckAnyOnline(cluster, stream);
  ++stream.config_version;
  return error ? error : Assign(cluster, std::move(stream));
}

void MoveOwnStream(const ApiRequest& request, ApiAnswer& answer) {
  MoveRequest wanted;
  if (const std::string wrong =
          request.IsEmpty() ? "" : ReadFields(request.message.body, {.strict = false}, wanted);
      !wrong.empty()) {
    return answer.Fail(InvalidJson(wrong));
  }
  ChangeOwnStream(request, "UPDATE", answer, [&](Cluster& cluster, const StreamKey& key) {
    return Move(cluster, key, wanted);
  });
}

void CancelOwnMove(const ApiRequest& request, ApiAnswer& answer) {
  ChangeOwnStream(request, "CANCEL_MOVE", answer, &CancelMove);
}

ApiError CancelMove(Cluster& cluster, const StreamKey& key) {
  const auto before = cluster.state().Find(key);
  if (before == nullptr) return StreamNotFound();
  if (before->leaving.empty() || before->former.empty())
    return {10129, "stream move not in progress"};
  Assignment stream = *before;
  if (!Placer::Undo(stream)) return {10129, "stream move not in progress"};
  if (ApiError error = CheckAnyOnline(cluster, stream)) return error;
  ++stream.config_version;
  return Assign(cluster, std::move(stream));
}

void CancelStreamMove(const ApiRequest& request, ApiAnswer& answer) {
  if (const auto leaving = request.account.listing().Find(request.names[0]).config;
      leaving != nullptr && leaving->Is(MoveStage::kCopying)) {
    StreamConfig config = *leaving;
    config.move.reset();
    config.placement = Placement{.cluster = request.context.settings.gateway_name};
    return request.registry().Update(request, std::move(config), false, answer);
  }
  if (!request.registry().places_streams())
    return answer.Fail({10010, "JetStream clustering support required", 503});
  Cluster& cluster = *request.context.engine.cluster;
  if (const ApiError error = CancelMove(cluster, KeyOf(request))) return answer.Fail(error);
  if (const auto stream = FindAssignment(request, answer)) LeaveToLeader(request, *stream, answer);
}

void RescueStream(const ApiRequest& request, ApiAnswer& answer) {
  Cluster& cluster = *request.context.engine.cluster;
  if (!request.IsEmpty()) return answer.Fail({10038, "expected an empty request payload"});
  const auto before = FindAssignment(request, answer);
  if (before == nullptr) return;
  Assignment stream = *before;
  if (ApiError error = cluster.meta_leader().Rescue(stream, false)) return answer.Fail(error);
  const ApiError error = Assign(cluster, std::move(stream));
  Conclude(error ? error : AwaitLeader(cluster, before->key), answer);
}

}  // namespace martlet::jetstream
