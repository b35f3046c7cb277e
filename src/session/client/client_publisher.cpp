#include "session/client/client_publisher.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "accounts/stream_access.h"
#include "base/go_text.h"
#include "delivery/delivery.h"
#include "delivery/stored_reads.h"
#include "leaf/domains.h"
#include "session/client/audit_header.h"
#include "session/client/client_refusals.h"
#include "session/gateway/gateway_context.h"
#include "session/mqtt/mqtt_service.h"
#include "session/system/barriers.h"
#include "session/system/latency_sampling.h"
#include "session/system/link_requests.h"
#include "session/system/system_events.h"
#include "session/system/system_requests.h"
#include "session/system/user_info.h"
#include "session/trace/traced_runs.h"
#include "session/trace/tracer.h"
#include "subject/ack_mark.h"
#include "subject/cluster_scope.h"
#include "subject/domain.h"
#include "subject/reserved.h"
#include "subject/subject.h"
#include "subject/supercluster.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;

// Input that is published in one go, at most.
constexpr int64_t kRunBytesMax = 65536;
// PUBs that are looked at ahead: their look-ups wait for memory at the same time.
constexpr size_t kAhead = subject::MatchCache::kAheadMax;

}  // namespace

void ClientPublisher::Publish(const proto::Op& op) {
  const ClientSession::Wishes& wishes = client_.wishes();
  // A pedantic client is told, and its message goes on all the same.
  if (wishes.pedantic && !subject::IsValidLiteral(op.subject))
    client_.SendError("Invalid Publish Subject");

  const base::BufferRef memory(input_.OperationMemory());
  const Message message = {
      .account = client_.account(),
      .subject = op.subject,
      .reply = op.reply,
      .header_size_text = op.header_size_text,
      .size_text = op.size_text,
      .header_bytes = op.header_bytes,
      .payload = op.payload,
      .memory = memory.get(),
  };
  const accounts::Routing* const routing = context_.versions.RoutingOf(message.account);
  if (routing != nullptr && routing->inspects) [[unlikely]]
    return PublishInspected(message, *routing);
  if (message.header_bytes > 0) {
    if (const auto request = TraceRequestOf(message)) [[unlikely]]
      return PublishTraced(message, *request);
  }
  subject::MatchCache::Memo memo;
  const uint64_t hash = subject::SubjectIndex::HashOf(message.account, message.subject);
  context_.cache.Prefetch(hash);  // while the permissions are checked
  if (input_.parser().rest().empty() || IsWatched()) {
    PublishOne(message, hash, memo);
    return;
  }
  const bool may_run = MayRun(message) && input_.parser().IsRunAhead();
  const uint64_t steps_before = may_run ? context_.Steps() : 0;
  if (!PublishOne(message, hash, memo)) return;
  if (may_run && PublishRuns(message, context_.Steps() - steps_before, memo)) return;
  PublishAhead();
}

// Each of its operations has an answer or a line in the log.
inline bool ClientPublisher::IsWatched() const {
  return client_.wishes().pedantic || client_.wishes().verbose || client_.Logs(LogLevel::kTrace);
}

// Permitted replies are counted one by one.
inline bool ClientPublisher::MayRun(const Message& message) const {
  const auth::Permissions* allowed = client_.permissions();
  return message.reply.empty() && (allowed == nullptr || !allowed->replies());
}

// Publish() for an account with mappings or a trace destination. Permissions see the new subject.
void ClientPublisher::PublishInspected(Message message, const accounts::Routing& routing) {
  std::string_view unmapped;
  bool is_uniform = message.header_bytes == 0;
  const uint32_t place = context_.cache.Match(message.account, message.subject).mapping;
  if (place != subject::MatchResult::kNoMapping) {
    const accounts::Mapping& mapping = routing.mappings[place];
    unmapped = message.subject;
    message.subject =
        mapping.Apply(unmapped, context_.cluster_name, context_.random, context_.mapped_subject);
    is_uniform &= !mapping.is_random();
    if (!IsUsableSubject(message.subject, message.reply, *context_.options)) {
      message.subject = unmapped;
      if (!Admit(message, true)) return;
      context_.stats.unwanted.Add();
      return context_.delivery->AnswerNoResponders(message, client_);
    }
  }
  if (message.header_bytes > 0) {
    if (const auto request = TraceRequestOf(message))
      return PublishTraced(message, *request, unmapped);
    if (TraceForAccount(message, unmapped)) return;
  }
  subject::MatchCache::Memo memo;
  const uint64_t steps_before = context_.Steps();
  if (!PublishOne(message, subject::SubjectIndex::HashOf(message.account, message.subject), memo))
    return;
  if (is_uniform && !IsWatched() && MayRun(message))
    PublishRuns(message, context_.Steps() - steps_before, memo);
}

// A header of another tracing system asks for a trace to the account's destination. False: the
// message takes the usual path.
bool ClientPublisher::TraceForAccount(const Message& message, std::string_view unmapped) {
  const AccountOptions& account = context_.versions.Find(message.account)->options();
  const std::string_view block = message.payload.substr(0, message.header_bytes);
  if (account.trace_destination.empty() ||
      !proto::FindHeader(block, proto::kTraceDestHeader).empty() || !HasSampledTraceParent(block)) {
    return false;
  }
  // The header tells other servers what was decided here.
  if (client_.HasPublishPermission(account.trace_destination) &&
      !subject::IsForServersOnly(account.trace_destination) &&
      (account.trace_sampling <= 0 || context_.random.Below(100) < account.trace_sampling)) {
    std::string headers =
        proto::WithHeader(block, proto::kTraceDestHeader, account.trace_destination);
    // That header counts only beside the publisher's own destination, which others cannot tell.
    if (proto::IsProbe(headers)) headers = proto::WithHeader(headers, "Nats-Trace-Only", "false");
    PublishTraced(OwnedMessage(message, headers, message.payload.substr(block.size())).view(),
                  {.destination = account.trace_destination}, unmapped);
    return true;
  }
  const OwnedMessage untraced = Untraced(message);
  subject::MatchCache::Memo memo;
  PublishOne(untraced.view(), subject::SubjectIndex::HashOf(message.account, message.subject),
             memo);
  return true;
}

bool ClientPublisher::MayGoOn() const {
  return !client_.paused() && !client_.closing() && context_.outbox.deferred() == 0 &&
         context_.cache.stats().steps <= match_steps_max_;
}

void ClientPublisher::Deliver(const Message& message, const subject::MatchResult& match) {
  const bool is_taken =
      (!context_.failover.empty() && context_.failover.HoldBehindOthers(message, client_)) ||
      context_.delivery->Publish(message, &client_, match);
  if (context_.mqtt != nullptr && message.header_bytes > 0) [[unlikely]]
    context_.mqtt->OnNatsPublish(message, client_);
  if (is_taken || context_.failover.Hold(message, client_)) return;
  if (!message.reply.empty() && context_.gateway != nullptr &&
      context_.gateway->early_reads.Hold(message, client_.id()))
    return;
  context_.stats.unwanted.Add(message.count);
  if (!message.reply.empty()) context_.delivery->AnswerNoResponders(message, client_);
}

// The servers publish there on the client's behalf.
bool ClientPublisher::MayTraceTo(std::string_view destination) {
  if (!subject::IsValidLiteral(destination)) return true;  // no server will
  if (!subject::IsForServersOnly(destination) && client_.HasPublishPermission(destination))
    return true;
  Refuse("Publish to ", "Subject ", destination);
  return false;
}

void ClientPublisher::PublishTraced(const Message& message, const proto::TraceRequest& request,
                                    std::string_view unmapped) {
  const bool is_for_server = !request.is_probe && message.subject.front() == '$';
  if (!MayTraceTo(request.destination)) return;
  if (is_for_server && TakeDomainAlias(message)) return;
  const bool permitted = MayPublish(message.subject);
  if (Admit(message, permitted)) {
    if (!is_for_server || !AnswerRequest(message)) DeliverTraced(message, request, unmapped);
  } else if (context_.tracer != nullptr && context_.tracer->Takes(message, request)) {
    const std::string error =
        "Permissions Violation for Publish " +
        (permitted ? "with Reply of " + GoQuote(message.reply) : "to " + GoQuote(message.subject));
    context_.tracer->Trace(message, request,
                           {.from = {false, client_.id(), client_.identity().words().name},
                            .error = error,
                            .unmapped = unmapped});
  }
}

void ClientPublisher::TraceOversized(const proto::Op& op) {
  const std::optional<proto::TraceRequest> request = proto::ReadTraceRequest(op.payload);
  if (!request || context_.tracer == nullptr || !MayTraceTo(request->destination)) return;
  const OwnedMessage headers({.account = client_.account(), .subject = op.subject}, op.payload, {});
  if (!context_.tracer->Takes(headers.view(), *request)) return;
  context_.tracer->Trace(
      headers.view(), *request,
      {.from = {false, client_.id(), client_.identity().words().name},
       .error = "maximum payload exceeded",
       .announced_bytes = static_cast<uint64_t>(input_.parser().error().announced_bytes)});
}

void ClientPublisher::DeliverTraced(const Message& message, const proto::TraceRequest& request,
                                    std::string_view unmapped) {
  if (const std::string_view origin = TraceOriginOf(message); !origin.empty()) {
    constexpr size_t kLoggedBytesMax = 256;
    client_.Log(LogLevel::kError, "Message tracing disabled because of header " +
                                      GoQuote(kTraceOriginHeader) +
                                      " with value=" + GoQuote(origin.substr(0, kLoggedBytesMax)));
  }
  bool is_taken = false;
  if (context_.tracer != nullptr && context_.tracer->Takes(message, request)) {
    std::optional<OwnedMessage> read;
    if (const auth::Permissions* const limits = client_.read_limits();
        limits != nullptr && !message.reply.empty() &&
        MayBeStoredRead(message, context_.cache.Match(message.account, message.subject)))
      read = RestrictRead(message, limits, *context_.options);
    is_taken = context_.tracer->Trace(
        read ? read->view() : message, request,
        {.from = {false, client_.id(), client_.identity().words().name}, .unmapped = unmapped});
  } else if (request.is_probe) {
    is_taken = !context_.cache.Match(message.account, message.subject).empty();
  } else {
    // So that no other server or consumer begins a trace that was not taken here.
    const OwnedMessage untraced = Untraced(message);
    is_taken = context_.delivery->Publish(untraced.view(), &client_);
  }
  if (!is_taken) context_.delivery->AnswerNoResponders(message, client_);
}

// False: the message takes the usual path.
bool ClientPublisher::DeliverAudited(const Message& message) {
  std::optional<OwnedMessage> named = WithLanguageHeader(message, client_);
  if (auto audited = WithAuditHeader(named ? named->view() : message, client_))
    named = std::move(audited);
  if (named) Deliver(named->view(), context_.cache.Match(message.account, message.subject));
  return named.has_value();
}

/// However it was parsed. False: it was refused, or was for the server itself.
/// Flat, because GCC stops inlining in a large block of files, even `starts_with`.
[[gnu::flatten]] bool ClientPublisher::PublishOne(const Message& message, uint64_t hash,
                                                  subject::MatchCache::Memo& memo) {
  const bool is_system = message.subject.front() == '$';
  if (is_system && TakeDomainAlias(message)) [[unlikely]]
    return false;
  if (!Admit(message)) return false;
  if (is_system && AnswerRequest(message)) [[unlikely]]
    return false;
  // Each delivery has an ack subject of its own, so looking for it would only cost a cache miss.
  Deliver(message, is_system && message.subject.starts_with("$JS.ACK.")
                       ? context_.cache.MatchOnce(message.account, message.subject, hash)
                       : context_.cache.Match(message.account, message.subject, hash, memo));
  return true;
}

// Publishes or refuses a message that addresses JetStream through its domain. Either spelling may
// allow it, and either may deny it. False: the message takes the usual path.
bool ClientPublisher::TakeDomainAlias(const Message& message) {
  const auto alias = subject::ParseDomainAlias(message.subject);
  if (!alias) return context_.gateway != nullptr && TakeOwnAck(message);
  const Options& options = context_.settings->options;
  const auth::Permissions* allowed = client_.permissions();
  const bool denied = allowed != nullptr && (allowed->DeniesPublish(alias->subject) ||
                                             allowed->DeniesPublish(message.subject));
  if (!leaf::IsOwnDomain(options, alias->domain)) {
    // It may be the domain of the member that has the streams, which cannot check permissions.
    if (!denied || (options.cluster.port == 0 && options.gateway.port == 0)) return false;
    Admit(message, false);
    return true;
  }
  Message mapped = message;
  mapped.subject = alias->subject;
  if (accounts::IsDomainElsewhere(context_.versions.Find(message.account), options,
                                  alias->domain) ||
      subject::KeepsOwnDomain(options, message.subject))
    mapped.subject = message.subject;
  if (Admit(mapped, !denied && (client_.HasPublishPermission(alias->subject) ||
                                client_.HasPublishPermission(message.subject))) &&
      !DeliverAudited(mapped)) {
    Deliver(mapped, context_.cache.Match(mapped.account, mapped.subject));
  }
  return true;
}

// A client that got a delivery in another cluster may have reconnected to the consumer's own.
bool ClientPublisher::TakeOwnAck(const Message& message) {
  const auto ack = subject::AckSubject::Parse(message.subject);
  if (!ack || ack->cluster.empty()) return false;
  std::string plain;
  subject::AppendMarkedAck(*ack, 0, plain);
  if (client_.permissions() != nullptr && client_.permissions()->DeniesPublish(plain)) {
    Admit(message, false);
    return true;
  }
  if (!subject::Unqualify(message.subject, subject::DomainOfCluster(context_.options->gateway.name),
                          plain))
    return false;
  Message mapped = message;
  mapped.subject = plain;
  if (Admit(message)) Deliver(mapped, context_.cache.Match(mapped.account, plain));
  return true;
}

// Counts it, and says whether it may be published.
bool ClientPublisher::Admit(const Message& message, bool permitted) {
  context_.stats.in_messages.Add();
  context_.stats.in_bytes.Add(message.payload.size());
  client_.CountIn(1, message.payload.size());
  if (!permitted) [[unlikely]] {
    Refuse("Publish to ", "Subject ", message.subject);
    return false;
  }
  if (!message.reply.empty() && subject::IsReservedReply(message.reply)) [[unlikely]] {
    Refuse("Publish with Reply of ", "Reply ", message.reply);
    return false;
  }
  if (client_.wishes().verbose) client_.SendOk();
  return true;
}

// Requests that the server itself answers, or adds to.
bool ClientPublisher::AnswerRequest(const Message& message) {
  if (message.subject == kUserInfoSubject) {
    AnswerUserInfo(message, client_);
    if (!message.reply.empty()) PassRequestToLinks(message, client_);
  } else if (message.subject == kBarrierSubject) {
    context_.barriers->Begin(message, client_);
  } else {
    return DeliverAudited(message) || AskAboutAccount(message.account, message, client_);
  }
  return true;
}

/// What follows with the same control line: nothing is asked again. In pieces, so that a pause
/// that a delivery makes due is not long in coming. `steps`: that the first message took; each
/// piece then tells what a message of the next one will take.
bool ClientPublisher::PublishRuns(Message message, uint64_t steps,
                                  subject::MatchCache::Memo& memo) {
  bool any = false;
  const int64_t max_pending = context_.settings->options.max_pending_bytes;
  const auto piece = static_cast<size_t>(std::clamp<int64_t>(max_pending / 16, 1, kRunBytesMax));
  const size_t message_bytes = message.payload.size() + message.subject.size();
  while (MayGoOn() && !client_.had_share()) {
    const uint64_t messages = ShardContext::kShareSteps / std::max<uint64_t>(steps, 1);
    const uint64_t steps_before = context_.Steps();
    const proto::PubRun run = input_.parser().TakeRun(std::min(piece, messages * message_bytes));
    if (run.count == 0) break;
    any = true;
    message.payload = {run.payload, message.payload.size()};
    message.stride = run.stride;
    message.count = run.count;
    const uint64_t bytes = run.count * message.payload.size();
    context_.stats.in_messages.Add(run.count);
    context_.stats.in_bytes.Add(bytes);
    client_.CountIn(run.count, bytes);
    SplitTraced(
        message,
        [&](const Message& part) {
          Deliver(part, context_.cache.MatchAgain(part.account, part.subject, memo));
        },
        [&](const Message& one, const proto::TraceRequest& request) {
          if (MayTraceTo(request.destination)) DeliverTraced(one, request);
        });
    steps = (context_.Steps() - steps_before) / run.count;
  }
  return any;
}

/// What follows with other control lines. Each subject's match lies elsewhere in memory, so all are
/// asked for before the first is needed.
void ClientPublisher::PublishAhead() {
  std::array<proto::PlainPub, kAhead> pubs;
  std::array<uint64_t, kAhead> hashes;
  const AccountId account = client_.account();
  size_t count = kAhead;
  while (count == kAhead && !client_.had_share()) {
    count = input_.parser().LookAhead(client_.parser_limits(), pubs);
    for (size_t i = 0; i < count; ++i) {
      hashes[i] = subject::SubjectIndex::HashOf(account, pubs[i].subject);
      context_.cache.Prefetch(hashes[i]);
    }
    context_.cache.PrefetchAnswers(std::span(hashes).first(count));
    for (size_t i = 0; i < count; ++i) {
      if (!MayGoOn()) return;
      const Message message = {.account = account,
                               .subject = pubs[i].subject,
                               .reply = pubs[i].reply,
                               .header_size_text = pubs[i].header_size_text,
                               .size_text = pubs[i].size_text,
                               .header_bytes = pubs[i].header_bytes,
                               .payload = pubs[i].payload,
                               .memory = input_.memory()};
      if (message.header_bytes > 0 && TraceRequestOf(message)) [[unlikely]]
        return;
      input_.parser().Take(pubs[i]);
      subject::MatchCache::Memo memo;
      PublishOne(message, hashes[i], memo);
    }
  }
}

bool ClientPublisher::MayPublish(std::string_view subject) {
  const bool reserved =
      (subject.front() == '_' || subject.front() == '$') && subject::IsForServersOnly(subject);
  return !reserved && client_.MayPublish(subject);
}

void ClientPublisher::Refuse(const char* action, const char* part, std::string_view subject) {
  context_.stats.refused.Add();
  client_.SendError("Permissions Violation for " + (action + GoQuote(subject)));
  ReportRefusal(client_, base::Refusal::kPermissions);
  client_.Log(LogLevel::kError, "Publish Violation - " + (part + GoQuote(subject)));
}

}  // namespace martlet::session
