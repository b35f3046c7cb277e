#include "jetstream/api/cluster_requests.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "jetstream/advisory.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/own_metadata.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/former_followers.h"
#include "jetstream/replication/meta/lost_streams.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/shared/wire.h"
#include "jetstream/supercluster/requests.h"

namespace martlet::jetstream {
namespace {

struct ConsumerPageRequest {
  using IsObject = void;
  int64_t offset = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("offset", self.offset);
  }
};

ApiError CheckConsumers(Cluster& cluster, const Assignment& stream) {
  if (stream.config.consumer_limits == ConsumerLimits()) return {};
  const note::Question question = {.kind = note::Question::Kind::kCheckUpdate,
                                   .account = stream.key.account,
                                   .names = {stream.key.name},
                                   .text = ToWire(stream.config)};
  for (const auto& [server, texts] : cluster.questions().Ask(stream.Servers(), question)) {
    if (!texts.empty() && !texts.front().empty()) return LimitsViolated(texts.front());
  }
  return {};
}

// Without a leader the infos may be old, so the list also has their names as missing.
void WriteConsumerPage(Cluster& cluster, const Replica& replica, std::string_view request,
                       bool with_infos, json::Writer& json) {
  const size_t limit = with_infos ? kConsumerInfosMax : kConsumerNamesMax;
  ConsumerPageRequest page;
  (void)ReadFields(request, {.strict = false}, page);
  std::vector<ConsumerRecord> consumers = std::move(replica.store().Record().replica->consumers);
  std::erase_if(consumers, [](const ConsumerRecord& one) { return one.config.direct; });
  const size_t offset = BeginConsumerPage(page.offset, consumers.size(), limit, json);
  std::vector<std::string> missing;
  for (size_t i = offset; i < std::min(consumers.size(), offset + limit); ++i) {
    if (with_infos) {
      WriteReplicaConsumer(cluster, replica, consumers[i], json);
      missing.push_back(consumers[i].name);
    } else {
      json.Value(std::string_view(consumers[i].name));
    }
  }
  json.EndArray();
  json.OptionalList("missing", missing);
}

// A meta leader that has just lost its majority can tell which new streams lack their servers too.
ApiError RefuseCreation(Cluster& cluster, const StreamKey& key, std::string_view request) {
  Assignment trial;
  trial.key = key;
  if (!cluster.meta_leader().has_just_led() || cluster.state().Find(key) != nullptr ||
      !ReadFields(request, {.strict = false}, trial.config).empty() || trial.config.replicas <= 1)
    return NoCluster();
  const ApiError error = cluster.servers().MakePlacer().Place(trial);
  return error ? error : NoCluster();
}

void Redeclare(const ApiRequest& request, const Assignment& lost, StreamConfig config,
               ApiAnswer& answer) {
  Context& context = request.context;
  Cluster& cluster = *context.engine.cluster;
  Assignment stream = Redeclared(lost, std::move(config), context.now());
  ApiError error = request.account.CheckRoomInCluster(stream.config);
  if (!error) error = cluster.servers().PlaceNew(stream);
  if (error) return answer.Fail(error);
  // The placer has taken it for a move.
  stream.former.clear();
  stream.former_placement.reset();
  error = Assign(
      cluster, stream,
      RecordFormerFollower(cluster.state(), context.settings, lost, stream.config, context.now()));
  if (error) return answer.Fail(error);
  context.host.Report(base::LogLevel::kError,
                      "JetStream stream '" + stream.key.Label() +
                          "' was declared again and begins empty: its messages were on a store "
                          "that is gone. If that returns, they are kept in its martlet/replaced");
  Advise(context, request.account.id(), "ADVISORY.STREAM.DATA_LOST." + stream.key.name,
         "advisory.v1.stream_data_lost", [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream.key.name));
           WriteClient(request.account.name(), ClientOf(request.message), json);
         });
  LeaveToLeader(request, stream, answer);
}

}  // namespace

StreamKey KeyOf(const ApiRequest& request) {
  return {request.account.name(), std::string(request.names[0])};
}

std::shared_ptr<const Assignment> FindAssignment(const ApiRequest& request, ApiAnswer& answer) {
  auto stream = request.context.engine.cluster->state().Find(KeyOf(request));
  if (stream == nullptr) answer.Fail(StreamNotFound());
  return stream;
}

void Conclude(const ApiError& error, ApiAnswer& answer) {
  error ? answer.Fail(error) : answer.json().Member("success", true);
}

void LeaveToLeader(const ApiRequest& request, const Assignment& stream, ApiAnswer& answer) {
  const ApiError error = PassToLeader(*request.context.engine.cluster, stream,
                                      CopyOf(request.account, request.message));
  error ? answer.Fail(error) : answer.Defer();
}

ApiError CheckAnyOnline(Cluster& cluster, const Assignment& stream) {
  const auto is_online = [&](ServerId id) { return cluster.servers().IsOnline(id); };
  return std::ranges::any_of(stream.Servers(), is_online) ||
                 cluster.servers().HasLeavingReplica(stream)
             ? ApiError()
             : ApiError{10118, "stream is offline", 500};
}

ApiError PassToLeader(Cluster& cluster, const Assignment& stream, note::Request request) {
  if (ApiError error = CheckAnyOnline(cluster, stream)) return error;
  request.config_version = stream.config_version;
  request.is_first = stream.revision == 0;
  cluster.performed().Send(stream, std::move(request));
  return {};
}

ApiError Assign(Cluster& cluster, Assignment stream, std::vector<Assignment> others) {
  stream.changed_ns = cluster.engine().now();
  others.push_back(std::move(stream));
  return cluster.meta().Propose({.streams = std::move(others)}) ? ApiError() : NoCluster();
}

bool DeferForServers(const ApiRequest& request, int64_t replicas, ApiAnswer& answer) {
  constexpr uint64_t kStartMs = 3000;
  Cluster& cluster = *request.context.engine.cluster;
  if (std::ssize(cluster.state().servers()) >= replicas || cluster.uptime_ms() >= kStartMs)
    return false;
  cluster.router().Keep(request.account, request.message);
  answer.Defer();
  return true;
}

void CreateInCluster(const ApiRequest& request, StreamConfig config, bool pedantic,
                     ApiAnswer& answer) {
  Cluster& cluster = *request.context.engine.cluster;
  if (ApiError error = request.account.CheckNew(pedantic, config)) return answer.Fail(error);
  if (const auto present = cluster.state().Find(KeyOf(request))) {
    if (IsStreamLost(cluster, *present))
      return Redeclare(request, *present, std::move(config), answer);
    KeepMigrationState(present->config, config);
    KeepPinnedSettings(present->config.metadata, config.metadata);
    if (present->config != config) return answer.Fail(NameInUse());
    return LeaveToLeader(request, *present, answer);
  }
  if (DeferForServers(request, config.replicas, answer)) return;
  Assignment stream;
  stream.key = KeyOf(request);
  stream.created_ns = request.context.now();
  stream.config = std::move(config);
  ApiError error = request.account.CheckRoomInCluster(stream.config);
  if (!error) error = cluster.servers().PlaceNew(stream);
  if (!error) error = Assign(cluster, stream);
  error ? answer.Fail(error) : LeaveToLeader(request, stream, answer);
}

void UpdateInCluster(const ApiRequest& request, StreamConfig config, bool pedantic,
                     ApiAnswer& answer) {
  Cluster& cluster = *request.context.engine.cluster;
  if (!IsAssetName(config.name)) return answer.Fail(request.account.Complete(pedantic, config));
  const auto before = FindAssignment(request, answer);
  if (before == nullptr) return;
  ApiError error = request.account.Complete(pedantic, config);
  if (!error) error = CheckUpdate(before->config, config);
  if (!error && IsStreamLost(cluster, *before))
    return Redeclare(request, *before, std::move(config), answer);
  if (!error) error = request.account.CheckRoomInCluster(config);
  if (!error) error = CheckAnyOnline(cluster, *before);
  if (error) return answer.Fail(error);
  const bool moves = config.placement != before->config.placement;
  const bool scales = config.replicas != before->config.replicas;
  if (moves && scales && config.placement) {
    return answer.Fail({10123, "can not move and scale a stream in a single update"});
  }
  if (scales && DeferForServers(request, config.replicas, answer)) return;
  Assignment stream = *before;
  stream.config = std::move(config);
  ++stream.config_version;
  error = CheckConsumers(cluster, stream);
  if (!error &&
      (moves || scales || stream.config.local_max_bytes() > before->config.local_max_bytes())) {
    cluster.servers().AwaitUpgrades(stream);
    error = cluster.servers().MakePlacer().Place(stream);
  }
  if (!error) {
    error = Assign(cluster, stream,
                   RecordFormerFollower(cluster.state(), request.context.settings, *before,
                                        stream.config, request.context.now()));
  }
  error ? answer.Fail(error) : LeaveToLeader(request, stream, answer);
}

void DeleteInCluster(const ApiRequest& request, ApiAnswer& answer) {
  Cluster& cluster = *request.context.engine.cluster;
  const auto stream = FindAssignment(request, answer);
  if (stream == nullptr) return;
  MetaChange change = {.streams = RecordFormerFollower(cluster.state(), request.context.settings,
                                                       *stream, {}, request.context.now()),
                       .removed_streams = {stream->key}};
  if (!cluster.meta().Propose(std::move(change))) return answer.Fail(NoCluster());
  // Until then its leader would go on answering.
  cluster.questions().Ask(stream->Servers(), {.kind = note::Question::Kind::kDeleted,
                                              .account = stream->key.account,
                                              .names = {stream->key.name},
                                              .revision = cluster.state().revision()});
  Conclude({}, answer);
}

void FailOrAwaitCluster(const ApiRequest& request, const ApiError& error, ApiAnswer& answer) {
  constexpr uint64_t kTimeoutMs = 4000;
  if (error.number != kNotClusteredError) return answer.Fail(error);
  EngineContext& engine = request.context.engine;
  if (std::string why = engine.cluster != nullptr ? "" : engine.host.WantCluster(); !why.empty()) {
    return answer.Fail({kNotClusteredError, std::move(why), 500});
  }
  engine.Await(kTimeoutMs, [&] { return engine.cluster != nullptr; });
  if (engine.cluster == nullptr) return answer.Fail(NoCluster());
  engine.cluster->router().Keep(request.account, request.message);
  answer.Defer();
}

void AnswerPerformed(Stream& stream, note::Request request) {
  stream.jobs().Then([&stream, request = std::move(request)] {
    const Incoming message = ViewOf(stream.account(), request);
    const std::string_view type = TargetOf(message).type;
    if (type == "stream_restore") {
      ApiAnswer answer("stream_create");
      WriteStreamInfo(stream, answer.json(), true);
      if (!request.reply.empty())
        stream.context().outbox.Send(
            {.account = message.account,
             .subject = request.reply,
             .body = answer.Finish(),
             .barrier = request.token == 0 ? Barrier::kClusters : Barrier::kNone});
      return;
    }
    const bool creates = type == "stream_create";
    // A creation that is repeated has changed nothing.
    if (!creates) {
      TellAction(stream, "UPDATED", "modify");
    } else if (request.is_first) {
      TellAction(stream, "CREATED", "create");
    }
    ApiAnswer answer(type);
    WriteStreamInfo(stream, answer.json(), true);
    if (request.token != 0) answer.set_subjects_known();  // by PerformedRequests::Take()
    if (creates) answer.json().Member("did_create", true);
    Context& context = stream.context();
    if (!request.is_system) return SendAnswer(stream.account(), context, message, answer);
    if (context.settings.system_account && !request.reply.empty()) {
      context.Send(*context.settings.system_account, request.reply, {}, answer.Finish());
    }
  });
}

void RefusePerformed(Cluster& cluster, Context& context, const std::string& error) {
  for (const note::Request& request :
       cluster.performed().Take(context, {context.account_name, context.name}, UINT64_MAX)) {
    Account* const account = context.engine.find_account(context.account_name);
    if (request.is_system || account == nullptr) continue;
    PerformRequest(*account, context, ViewOf(*account, request), {10049, error, 500});
  }
}

OnPurging ContinuePurge(const ApiRequest& request, PurgeRequest& purge, uint64_t& purged) {
  Context& context = request.context;
  if (context.member == nullptr) return {};
  const uint64_t key = RequestKey(request.account, request.message);
  if (const RequestRecord* const begun = context.engine.cluster->requests().FindBegun(key)) {
    purge = {.filter = purge.filter, .below = begun->below, .keep = begun->keep};
    purged = begun->purged;
  }
  return [&context, key, purged, copy = CopyOf(request.account, request.message)](
             uint64_t more, uint64_t below, uint64_t keep) {
    ReplicaOf(context)->leadership.Record(
        {key, RequestRecord::Outcome::kBegun, {}, purged + more, below, keep, copy});
  };
}

void RepeatAnswer(Account& account, Context& context, const Incoming& message,
                  const std::string& recorded) {
  const RequestTarget target = TargetOf(message);
  if (message.reply.empty()) return;
  if (!recorded.empty()) {
    context.outbox.Send(
        {.account = message.account,
         .subject = message.reply,
         .body = recorded,
         .barrier = target.type == "consumer_create" ? Barrier::kMembers : Barrier::kNone});
    return;
  }
  ApiError error;
  if (target.type == "stream_create" || target.type == "stream_update" ||
      target.type == "stream_cancel_move") {
    Cluster& cluster = *context.engine.cluster;
    const auto stream = cluster.state().Find({account.name(), std::string(target.name)});
    error = stream ? PassToLeader(cluster, *stream, CopyOf(account, message)) : StreamNotFound();
    if (!error) return;
  }
  ApiAnswer answer(target.type);
  Conclude(error, answer);
  SendAnswer(account, context, message, answer);
}

void AnswerWithoutLeader(Account& account, Context& context, const Incoming& message) {
  const auto refuse = [&](const ApiError& error) {
    PerformRequest(account, context, message, error);
  };
  if (ForwardWithoutLeader(account, message)) return;
  Cluster& cluster = *context.engine.cluster;
  const RequestTarget target = TargetOf(message);
  const StreamKey key = {account.name(), std::string(target.name)};
  const auto stream = target.scope == Scope::kStream ? cluster.state().Find(key) : nullptr;
  if (stream != nullptr && cluster.shared_meta().view().leads) {
    // Many clients create a stream only after exactly this answer.
    if (IsStreamLost(cluster, *stream)) return refuse(StreamNotFound());
    if (const ApiError offline = CheckAnyOnline(cluster, *stream)) return refuse(offline);
  }
  const Replica* const replica = cluster.replicas().Find(key);
  if (target.type == "stream_create" && account.enabled())
    return refuse(RefuseCreation(cluster, key, message.body));
  const bool lists = target.type == "consumer_list" || target.type == "consumer_names";
  // One that is not current would list too few.
  if (replica == nullptr || !account.enabled() || replica->store().config().is_hidden() ||
      (lists ? !replica->Unfitness().empty() : target.type != "stream_info")) {
    return refuse(NoCluster());
  }
  ApiAnswer answer(target.type);
  if (lists) {
    WriteConsumerPage(cluster, *replica, message.body, target.type == "consumer_list",
                      answer.json());
  } else {
    for (const char* const name : {"total", "offset", "limit"}) answer.json().Member(name, 0);
    // A member may be elected and not serve yet. Its name would make this state look current.
    WriteReplicaInfo(cluster, *replica, true, answer.json(), /*names_leader=*/false);
    answer.json().Member("ts", std::string_view(base::GoTime(context.now())));
  }
  SendAnswer(account, context, message, answer);
}

std::string PreferredLeader(std::string_view body) {
  StepDownRequest request;
  if (!ReadFields(body, {.strict = false}, request).empty() || !request.placement) return {};
  return request.placement->preferred;
}

ApiError Successors(Cluster& cluster, const StepDownRequest& request,
                    std::vector<ServerId>& servers) {
  const Placement wanted = request.placement.value_or(Placement());
  const auto refused = [](const std::string& why) {
    return ApiError{10005, "no suitable peers for placement: " + why};
  };
  if (!wanted.cluster.empty() && wanted.cluster != cluster.engine().settings.cluster_name) {
    return refused("no replacement peer connected");
  }
  if (!wanted.preferred.empty()) {
    const ServerRecord* const server = cluster.state().FindServer(wanted.preferred);
    if (server == nullptr)
      return refused("preferred server " + base::GoQuote(wanted.preferred) + " not known");
    if (server->id() == cluster.self()) {
      return refused("preferred server " + base::GoQuote(wanted.preferred) + " is already leader");
    }
  }
  for (const auto& [id, server] : cluster.state().servers()) {
    const auto has_tag = [&one = server](const std::string& tag) { return one.HasTag(tag); };
    const bool is_named = wanted.preferred.empty() || server.name == wanted.preferred ||
                          PeerId(server.name) == wanted.preferred;
    if (id != cluster.self() && is_named && std::ranges::all_of(wanted.tags, has_tag)) {
      servers.insert(servers.begin() +
                         cluster.engine().random.Below(static_cast<uint32_t>(servers.size()) + 1),
                     id);
    }
  }
  return {};
}

// A consumer is in the group of its stream, so both move together.
void StepDown(const ApiRequest& request, ApiAnswer& answer) {
  StepDownRequest wanted;
  if (const std::string wrong =
          request.HasObject() ? ReadFields(request.message.body, request.rules, wanted) : "";
      !wrong.empty()) {
    return answer.Fail(InvalidJson(wrong));
  }
  Replica* const replica = ReplicaOf(request.context);
  if (replica == nullptr) return answer.Fail(NoCluster());
  if (request.names.size() > 1 &&
      request.context.stream->consumers().Find(request.names[1]) == nullptr) {
    return answer.Fail(ConsumerNotFound());
  }
  // It may have come here with another consumer of its stream.
  if (request.names.size() > 1 && wanted.placement &&
      wanted.placement->preferred == request.context.settings.server_name) {
    replica->succession.CancelHandOver();
    return Conclude({}, answer);
  }
  std::vector<ServerId> servers;
  if (ApiError error = Successors(*request.context.engine.cluster, wanted, servers)) {
    return answer.Fail(error);
  }
  // An impaired server would hand the stream back at once.
  std::ranges::partition(servers, [&](auto id) { return !replica->succession.IsImpaired(id); });
  if (servers.size() == 1) replica->succession.AwaitSuccessor(servers.front());
  const bool has_begun =
      std::ranges::count(servers, replica->outgoing.successor()) > 0 ||
      std::ranges::any_of(servers, [&](auto id) { return replica->succession.HandOver(id); });
  const bool is_alone = replica->store().config().replicas <= 1 && !wanted.placement;
  Conclude(has_begun || is_alone
               ? ApiError()
               : ApiError{10005, "no suitable peers for placement: no replacement peer connected"},
           answer);
}

}  // namespace martlet::jetstream
