#include "jetstream/api/system_requests.h"

#include <algorithm>
#include <string>
#include <utility>

#include <absl/strings/str_split.h>

#include "jetstream/advisory.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/api/peer_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/meta/lost_streams.h"
#include "jetstream/replication/transfer/transfer_rules.h"
#include "jetstream/strands.h"
#include "jetstream/supercluster/supercluster.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

// The members of all these requests.
struct SystemBody : StepDownRequest, MoveRequest {
  using IsObject = void;
  std::string peer;
  std::string peer_id;
  int64_t quorum_needed = 1;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    StepDownRequest::Fields(field, self);
    MoveRequest::Fields(field, self);
    field("peer", self.peer);
    field("peer_id", self.peer_id);
    field("quorum_needed", self.quorum_needed);
  }
};

struct SystemRequest {
  Cluster& cluster;
  std::vector<std::string> tokens;  // of the subject
  SystemBody body;
  json::Writer& json;
  std::string reply;  // empty: this server does not answer

  StreamKey key() const { return {tokens[tokens.size() - 2], tokens.back()}; }
};

ApiError StepDownMeta(SystemRequest& request) {
  std::vector<ServerId> servers;
  if (ApiError error = Successors(request.cluster, request.body, servers)) return error;
  for (const ServerId id : servers) {
    if (!request.cluster.servers().CanLead(id, 0)) continue;
    if (request.cluster.meta().HandOver(request.cluster.state().FindServer(id)->member)) return {};
  }
  return {10005, "no suitable peers for placement: no replacement peer connected"};
}

// Null: `error` says why.
const ServerRecord* NamedServer(const SystemRequest& request, ApiError& error) {
  const SystemBody& body = request.body;
  const std::string& name = body.peer_id.empty() ? body.peer : body.peer_id;
  const ServerRecord* const found = request.cluster.state().FindServer(name);
  if (!name.empty() && found != nullptr && found->removed_ns == 0) return found;
  error = name.empty() ? BadRequest() : NotAMember();
  return nullptr;
}

// Those that no other server can take stay, or with `dismisses` leave if they are not the last.
std::vector<Assignment> MoveReplicas(Cluster& cluster, ServerId from, bool dismisses) {
  std::vector<Assignment> moved;
  Placer placer = cluster.servers().MakePlacer();
  for (const auto& [key, before] : cluster.state().streams()) {
    if (before->On(from) == nullptr) continue;
    if (dismisses && before->Servers().size() == 1 && from != cluster.self() &&
        !cluster.servers().IsReachable(from)) {
      ReportLostStream(cluster, key);
      continue;
    }
    Assignment stream = *before;
    stream.changed_ns = cluster.engine().now();
    if (placer.Replace(stream, from) && dismisses) Placer::Dismiss(stream, from);
    if (stream.peers != before->peers) moved.push_back(std::move(stream));
  }
  return moved;
}

ApiError EvacuateServer(SystemRequest& request) {
  ApiError error;
  const ServerRecord* const server = NamedServer(request, error);
  if (server == nullptr) return error;
  Cluster& cluster = request.cluster;
  return cluster.meta().Propose({.streams = MoveReplicas(cluster, server->id(), false)})
             ? error
             : NoCluster();
}

// The meta leader removes it when its replicas have moved, or at once if it is offline.
ApiError RemoveServer(SystemRequest& request) {
  Cluster& cluster = request.cluster;
  ApiError error;
  const ServerRecord* const found = NamedServer(request, error);
  if (found == nullptr) return error;
  const auto& servers = cluster.state().servers();
  if (std::ranges::all_of(
          servers, [&](const auto& one) { return &one.second == found || one.second.evacuates; })) {
    return {10075, "peer remap failed: it is the last server", 503};
  }
  ServerRecord server = *found;
  server.evacuates = true;
  std::vector<Assignment> moved = MoveReplicas(cluster, server.id(), true);
  cluster.meta_leader().ContinueWithout(server.id(), moved);
  if (!cluster.meta().Propose({.servers = {server}, .streams = std::move(moved)}))
    return NoCluster();
  cluster.WantMetaWork();
  const Settings& settings = cluster.engine().settings;
  Advise(Strands::Current(), *settings.system_account, "ADVISORY.SERVER.REMOVED",
         "advisory.v1.server_removed", [&](json::Writer& json) {
           json.Member("server", std::string_view(server.name));
           json.Member("server_id", std::string_view(PeerId(server.name)));
           json.Member("cluster", std::string_view(settings.cluster_name));
         });
  return {};
}

// The answer has the stream's info, like that to the account's own `operation`.
ApiError LeaveAnswer(SystemRequest& request, const std::string& operation) {
  const auto stream = request.cluster.state().Find(request.key());
  if (stream == nullptr) return StreamNotFound();
  ApiError error = PassToLeader(request.cluster, *stream,
                                {.account = stream->key.account,
                                 .subject = "$JS.API.STREAM." + operation + "." + stream->key.name,
                                 .reply = request.reply,
                                 .headers = {},
                                 .body = {},
                                 .is_system = true});
  if (!error) request.reply.clear();
  return error;
}

ApiError MoveStream(SystemRequest& request) {
  const ApiError error = Move(request.cluster, request.key(), request.body);
  return error ? error : LeaveAnswer(request, "UPDATE");
}

ApiError CancelMoveOf(SystemRequest& request) {
  const ApiError error = CancelMove(request.cluster, request.key());
  return error ? error : LeaveAnswer(request, "CANCEL_MOVE");
}

ApiError PurgeAccount(SystemRequest& request) {
  MetaChange change;
  for (const auto& [key, stream] : request.cluster.state().streams()) {
    if (key.account == request.tokens.back()) change.removed_streams.push_back(key);
  }
  if (!change.empty() && !request.cluster.meta().Propose(std::move(change))) return NoCluster();
  if (Supercluster* const all = request.cluster.engine().supercluster) {
    if (ApiError error = all->calls().PurgeElsewhere(request.tokens.back())) return error;
  }
  request.json.Member("initiated", true);
  return {};
}

ApiError RescueMeta(SystemRequest& request) {
  Cluster& cluster = request.cluster;
  request.json.Member("server", std::string_view(cluster.engine().settings.server_name));
  const int64_t quorum = std::ssize(cluster.meta().group().applied().members.voters) / 2 + 1;
  if (request.body.quorum_needed < 1 || request.body.quorum_needed > quorum) {
    return RescueNotApplied("raft: rescue quorum must be between 1 and current quorum");
  }
  if (std::ssize(cluster.servers().Online()) < request.body.quorum_needed) {
    return RescueNotApplied("fewer servers than quorum_needed are online");
  }
  if (ApiError error = cluster.meta_rescue().OnRequest()) return error;
  request.json.Member("prev_quorum", quorum);
  request.json.Member("new_quorum", 1);
  const Settings& settings = cluster.engine().settings;
  Advise(Strands::Current(), *settings.system_account, "ADVISORY.SERVER.META_RESCUE",
         "advisory.v1.meta_rescue", [&](json::Writer& json) {
           json.Member("server", std::string_view(settings.server_name));
           json.Member("prev_quorum", quorum);
           json.Member("new_quorum", 1);
           json.Member("cluster", std::string_view(settings.cluster_name));
         });
  return {};
}

struct SystemEndpoint {
  std::string_view subject;
  std::string_view type;
  ApiError (*perform)(SystemRequest& request);
};

constexpr SystemEndpoint kSystemEndpoints[] = {
    {"$JS.API.META.LEADER.STEPDOWN", "meta_leader_stepdown", &StepDownMeta},
    {"$JS.API.META.RESCUE", "meta_rescue", &RescueMeta},
    {"$JS.API.SERVER.REMOVE", "meta_server_remove", &RemoveServer},
    {"$JS.API.SERVER.EVACUATE", "meta_server_evacuate", &EvacuateServer},
    {"$JS.API.ACCOUNT.PURGE.*", "account_purge", &PurgeAccount},
    {"$JS.API.ACCOUNT.STREAM.MOVE.*.*", "stream_update", &MoveStream},
    {"$JS.API.ACCOUNT.STREAM.CANCEL_MOVE.*.*", "stream_cancel_move", &CancelMoveOf},
};

const SystemEndpoint* EndpointOf(const Incoming& message) {
  const auto* const endpoint = std::ranges::find_if(kSystemEndpoints, [&](const auto& one) {
    return subject::Matches(one.subject, message.subject);
  });
  return endpoint == std::end(kSystemEndpoints) ? nullptr : endpoint;
}

void SendWithReceipt(Cluster& cluster, uint64_t key, AccountId account, const std::string& reply,
                     ApiAnswer& answer) {
  Strand& turn = Strands::Current();
  if (!reply.empty()) turn.Send(account, reply, {}, answer.Finish());
  cluster.requests().OnAnswered(0, key, cluster.engine().timers.now());
  cluster.receipts().Send(turn, {}, key);
}

void OnSystemRequest(Cluster& cluster, const Incoming& message) {
  const SystemEndpoint* const endpoint = EndpointOf(message);
  if (endpoint == nullptr) return;
  const bool is_for_all = endpoint->perform == &RescueMeta;
  if (!is_for_all) cluster.meta().AwaitFirstCommit();
  if (LeaveToMetaLeader(cluster, message)) return;
  const uint64_t key = MessageKey(message, kUnmarkedSeed);
  if (!is_for_all && cluster.meta().transfer().WasPerformed(key)) return;
  if (cluster.meta().leads())
    cluster.engine().directory.meta_requests().Add(key, cluster.engine().timers.now());
  ApiAnswer answer(endpoint->type);
  SystemRequest request = {cluster,
                           absl::StrSplit(std::string(message.subject), '.'),
                           {},
                           answer.json(),
                           std::string(message.reply)};
  const std::string wrong =
      message.body.empty() ? "" : ReadFields(message.body, {.strict = false}, request.body);
  const ApiError error = !wrong.empty()                           ? InvalidJson(wrong)
                         : is_for_all || cluster.meta().Confirm() ? endpoint->perform(request)
                                                                  : NoCluster();
  error ? answer.Fail(error) : answer.json().Member("success", true);
  SendWithReceipt(cluster, key, message.account, request.reply, answer);
}

}  // namespace

bool LeaveToMetaLeader(Cluster& cluster, const Incoming& message) {
  const SystemEndpoint* const endpoint = EndpointOf(message);
  if (endpoint == nullptr || endpoint->perform == &RescueMeta || cluster.meta().group().is_leader())
    return false;
  const uint64_t key = MessageKey(message, kUnmarkedSeed);
  // A late copy of a step-down meets the election that it has caused.
  if (cluster.requests().IsNew(key, false, cluster.engine().timers.now()) &&
      cluster.meta().leader() == 0 && !cluster.meta().transfer().WasPerformed(key)) {
    cluster.router().AwaitMetaLeader(
        key, {.subject = std::string(message.subject), .reply = std::string(message.reply)});
  }
  return true;
}

void RefuseSystemRequest(Cluster& cluster, uint64_t key, const note::Request& request) {
  const std::optional<AccountId> account = cluster.engine().settings.system_account;
  if (!account) return;
  ApiAnswer refusal(EndpointOf({.subject = request.subject})->type);
  refusal.Fail(NoCluster());
  SendWithReceipt(cluster, key, *account, request.reply, refusal);
}

std::vector<std::unique_ptr<Inlet>> SubscribeSystemRequests(Cluster& cluster) {
  std::vector<std::unique_ptr<Inlet>> inlets;
  EngineContext& engine = cluster.engine();
  if (!engine.settings.system_account) return inlets;
  for (const SystemEndpoint& endpoint : kSystemEndpoints) {
    inlets.push_back(std::make_unique<Inlet>(engine.strands->Of({}, kMetaStrand),
                                             *engine.settings.system_account, endpoint.subject,
                                             Handler::BindFunction<&OnSystemRequest>(&cluster)));
  }
  return inlets;
}

}  // namespace martlet::jetstream
