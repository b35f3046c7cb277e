#include "session/interest/leaf_publisher.h"

#include <algorithm>
#include <string>

#include "accounts/stream_access.h"
#include "base/go_text.h"
#include "delivery/link_acks.h"
#include "delivery/request_info.h"
#include "delivery/stored_reads.h"
#include "leaf/domains.h"
#include "session/client/audit_header.h"
#include "session/gateway/gateway_context.h"
#include "session/mqtt/link_copies.h"
#include "session/routed_message.h"
#include "session/system/link_requests.h"
#include "session/trace/link_trace.h"
#include "session/trace/traced_runs.h"
#include "subject/domain.h"
#include "subject/reserved.h"
#include "subject/supercluster.h"

namespace martlet::session {
namespace {

// Whoever answered would make a request that the link may not make itself.
bool InstructsServer(std::string_view reply) {
  return reply.starts_with('$') && (subject::IsStreamApi(reply) || reply.starts_with("$SYS.REQ.") ||
                                    reply.starts_with("$JS.EVENT.") || reply.starts_with("$NRG."));
}

}  // namespace

bool LeafPublisher::Publish(const proto::RouteOp& op) {
  const base::BufferRef memory(input_.OperationMemory());
  Message message = MessageOf(op, role_.account, memory.get());
  message.set_leaf_origin(peer_.origin);
  if (!traffic_.trail().empty()) [[unlikely]]
    SetTrail(message, traffic_.trail(), context_.received_trail);
  queues_ = op.queues;
  Count(message);
  // If it names groups, the route has not served them.
  if (message.trail_bytes != 0 && op.queues.empty() && traffic_.HasComeByRoute(op.subject))
      [[unlikely]]
    return true;
  const bool is_listed = peer_.rules->Takes(op.subject);
  if (!is_listed && !TakeUnlisted(message)) [[unlikely]]
    return role_.is_spoke;  // a hub cannot know what this side denies
  if (InstructsServer(message.reply)) [[unlikely]] {
    context_.stats.refused.Add();
    client_.Log(base::LogLevel::kError, "Publish Violation - Reply " + base::GoQuote(op.reply));
    return true;
  }

  if (subject::HasGatewayPrefix(op.reply)) [[unlikely]]
    traffic_.AwaitResponse(op.reply.substr(0, subject::kGatewayPrefixBytes + message.reply.size()));
  else if (!message.shown_subject.empty())
    MarkAckSubject(message);

  if (context_.gateway != nullptr && subject::HasGatewayPrefix(op.subject)) [[unlikely]] {
    Return(message);
    return true;
  }
  bool is_uniform = is_listed;
  const accounts::Routing* const routing = context_.versions.RoutingOf(message.account);
  if (routing != nullptr && !routing->mappings.empty()) [[unlikely]] {
    const uint32_t place = context_.cache.Match(message.account, message.subject).mapping;
    if (place != subject::MatchResult::kNoMapping) {
      is_uniform &= !routing->mappings[place].is_random();
      if (!Map(message, routing->mappings[place])) return true;
    }
  }
  context_.delivery->leaves().set_hub(peer_.origin);
  if (!message.reply.empty() && IsReadToRestrict(message)) [[unlikely]] {
    PublishInspected(RestrictRead(message, client_.read_limits(), *context_.options).view());
  } else if (message.subject.front() == '$' ||
             (message.header_bytes > 0 && !message.reply.empty())) {
    PublishInspected(message);
  } else {
    subject::MatchCache::Memo memo;
    const uint64_t steps_before = context_.Steps();
    Deliver(message, memo);
    if (is_uniform && !client_.Logs(base::LogLevel::kTrace))
      PublishRuns(message, context_.Steps() - steps_before, memo);
  }
  context_.delivery->leaves().set_hub(kNoLeafOrigin);
  return true;
}

// Behind the link there may be a user with limits, whose server did not know the mapping.
inline bool LeafPublisher::IsReadToRestrict(const Message& request) {
  const bool is_limited = client_.read_limits() != nullptr ||
                          (!unmapped_.empty() && BecomesDirectGet(unmapped_, request));
  return is_limited &&
         MayBeStoredRead(request, context_.cache.Match(request.account, request.subject));
}

// What follows the prefix is published as it stands, so it must not be a request to a server.
void LeafPublisher::Return(const Message& response) {
  const std::string_view plain = subject::WithoutGatewayPrefix(response.subject);
  if (InstructsServer(plain) || subject::HasGatewayPrefix(plain))
    return context_.stats.refused.Add();
  context_.gateway->replies.Return(response, LinkSource());
}

void LeafPublisher::Count(const Message& message) {
  const uint64_t bytes = message.count * message.payload.size();
  context_.stats.leaf_in_messages.Add(message.count);
  context_.stats.leaf_in_bytes.Add(bytes);
  client_.CountIn(message.count, bytes);
}

bool LeafPublisher::TakeUnlisted(const Message& message) {
  if (role_.allows_responses && client_.MayPublish(message.subject)) return true;
  context_.stats.refused.Add();
  return false;
}

// Without a mark, the ack would be taken by a consumer of the same names on this side.
void LeafPublisher::MarkAckSubject(Message& delivery) {
  const std::optional<subject::AckSubject> ack = subject::AckSubject::Parse(delivery.reply);
  if (!ack || ack->is_long || subject::AckMarkOf(delivery.reply) != 0) return;
  const subject::MatchResult& match = context_.cache.MatchOnce(delivery.account, delivery.reply);
  const auto is_elsewhere = [this](const LeafPeer& other) { return other.origin != peer_.origin; };
  if (!delivery::HasConsumerInCluster(match) &&
      !delivery::HasConsumerBehindLink(match, is_elsewhere))
    return;
  const std::string& name = role_.origin.empty() ? role_.peer_name : role_.origin;
  subject::AppendMarkedAck(*ack, subject::AckMarkOfSide(name), marked_reply_);
  delivery.reply = marked_reply_;
}

// nats-server passes on the acks for its own consumers. Those for a consumer here have a mark.
bool LeafPublisher::IsAckOfPeer(const Message& message) {
  const Options& options = *context_.options;
  if (role_.takes_passed_on || options.jetstream.domain.empty() ||
      !message.subject.starts_with(subject::AckSubject::kRoot) ||
      subject::AckMarkOf(message.subject) != 0)
    return false;
  const subject::MatchResult& match = context_.cache.MatchOnce(message.account, message.subject);
  return delivery::HasConsumerInCluster(match) &&
         delivery::HasConsumerBehindLink(
             match, [this](const LeafPeer& other) { return other.link == peer_.link; });
}

// The peer has sent it for the mapping, and knows nothing of the groups behind that.
bool LeafPublisher::Map(Message& message, const accounts::Mapping& mapping) {
  unmapped_ = message.subject;
  message.subject =
      mapping.Apply(unmapped_, context_.cluster_name, context_.random, context_.mapped_subject);
  // It may be on its way back, and have been mapped here before.
  if (message.subject != unmapped_ && delivery::PeerFanout::IsPassedOn(*queues_)) {
    context_.stats.lost_interest.Add();
    return false;
  }
  if (queues_->empty()) queues_.reset();
  return IsUsableSubject(message.subject, message.reply, *context_.options);
}

// For the server itself, or with headers that may name a client.
void LeafPublisher::PublishInspected(Message message) {
  std::optional<OwnedMessage> screened;
  if (IsAckOfPeer(message) || !traffic_.copy_screen().Take(message, screened)) return;
  if (screened) message = screened->view();
  const auto alias = subject::ParseDomainAlias(message.subject);
  if (alias && leaf::IsOwnDomain(*context_.options, alias->domain)) {
    if (peer_.rules->DeniesAlias(alias->subject)) {
      context_.stats.refused.Add();
      return client_.Log(base::LogLevel::kError,
                         "Publish Violation - Subject " + base::GoQuote(alias->subject));
    }
    const accounts::Version* const version = context_.versions.Find(role_.account);
    if (!accounts::IsDomainElsewhere(version, *context_.options, alias->domain) &&
        !subject::KeepsOwnDomain(*context_.options, message.subject))
      message.subject = alias->subject;
  }
  // The peer knows neither the groups behind the alias nor the relay for another cluster.
  if (alias && queues_ && queues_->empty() &&
      (context_.gateway != nullptr || message.subject == alias->subject))
    queues_.reset();
  if (!TakeLinkRequest(message, client_)) return;
  std::optional<OwnedMessage> bound;
  const std::string_view block = message.payload.substr(0, message.header_bytes);
  const std::string& account = context_.accounts[role_.account].name;
  // Only the system account speaks for others.
  if (!message.reply.empty() && account != context_.options->system_account) {
    if (const std::optional<std::string> own = BindRequestInfo(block, account))
      message = bound.emplace(message, *own, message.payload.substr(block.size())).view();
  }
  const std::optional<OwnedMessage> named = WithAuditHeader(message, client_);
  if (named) message = named->view();
  subject::MatchCache::Memo memo;
  Deliver(message, memo);
}

// `steps`: that the first message took. Each piece then tells what the next will take.
void LeafPublisher::PublishRuns(Message message, uint64_t steps, subject::MatchCache::Memo& memo) {
  const auto piece =
      static_cast<size_t>(std::clamp<int64_t>(context_.options->max_pending_bytes / 16, 1, 65536));
  const size_t message_bytes = message.payload.size() + message.subject.size();
  while (!client_.paused() && !client_.closing() && context_.outbox.deferred() == 0 &&
         !client_.had_share()) {
    const uint64_t messages = ShardContext::kShareSteps / std::max<uint64_t>(steps, 1);
    const uint64_t steps_before = context_.Steps();
    const proto::PubRun run = input_.parser().TakeRun(std::min(piece, messages * message_bytes));
    if (run.count == 0) return;
    message.payload = {run.payload, message.payload.size()};
    message.stride = run.stride;
    message.count = run.count;
    Count(message);
    Deliver(message, memo);
    steps = (context_.Steps() - steps_before) / run.count;
  }
}

void LeafPublisher::Deliver(const Message& run, subject::MatchCache::Memo& memo) {
  if (context_.delivery->leaves().HasCircled(run)) [[unlikely]]
    return;
  if (context_.mqtt != nullptr && run.header_bytes > 0 &&
      !PassLinkCopies(*context_.mqtt, run, LinkSource())) {
    return;
  }
  const auto serve = [&](const Message& part) {
    DeliverUntraced(part, context_.cache.MatchAgain(part.account, part.subject, memo));
  };
  SplitTraced(run, serve, [&](const Message& one, const proto::TraceRequest& request) {
    if (queues_ && delivery::PeerFanout::IsPassedOn(*queues_)) {  // its first copy was traced
      if (!request.is_probe) serve(one);
      return;
    }
    TraceFromLink(one, request, queues_, LinkSource(), unmapped_);
  });
}

void LeafPublisher::DeliverUntraced(const Message& run, const subject::MatchResult& match) {
  if (context_.delivery->PublishLinked(run, queues_, LinkSource(), match)) return;
  if (context_.gateway == nullptr || queues_ || run.reply.empty() || run.trail_bytes != 0 ||
      !context_.gateway->early_reads.Hold(run, client_.id()))
    context_.stats.lost_interest.Add(run.count);
}

}  // namespace martlet::session
