#include "jetstream/supercluster/requests.h"

#include <algorithm>

#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/headers.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/requests/request_duty.h"
#include "jetstream/replication/requests/request_router.h"
#include "jetstream/strands.h"
#include "jetstream/supercluster/supercluster.h"
#include "subject/subject.h"
#include "subject/supercluster.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kFailureStrand = " failures";
constexpr std::string_view kHopsHeader = "Martlet-Hops";
constexpr uint64_t kHopsMax = 16;

uint64_t HopsOf(const note::Request& request) {
  return std::min(
      kHopsMax,
      static_cast<uint64_t>(base::ParseGoInt(HeaderOf(request.headers, kHopsHeader)).value_or(0)));
}

// Directories that disagree for a moment could send a request in a circle. The count also tells a
// repeated request from the first, which has its receipt.
bool CountHop(EngineContext& engine, note::Request& request) {
  const uint64_t hops = HopsOf(request);
  if (hops >= kHopsMax) {
    FailRequest(engine, request, NoCluster());
    return false;
  }
  request.subject = WithoutDomain(request.subject);
  request.headers = WithoutHeaders(WithoutHeader(request.headers, kHopsHeader), "Nats-Trace-");
  AddHeader(request.headers, kHopsHeader, hops + 1);
  return true;
}

Outgoing AsOutgoing(AccountId account, const note::Request& request) {
  return {.account = account,
          .subject = request.subject,
          .reply = request.reply,
          .headers = request.headers,
          .body = request.body,
          .purpose = Purpose::kEvent,
          .is_request = true};
}

// Before the first shard has loaded, it has nothing to update.
void OnFirstShard(EngineContext& engine, std::function<void(Supercluster&)> call) {
  if (engine.supercluster != nullptr) return call(*engine.supercluster);
  engine.Post(0, [call = std::move(call)](EngineContext& first) {
    if (first.supercluster != nullptr) call(*first.supercluster);
  });
}

// The other cluster has made its copy with the present configuration.
ApiError CheckUpdateInMove(const StreamConfig& before, StreamConfig after) {
  if (!before.is_leaving()) return {};
  if (ApiError error = CheckUpdate(before, after)) return error;
  after.placement = before.placement;
  return after == before ? ApiError()
                         : ApiError{10124, "stream move already in progress: to cluster " +
                                               base::GoQuote(before.move.value().cluster)};
}

NameRequest WhatIsNew(NameRequest::Kind kind, const StreamConfig* before, StreamConfig config) {
  NameRequest wanted = {.kind = kind,
                        .subjects = std::move(config.subjects),
                        .placement = config.placement.value_or(Placement()),
                        .replicas = config.replicas};
  if (before == nullptr) return wanted;
  if (before->placement == config.placement) wanted.placement.reset();
  std::erase_if(wanted.subjects, [&](const std::string& subject) {
    return std::ranges::any_of(before->subjects,
                               [&](const auto& own) { return subject::Covers(own, subject); });
  });
  return wanted;
}

void Submit(const ApiRequest& request, NameRequest pending) {
  pending.key = {request.account.name(), std::string(request.names[0])};
  pending.request = CopyOf(request.account, request.message);
  OnFirstShard(request.context.engine,
               [pending = std::move(pending)](Supercluster& all) { all.Submit(pending); });
}

// For a stream that is set aside here. Its cluster's name as the domain still reaches its messages.
bool SeekReplacement(const ApiRequest& request, std::string_view type) {
  if (!SpansClusters(request) && (type == "stream_info" || type == "stream_delete" ||
                                  type == "stream_msg_get" || type == "stream_snapshot"))
    return false;
  EngineContext& engine = request.context.engine;
  const note::Request copy = CopyOf(request.account, request.message);
  const std::string owner =
      SpansClusters(request)
          ? engine.directory.names().OwnerOf({copy.account, std::string(request.names[0])})
          : "";
  if (!owner.empty()) {
    if (!ForwardToCluster(engine, copy, owner))
      FailRequest(engine, copy, ClusterUnreachable(owner));
  } else if (type == "stream_create" || type == "stream_restore") {
    FailRequest(
        engine, copy,
        {NameInUse().number,
         "stream name already in use by a stream that is set aside: delete it with the domain " +
             base::GoQuote(subject::DomainOfCluster(engine.settings.gateway_name))});
  } else {
    FailRequest(engine, copy, StreamNotFound());
  }
  return true;
}

}  // namespace

ApiError Unavailable(const std::string& why) {
  ApiError error = NoCluster();
  error.text += ": " + why;
  return error;
}

ApiError ClusterUnreachable(const std::string& cluster) {
  return Unavailable("cluster " + base::GoQuote(cluster) + " does not answer");
}

bool SpansClusters(const ApiRequest& request) {
  const Settings& settings = request.context.settings;
  return settings.shares_streams() && request.message.account == request.account.id() &&
         !subject::IsRequestForOneCluster(settings.gateway_name, settings.options.domain,
                                          request.message.subject);
}

void AnnounceStream(const Account& account, const std::string& name) {
  if (!account.engine().settings.shares_streams() || account.engine().closes) return;
  OnFirstShard(account.engine(),
               [key = StreamKey{account.name(), name}](Supercluster& all) { all.Review(key); });
}

bool SeekInOtherClusters(const ApiRequest& request, const ApiError& refusal) {
  const Context& turn = request.context;
  if (!turn.settings.shares_streams() ||
      (turn.stream != nullptr && !turn.stream->config().move &&
       !turn.stream->config().replacement) ||
      request.names.empty() || turn.name == kFailureStrand ||
      (refusal && refusal.number != StreamNotFound().number))
    return false;
  const Account& account = request.account;
  const std::string name(request.names[0]);
  const std::string_view type = TargetOf(request.message).type;
  const auto listed = account.listing().FindTaken(name);
  const StreamConfig* const own = turn.stream != nullptr ? &turn.stream->config() : listed.get();
  if (own == nullptr) {
    if (!SpansClusters(request) || type == "stream_create" || type == "stream_restore" ||
        !IsAssetName(name) || request.registry().CheckOnline(account, name))
      return false;
  } else if (own->replacement) {
    return SeekReplacement(request, type);
  } else if (own->Is(MoveStage::kArrived)) {
    // The cluster that it has left would bring it back.
    if (type != "stream_delete") return false;
  } else if (!own->is_hidden() ||
             (!SpansClusters(request) && (type == "stream_info" || type == "stream_delete"))) {
    return false;
  }
  const std::string owner = turn.engine.directory.names().OwnerOf({account.name(), name});
  if (owner.empty() || !ForwardToCluster(turn.engine, CopyOf(account, request.message), owner))
    own != nullptr ? RepeatLater(request) : Submit(request, {.kind = NameRequest::Kind::kLookup});
  return true;
}

bool ForwardEarlyRead(const Account& account, const Incoming& message) {
  EngineContext& engine = account.engine();
  if (!engine.settings.shares_streams() || !subject::IsPullOrDirectGet(message.subject))
    return false;
  const std::string_view rest = subject::TargetOfRead(message.subject);
  const std::string owner = engine.directory.names().OwnerOf(
      {account.name(), std::string(rest.substr(0, rest.find('.')))});
  note::Request request = CopyOf(account, message);
  if (owner.empty() || !CountHop(engine, request)) return false;
  request.subject = subject::QualifiedFilter(request.subject, subject::DomainOfCluster(owner));
  return engine.host.SendToCluster(owner, AsOutgoing(account.id(), request));
}

bool ForwardWithoutLeader(const Account& account, const Incoming& message) {
  EngineContext& engine = account.engine();
  const RequestTarget target = TargetOf(message);
  if (!MayForwardWithoutLeader(*engine.cluster, account, target) ||
      subject::IsRequestForOneCluster(engine.settings.gateway_name, engine.settings.options.domain,
                                      message.subject))
    return false;
  if (std::ranges::min(engine.cluster->servers().Online()) != engine.cluster->self()) return true;
  return ForwardToCluster(
      engine, CopyOf(account, message),
      engine.directory.names().OwnerOf({account.name(), std::string(target.name)}));
}

std::shared_ptr<const NameClaim> ClaimStream(const ApiRequest& request, StreamConfig& config,
                                             ApiAnswer& answer) {
  using Kind = NameRequest::Kind;
  if (!request.context.settings.shares_streams()) return nullptr;
  const std::string_view type = TargetOf(request.message).type;
  const Kind kind = type == "stream_create"   ? Kind::kCreate
                    : type == "stream_update" ? Kind::kUpdate
                                              : Kind::kRestore;
  const auto before = request.account.listing().FindTaken(config.name);
  if (before != nullptr) config.KeepPlace(*before);
  // An application that declares its stream knows nothing of an operator's move.
  if (before != nullptr && before->is_leaving() && !config.placement)
    config.placement = before->placement;
  if ((before != nullptr) != (kind == Kind::kUpdate)) return nullptr;
  StreamConfig whole = config;
  ApiError error = request.account.Complete(false, whole);
  if (!error && before != nullptr) error = CheckUpdateInMove(*before, whole);
  if (error) answer.Fail(error);
  if (error || !SpansClusters(request)) return nullptr;
  NameRequest wanted = WhatIsNew(kind, before.get(), std::move(whole));
  if (wanted.subjects.empty() && !wanted.placement) return nullptr;
  if (request.registry().DeferForServers(request, wanted.replicas, answer)) return nullptr;
  if (wanted.placement && config.Is(MoveStage::kArrived)) {
    RepeatLater(request);
    answer.Defer();
    return nullptr;
  }
  EngineContext& engine = request.context.engine;
  if (engine.supercluster != nullptr && request.context.name == kMetaStrand)
    engine.supercluster->CheckTerm();
  auto claim =
      engine.directory.names().Take({request.account.name(), config.name}, wanted.subjects);
  if (claim == nullptr || claim->placement != wanted.placement.value_or(Placement())) {
    Submit(request, std::move(wanted));
    answer.Defer();
  } else if (claim->cluster != engine.settings.gateway_name) {
    config.move = {MoveStage::kCopying, claim->cluster, engine.random.Next() >> 12U};
  } else if (wanted.placement) {
    config.move.reset();
  }
  return claim;
}

void RepeatLater(const ApiRequest& request) {
  constexpr uint64_t kStepMs = 25;
  OnFirstShard(request.context.engine,
               [copy = CopyOf(request.account, request.message)](Supercluster& all) {
                 all.Delay(copy, kStepMs * (HopsOf(copy) + 1));
               });
}

bool ForwardToCluster(EngineContext& engine, note::Request request, const std::string& cluster) {
  if (!CountHop(engine, request)) return true;
  if (!IsReachable(engine.interest.ClusterLinks(), cluster) ||
      !engine.host.SendToCluster(cluster,
                                 AsOutgoing(engine.find_account(request.account)->id(), request)))
    return false;
  if (request.reply.empty()) return true;
  OnFirstShard(engine,
               [cluster, brief = note::Request{request.account, request.subject, request.reply}](
                   Supercluster& all) { all.calls().Watch(cluster, brief); });
  return true;
}

void RepeatRequest(EngineContext& engine, note::Request request) {
  const Account* const account = engine.find_account(request.account);
  if (account != nullptr && CountHop(engine, request))
    engine.host.Publish(AsOutgoing(account->id(), request));
}

void FailRequest(EngineContext& engine, note::Request request, ApiError error) {
  Account* const account = engine.find_account(request.account);
  if (account == nullptr || request.reply.empty() || engine.closes) return;
  engine.strands->Of(account->name(), kFailureStrand)
      .Post([account, request = std::move(request), error = std::move(error)](Strand& turn) {
        PerformRequest(*account, turn, ViewOf(*account, request), error);
      });
}

}  // namespace martlet::jetstream
