// The messages that come by an inbound gateway.

#include <algorithm>
#include <optional>

#include "delivery/delivery.h"
#include "delivery/gateway_choice.h"
#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_session.h"
#include "session/owned_message.h"
#include "session/routed_message.h"
#include "session/trace/traced_runs.h"
#include "session/trace/tracer.h"
#include "subject/cluster_scope.h"
#include "subject/stream_reads.h"

namespace martlet::session {
namespace {

// Whether that cluster has announced this very filter.
bool HasAnnounced(const std::string& cluster, subject::AccountId account, const std::string& filter,
                  ShardContext& context) {
  const auto is_it = [&](const subject::Filter* one) {
    return delivery::IsOfGateway(*one) && one->text() == filter &&
           delivery::PeerOf(*one).origin == cluster;
  };
  return std::ranges::any_of(context.cache.Match(account, filter).leaves, is_it);
}

// Some subjects have to cross although they do not say which JetStream they are about. Returns
// whether this message is about that of the sending cluster, and not about the one here.
bool IsAboutOwnOf(const std::string& cluster, const Message& message, ShardContext& context) {
  const std::string_view plain = subject::WithoutGatewayPrefix(message.subject);
  if (const std::string bucket = subject::ObjectStoreFilter(plain); !bucket.empty())
    return HasAnnounced(cluster, message.account, bucket, context);
  // MQTT closes a client whose id has connected, or whose session was saved, on another server.
  const std::optional<subject::MqttNotice> notice = subject::MqttNotice::Parse(plain);
  if (!notice) return false;
  if (!notice->is_answer)
    return HasAnnounced(cluster, message.account, subject::ApiOfCluster(cluster) + ".>", context);
  const subject::MatchResult& match = context.cache.MatchOnce(message.account, plain);
  const auto has_asked = [&](const subject::Filter* one) {
    return one->text().starts_with(notice->inbox);
  };
  return std::ranges::none_of(match.plain, has_asked) &&
         std::ranges::none_of(match.remote, has_asked) &&
         std::ranges::none_of(match.leaves, [&](const subject::Filter* one) {
           return !delivery::IsOfGateway(*one) && has_asked(one);
         });
}

// In the scope `supercluster`: whether it concerns a stream that this cluster keeps to itself.
bool IsForLocalStream(const Message& message, ShardContext& context) {
  std::string_view plain = subject::WithoutGatewayPrefix(message.subject);
  if (subject::MqttNotice::Parse(plain)) plain = "$JS.API.DIRECT.GET.$MQTT_sess";
  return plain.starts_with('$') && subject::FollowsStreamInterest(plain) &&
         context.delivery->leaves().IsKeptLocal(message.account, plain);
}

}  // namespace

void GatewaySession::OnMessage(const proto::RouteOp& op) {
  constexpr size_t kRunBytes = 65536;         // that are published in one go, at most
  constexpr size_t kQueuesOfRunBytes = 1024;  // one message for thousands of groups is like a run
  last_active_ns_ = context().now_ns;
  const auto account = accounts_.Find(op.account);
  if (!account) return;  // nobody here has it
  const base::BufferRef memory(input_.OperationMemory());
  if (op.subject.starts_with('$') || op.reply.starts_with('$') ||
      subject::HasGatewayPrefix(op.subject) || subject::HasGatewayPrefix(op.reply))
    return PublishInspected(op, *account, memory.get());

  Message message = MessageOf(op, *account, memory.get());
  std::string_view queues = op.queues;
  const Source source = SourceOf(message, queues);
  subject::MatchCache::Memo memo;
  for (;;) {
    Count(message);
    Publish(message, queues, source, memo);
    if (paused() || closing() || context().outbox.deferred() != 0 ||
        queues.size() > kQueuesOfRunBytes || Logs(base::LogLevel::kTrace))
      return;
    const proto::PubRun run = input_.parser().TakeRun(kRunBytes);
    if (run.count == 0) return;
    message.payload = {run.payload, message.payload.size()};
    message.stride = run.stride;
    message.count = run.count;
  }
}

inline void GatewaySession::Count(const Message& message) {
  const uint64_t bytes = message.count * message.payload.size();
  context().stats.gateway_in_messages.Add(message.count);
  context().stats.gateway_in_bytes.Add(bytes);
  CountIn(message.count, bytes);
  ShardCore::RouteTraffic& of_account = context().GatewayTrafficOf(message.account);
  of_account.in_msgs += message.count;
  of_account.in_bytes += bytes;
}

// Removes the marks from `queues`.
inline Source GatewaySession::SourceOf(Message& message, std::string_view& queues) {
  Source source = {.client = nullptr, .id = id(), .shard = core_.shard, .origin = Origin::kGateway};
  if (!queues.empty()) {
    message.is_private = TakeMark(kPrivateMark, queues);
    // It may be on its way back from a leaf node here, of which isolated ones must not hear.
    if (delivery::PeerFanout::IsPassedOn(queues)) message.set_leaf_origin(kNoLeafOrigin);
    if (const std::string_view trail = delivery::TakeTrailMark(queues); !trail.empty())
      SetTrail(message, trail, core_.received_trail);
    if (TakeMark(kForClientsOnly, queues))
      source.origin = source.origin.With(Origin::kIsForClientsOnly);
  }
  if (!incoming_moves_.empty()) [[unlikely]]
    incoming_moves_.Tag(message);
  return source;
}

// False: nobody has taken it.
inline bool GatewaySession::Publish(const Message& run, std::optional<std::string_view> queues,
                                    const Source& source, subject::MatchCache::Memo& memo) {
  if (context().delivery->leaves().HasCircled(run)) [[unlikely]]
    return true;
  bool is_taken = true;
  const auto serve = [&](const Message& part) {
    const auto& match = context().cache.MatchAgain(part.account, part.subject, memo);
    is_taken = context().delivery->PublishLinked(part, queues, source, match);
    if (!is_taken) context().stats.lost_interest.Add(part.count);
  };
  // Only a server that traces has checked that the publisher may send to the destination. What
  // streams send was traced before, if at all.
  SplitTraced(run, serve, [&](const Message& one, const proto::TraceRequest& request) {
    Tracer* const tracer = context().tracer;
    const bool has_hop =
        !proto::FindHeader(one.payload.substr(0, one.header_bytes), proto::kTraceHopHeader).empty();
    if (tracer != nullptr && role_.traces && has_hop && one.shown_subject.empty() &&
        !IsForClientsOnly(source.origin) &&
        !(queues && delivery::PeerFanout::IsPassedOn(*queues)) && tracer->Takes(one, request)) {
      tracer->Trace(
          one, request,
          {.from = {.id = id(), .name = role_.peer_name, .is_gateway = true}, .queues = queues});
    } else if (!request.is_probe) {
      serve(one);
    }
  });
  return is_taken;
}

// For JetStream, or with the prefix of a reply.
void GatewaySession::PublishInspected(proto::RouteOp op, subject::AccountId account,
                                      base::KeptMemory* memory) {
  op.reply = QualifiedReply(op.reply);
  const Message message = MessageOf(op, account, memory);
  Count(message);
  if (!shares_plain_ && subject::IsClusterScoped(subject::WithoutGatewayPrefix(op.subject)))
    return context().stats.refused.Add();
  // It may come from a leaf node of that cluster, and the server behind a route could not tell.
  if (op.subject.starts_with("$SYS.REQ.SERVER.") && op.subject.ends_with(".UPGRADE"))
    return context().stats.refused.Add();
  const bool is_twin = shares_streams_ && IsForLocalStream(message, context());
  if (is_twin && subject::IsClusterScoped(op.subject)) return context().stats.refused.Add();
  if ((!shares_plain_ || is_twin) && subject::IsMqttCopy(op.subject)) op.reply = {};
  if (!own_domain_.empty() && (!shares_streams_ || is_twin) &&
      IsAboutOwnOf(role_.cluster, message, context()))
    return;
  PublishAdmitted(op, account, memory, true);
}

// True: the subject names this cluster's JetStream, and plain_subject_ is what it means here.
bool GatewaySession::Unqualify(std::string_view subject) {
  return !own_domain_.empty() &&
         !(keeps_domain_ && subject::IsStreamRequestIn(own_domain_, subject)) &&
         (subject::Unqualify(subject, own_domain_, plain_subject_) ||
          subject::Unqualify(subject, context().options->jetstream.domain, plain_subject_));
}

void GatewaySession::PublishAdmitted(proto::RouteOp op, subject::AccountId account,
                                     base::KeptMemory* memory, bool may_wait) {
  Message message = MessageOf(op, account, memory);
  subject::MatchCache::Memo memo;
  const bool is_qualified = Unqualify(op.subject);
  if (is_qualified) message.subject = plain_subject_;
  // A cluster without JetStream sends the plain subject.
  if (is_qualified || (!own_domain_.empty() && subject::IsPullOrDirectGet(op.subject))) {
    // An ack that waited could reach a later consumer of the same name.
    if (may_wait && !op.subject.starts_with(subject::AckSubject::kRoot) &&
        (unmatched_.Has(op.subject) ||
         context().cache.MatchAgain(account, message.subject, memo).empty()) &&
        unmatched_.Add(account, op, context().now_ns)) {
      if (!unmatched_timer_.armed())
        context().timers.Arm(unmatched_timer_, UnmatchedMessages::kMatchAgainMs);
      return;
    }
  }
  const Source source = SourceOf(message, op.queues);
  ReplyRouter& replies = context().gateway->replies;
  std::optional<ReplyRouter::Request> request;
  if (ReplyRouter::IsSpecial(op.reply)) request.emplace(replies, message, op.reply);
  if (subject::HasGatewayPrefix(op.subject)) return replies.Return(message, source);

  // It has come for the filter of the whole domain, which names no groups, and to no other cluster.
  const bool is_request =
      !own_domain_.empty() &&
      (message.subject.starts_with("$JS.API.") ||
       subject::IsStreamRequestIn(own_domain_, message.subject)) &&
      (is_qualified || !shares_streams_ || !subject::IsPullOrDirectGet(message.subject));
  if (!Publish(message, is_request ? std::nullopt : std::optional(op.queues), source, memo) &&
      is_request) {
    AnswerNoResponders(message);
  }
}

void GatewaySession::OnUnmatchedTimer() {
  unmatched_.Release(
      context().now_ns,
      [&](subject::AccountId account, std::string_view subject) {
        return !context()
                    .cache.Match(account, Unqualify(subject) ? plain_subject_ : subject)
                    .empty();
      },
      [&](subject::AccountId account, const proto::RouteOp& op, uint64_t /*sender*/) {
        PublishAdmitted(op, account, nullptr, false);
      });
  if (!unmatched_.empty()) context().timers.Arm(unmatched_timer_, UnmatchedMessages::kMatchAgainMs);
}

// The caller's server could not know that, for instance, the consumer of a pull is gone.
void GatewaySession::AnswerNoResponders(const Message& request) const {
  if (request.reply.empty() || !subject::MaySend(subject::Purpose::kResponse, request.reply))
    return;
  const OwnedMessage status({.account = request.account, .subject = request.reply},
                            "NATS/1.0 503\r\n\r\n", {});
  context().delivery->PublishAs(
      status.view(),
      {.client = nullptr, .id = 0, .shard = core_.shard, .origin = Origin::kStreamResponse},
      context().cache.Match(request.account, request.reply));
}

// The ack subject of a nats-server names no cluster, and would not find the way back.
std::string_view GatewaySession::QualifiedReply(std::string_view reply) {
  const std::string_view plain = subject::WithoutGatewayPrefix(reply);
  Message split = {.reply = plain};
  SplitStreamReply(plain, split);
  const std::optional<subject::AckSubject> ack = subject::AckSubject::Parse(split.reply);
  if (!ack || !ack->cluster.empty()) return reply;
  const LinkDirectory::Entry* const back = context().gateway->replies.FindCluster(cluster_hash_);
  const subject::AckMark mark = subject::AckMarkOf(split.reply);
  if (mark == context().gateway->replies.AckMarkOfDomain(peer_domain_)) return reply;
  const bool is_shared = back == nullptr
                             ? own_domain_.empty()
                             : back->gateway->shares_plain.load(std::memory_order_relaxed);
  // The peer may not know yet that another cluster has the same mark.
  if (is_shared && !subject::IsMarkOfDomain(mark, peer_domain_)) return reply;
  qualified_reply_ = reply.substr(0, reply.size() - plain.size());
  ack->AppendFor(peer_domain_, qualified_reply_);
  return qualified_reply_.append(plain.substr(split.reply.size()));
}

}  // namespace martlet::session
