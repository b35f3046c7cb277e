#include "session/trace/trace_part.h"

#include <utility>

#include "delivery/leaf_output.h"
#include "delivery/leaf_peer.h"
#include "delivery/service_recipient.h"
#include "session/client/client_session.h"
#include "session/gateway/gateway_session.h"
#include "session/leaf/leaf_link.h"
#include "session/route/route_session.h"

namespace martlet::session {
namespace {

using subject::MatchResult;

// The reference's words.
std::string_view WhyNotTaken(const Subscription& subscription, const Message& message,
                             const Source& source) {
  if (LocalFanout::Takes(subscription, message, source)) return {};
  const Recipient& client = subscription.client();
  if (client.closing()) return "Not delivered because client is closed";
  if (subscription.used_up()) return "Not delivered because auto-unsubscribe exceeded";
  if (&client == source.client && !client.wishes().echo) return "Not delivered because of no echo";
  return "Not delivered because subscription denies this subject";
}

// Kept alive by the streams that have yet to answer.
class PartRun : public std::enable_shared_from_this<PartRun> {
 public:
  PartRun(std::unique_ptr<TracePart> part, ShardContext& context,
          std::function<void(std::unique_ptr<TracePart>)> done)
      : part_(std::move(part)),
        context_(context),
        done_(std::move(done)),
        message_(part_->traced->message.view()),
        source_(part_->traced->source),
        delivers_(!part_->traced->is_probe) {
    if (source_.shard != context.shard || IsFromPeer(source_.origin)) return;
    const auto publisher = context.clients.find(source_.id);
    if (publisher != context.clients.end()) source_.client = publisher->second;
  }

  bool Run() {
    const MatchResult& match = context_.cache.Match(message_.account, message_.subject);
    const bool is_reply = part_->has_plain && (match.crossings & MatchResult::kOwnReply) != 0;
    if (part_->has_plain) VisitPlain(match);
    std::erase_if(part_->groups,
                  [&](const TracePart::Group& group) { return VisitGroup(match, group); });
    for (const TracePart::Route& route : part_->routes) VisitRoute(route);
    context_.delivery->local().ExpireSubscriptions();
    if (is_reply && delivers_)
      context_.delivery->imports().Return(Untraced(message_).view(), source_);
    OnAnswered();
    return is_taken_;
  }

 private:
  void OnAnswered() {
    if (--awaited_ > 0) return;
    part_->is_done = true;
    done_(std::move(part_));
  }

  void VisitPlain(const MatchResult& match) {
    for (const subject::Filter* filter : match.plain) {
      if (filter->active_since(context_.shard) > source_.as_of) continue;
      for (subject::Subscriber* subscriber : filter->local(context_.shard)) {
        Subscription& subscription = AsSubscription(subscriber);
        subscription.is_shadow() ? VisitShadow(subscription)
                                 : Visit(subscription, message_, filter->text());
      }
    }
  }

  // `filter` is what has matched, in the terms of the exporter if there is one.
  void Visit(Subscription& subscription, const Message& message, std::string_view filter) {
    if (subscription.client().is_service()) return VisitService(subscription, message);
    NoteClient(subscription, filter, WhyNotTaken(subscription, message, source_));
    if (delivers_) context_.delivery->local().DeliverTo(subscription, message, source_);
  }

  // Who receives it in the other account is told only if that allows it.
  void VisitShadow(const Subscription& subscription) {
    if (message_.is_private) return;
    std::string buffer;
    const Subscription::Shadow& shadow = subscription.shadow();
    const Message imported = NoteExport(shadow, buffer);
    if (shadow.link->terms().allow_trace)
      return Visit(*shadow.owner, imported, subscription.filter->text());
    is_taken_ = true;
    if (!delivers_) return;
    context_.delivery->local().DeliverTo(*shadow.owner, Untraced(imported).view(), source_);
  }

  Message NoteExport(const Subscription::Shadow& shadow, std::string& buffer) {
    const Message imported = AsImported(shadow, message_, buffer);
    part_->steps.AddStreamExport(context_.accounts[imported.account].name, imported.subject);
    return imported;
  }

  // A stored message would be traced again whenever a consumer sends it over a route.
  void VisitService(Subscription& subscription, const Message& message) {
    is_taken_ = true;
    const OwnedMessage stored = Untraced(message);
    awaited_ += static_cast<ServiceRecipient&>(subscription.client())
                    .handler()
                    .Try(subscription, stored.view(), source_,
                         [self = shared_from_this()](const proto::StreamTrial& trial) {
                           self->part_->steps.AddStream(trial);
                           self->OnAnswered();
                         });
    if (delivers_) context_.delivery->local().DeliverTo(subscription, stored.view(), source_);
  }

  bool VisitGroup(const MatchResult& match, const TracePart::Group& wanted) {
    const MatchResult::Group* const group = match.FindGroup(wanted.queue);
    if (group == nullptr) return false;
    QueueDelivery& queues = context_.delivery->queues();
    const Subscription* member =
        delivers_ ? queues.DeliverDrawn(*group, message_, source_, wanted.reserved)
                  : queues.AnyTaker(*group, message_, source_);
    if (member == nullptr) return false;
    is_taken_ = true;
    const std::string_view filter = member->filter->text();
    if (member->is_shadow()) {
      std::string buffer;
      NoteExport(member->shadow(), buffer);
      if (!member->shadow().link->terms().allow_trace) return true;
      member = member->shadow().owner;
    }
    if (!member->client().is_service()) NoteClient(*member, filter, {});
    return true;
  }

  void NoteClient(const Subscription& subscription, std::string_view filter,
                  std::string_view error) {
    is_taken_ |= error.empty();
    context_.operation_steps += ShardContext::kLogSteps;
    const ClientSession& client = AsClient(subscription.client());
    part_->steps.AddEgress({.to = {false, client.id(), client.identity().words().name},
                            .account = OtherAccount(subscription.filter->account()),
                            .subscription = filter,
                            .queue = subscription.filter->queue(),
                            .error = error});
  }

  std::string_view OtherAccount(AccountId account) const {
    if (account == part_->traced->ingress_account) return {};
    return context_.accounts[account].name;
  }

  void VisitRoute(const TracePart::Route& wanted) {
    if (const auto gateway = context_.gateways.find(wanted.key);
        gateway != context_.gateways.end()) {
      const GatewaySession& link = AsGateway(*gateway->second);
      return VisitPeer(wanted,
                       {.to = {.id = link.id(), .name = link.role().peer_name, .is_gateway = true}},
                       link.role().traces && link.role().headers);
    }
    const auto found = context_.routes.find(wanted.key);
    if (found == context_.routes.end()) return VisitLink(wanted);
    const RouteSession& route = AsRoute(*found->second);
    VisitPeer(wanted, {.to = {true, route.id(), route.peer_name()}}, route.peer_traces());
  }

  void VisitLink(const TracePart::Route& wanted) {
    const auto found = context_.leaves.find(wanted.key);
    if (found == context_.leaves.end() || found->second.output->connection().closing())
      return context_.stats.lost_routes.Add(delivers_);
    context_.operation_steps += ShardContext::kLogSteps;
    const ClientSession& client = AsClient(found->second.output->connection());
    const leaf::Role& role = client.leaf()->traffic()->role();
    const TraceSteps::Egress egress = {
        .to = {.id = client.id(), .name = role.peer_name, .is_link = true},
        .account = OtherAccount(role.account)};
    const accounts::LinkPointer& import = found->second.peer->import;
    // Without its headers a probe would be an ordinary message there.
    if (import == nullptr) return VisitPeer(wanted, egress, role.traces && role.takes_headers);
    // The peer's events would be published in the importer's account, where nobody expects them.
    is_taken_ = true;
    std::string buffer;
    part_->steps.AddStreamExport(context_.accounts[role.account].name,
                                 import->ToLocal(message_.subject, buffer));
    if (import->terms().allow_trace) part_->steps.AddEgress(egress);
    if (delivers_) Send(wanted, Untraced(message_));
  }

  void VisitPeer(const TracePart::Route& wanted, TraceSteps::Egress egress, bool peer_traces) {
    is_taken_ = true;
    egress.hop = wanted.hop;
    if (!peer_traces) {
      egress.error = delivers_ ? "Message delivered but remote does not support message tracing so "
                                 "no trace event generated from there"
                               : "Not delivered because remote does not support message tracing";
    }
    part_->steps.AddEgress(egress);
    if (peer_traces || delivers_)
      Send(wanted, WithOwnHeader(message_, proto::kTraceHopHeader, wanted.hop));
  }

  void Send(const TracePart::Route& wanted, const OwnedMessage& message) {
    SharedPayload* shared = nullptr;  // the peer is on this shard, so none is made
    context_.delivery->peers().SendToRoute(wanted.key, wanted.queues, message.view(), source_,
                                           shared);
  }

  std::unique_ptr<TracePart> part_;
  ShardContext& context_;
  const std::function<void(std::unique_ptr<TracePart>)> done_;
  const Message message_;
  Source source_;
  const bool delivers_;
  size_t awaited_ = 1;  // Run() itself, and the streams
  bool is_taken_ = false;
};

}  // namespace

bool PerformPart(std::unique_ptr<TracePart> part, ShardContext& context,
                 std::function<void(std::unique_ptr<TracePart>)> done) {
  return std::make_shared<PartRun>(std::move(part), context, std::move(done))->Run();
}

}  // namespace martlet::session
