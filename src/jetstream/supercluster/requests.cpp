#include "jetstream/supercluster/requests.h"

#include <algorithm>

#include "base/go_text.h"
#include "jetstream/headers.h"
#include "jetstream/replication/request_router.h"
#include "jetstream/strands.h"
#include "jetstream/supercluster/supercluster.h"
#include "subject/subject.h"
#include "subject/supercluster.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kFailureStrand = " failures";

// Directories that disagree for a moment could send a request in a circle. The count also tells a
// repeated request from the first, which has its receipt.
bool CountHop(EngineContext& engine, note::Request& request) {
  constexpr std::string_view kHeader = "Martlet-Hops";
  constexpr uint64_t kHopsMax = 16;
  const auto hops =
      static_cast<uint64_t>(base::ParseGoInt(HeaderOf(request.headers, kHeader)).value_or(0));
  if (hops >= kHopsMax) {
    FailRequest(engine, request, NoCluster());
    return false;
  }
  request.subject = WithoutDomain(request.subject);
  request.headers = WithoutHeaders(WithoutHeader(request.headers, kHeader), "Nats-Trace-");
  AddHeader(request.headers, kHeader, hops + 1);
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

void Submit(const ApiRequest& request, NameRequest pending) {
  pending.key = {request.account.name(), std::string(request.names[0])};
  pending.request = CopyOf(request.account, request.message);
  OnFirstShard(request.context.engine,
               [pending = std::move(pending)](Supercluster& all) { all.Submit(pending); });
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
         !subject::IsStreamRequestIn(subject::DomainOfCluster(settings.gateway_name),
                                     request.message.subject);
}

void AnnounceStream(const Account& account, const std::string& name) {
  if (!account.engine().settings.shares_streams() || account.engine().closes) return;
  OnFirstShard(account.engine(),
               [key = StreamKey{account.name(), name}](Supercluster& all) { all.Review(key); });
}

bool SeekInOtherClusters(const ApiRequest& request, const ApiError& refusal) {
  if (request.context.stream != nullptr || request.names.empty() || !SpansClusters(request) ||
      request.context.name == kFailureStrand ||
      (refusal && refusal.number != StreamNotFound().number))
    return false;
  const Account& account = request.account;
  const std::string name(request.names[0]);
  if (!IsAssetName(name) || account.listing().FindTaken(name) != nullptr ||
      request.registry().CheckOnline(account, name))
    return false;
  EngineContext& engine = request.context.engine;
  const std::string owner = engine.directory.names().OwnerOf({account.name(), name});
  if (owner.empty() || !ForwardToCluster(engine, CopyOf(account, request.message), owner))
    Submit(request, {.kind = NameRequest::Kind::kLookup});
  return true;
}

bool ForwardEarlyRead(const Account& account, const Incoming& message) {
  EngineContext& engine = account.engine();
  if (!engine.settings.shares_streams() || !subject::IsPullOrDirectGet(message.subject))
    return false;
  const std::string_view verb = message.subject.starts_with(kDirectPrefix) ? ".GET." : ".NEXT.";
  const std::string_view rest = message.subject.substr(message.subject.find(verb) + verb.size());
  const std::string owner = engine.directory.names().OwnerOf(
      {account.name(), std::string(rest.substr(0, rest.find('.')))});
  note::Request request = CopyOf(account, message);
  if (owner.empty() || !CountHop(engine, request)) return false;
  request.subject = subject::QualifiedFilter(request.subject, subject::DomainOfCluster(owner));
  return engine.host.SendToCluster(owner, AsOutgoing(account.id(), request));
}

std::shared_ptr<const NameClaim> ClaimStream(const ApiRequest& request, const StreamConfig& config,
                                             ApiAnswer& answer) {
  using Kind = NameRequest::Kind;
  if (!SpansClusters(request)) return nullptr;
  const std::string_view type = TargetOf(request.message).type;
  const Kind kind = type == "stream_create"   ? Kind::kCreate
                    : type == "stream_update" ? Kind::kUpdate
                                              : Kind::kRestore;
  const auto before = request.account.listing().FindTaken(config.name);
  if ((before != nullptr) != (kind == Kind::kUpdate)) return nullptr;
  StreamConfig whole = config;
  if (const ApiError error = request.account.Complete(false, whole)) {
    answer.Fail(error);
    return nullptr;
  }
  if (before != nullptr) {
    std::erase_if(whole.subjects, [&](const std::string& subject) {
      return std::ranges::any_of(before->subjects,
                                 [&](const auto& own) { return subject::Covers(own, subject); });
    });
    if (whole.subjects.empty()) return nullptr;
  }
  if (request.registry().DeferForServers(request, whole.replicas, answer)) return nullptr;
  EngineContext& engine = request.context.engine;
  if (engine.supercluster != nullptr && request.context.name == kMetaStrand)
    engine.supercluster->CheckTerm();
  if (auto claim =
          engine.directory.names().Take({request.account.name(), config.name}, whole.subjects))
    return claim;
  Submit(request,
         {.kind = kind,
          .subjects = std::move(whole.subjects),
          .placement = before != nullptr ? Placement() : whole.placement.value_or(Placement()),
          .replicas = whole.replicas});
  answer.Defer();
  return nullptr;
}

bool ForwardToCluster(EngineContext& engine, note::Request request, const std::string& cluster) {
  if (!CountHop(engine, request)) return true;
  if (!IsReachable(engine.host.ClusterLinks(), cluster) ||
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
