#include "session/gateway/gateway_interest.h"

#include <utility>

#include "base/go_text.h"
#include "session/departures.h"
#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_session.h"
#include "subject/ack_mark.h"
#include "subject/cluster_scope.h"
#include "subject/subject.h"

namespace martlet::session {

GatewayInterest::GatewayInterest(GatewaySession& link)
    : link_(link),
      peer_(std::make_shared<delivery::GatewayPeer>()),
      domain_(subject::DomainOfCluster(link.role().cluster)) {
  peer_->takes_passed_on = link.role().takes_passed_on;
  ShardContext& context = link.context();
  peer_->name = link.role().cluster;
  peer_->domain = domain_;
  peer_->ack_mark = &context.gateway->shared.ack_marks.Add(domain_);
  const subject::RouteKey key = context.NextRouteKey();
  wanted_ = Open(key, false);
  qualified_ = Open(key, true);
  context.gateways.emplace(key, &link);
  context.gateway->shared.directory.Set(
      {.hash = ReplyRouter::HashOf(link.role().cluster), .key = key, .gateway = peer_});
}

GatewayInterest::~GatewayInterest() {
  ShardContext& context = link_.context();
  context.gateway->shared.directory.Remove(wanted_->key());
  context.gateways.erase(wanted_->key());
  const uint64_t steps_max = context.Steps() + ShardContext::kShareSteps;
  context.departures->Add(std::move(wanted_), steps_max);
  context.departures->Add(std::move(qualified_), steps_max);
}

std::unique_ptr<RemoteInterest> GatewayInterest::Open(subject::RouteKey key, bool is_qualified) {
  LeafPeerPointer holder(new LeafPeer());
  holder->holder = leaf::Holder::kGateway;
  holder->origin = link_.role().cluster;
  holder->origin_id = is_qualified ? 1 : 0;  // so that the two are different shares
  holder->gateway = peer_;
  return std::make_unique<RemoteInterest>(link_.context(), key, std::move(holder));
}

void GatewayInterest::OnOperation(const proto::RouteOp& op, subject::AccountId account) {
  const bool adds = op.kind == proto::RouteOpKind::kRoutedSub;
  if (adds && !subject::IsValidFilter(op.subject)) {
    return link_.Log(base::LogLevel::kError,
                     "Could not insert subscription: invalid subject " + base::GoQuote(op.subject));
  }
  const auto change = [&](RemoteInterest& interest, std::string_view filter) {
    adds ? interest.Add(account, filter, op.queues, 1)
         : interest.Remove(account, filter, op.queues);
  };
  change(*wanted_, op.subject);
  if (op.subject.starts_with(subject::AckSubject::kRoot) &&
      op.subject == subject::QualifiedFilter(subject::kShortAckFilter, domain_))
    change(*qualified_, subject::kShortAckFilter);
  if (!subject::IsClusterScoped(op.subject)) return;
  const ShardContext& context = link_.context();
  const bool is_system = context.accounts[account].name == context.options->system_account;
  const bool is_system_api = is_system && op.subject == "$JS.API.>" && op.queues.empty();
  if (is_system_api) wants_system_api_ = adds;
  const std::string qualified =
      subject::QualifiedFilter(op.subject, is_system_api ? subject::kReferenceDomain : domain_);
  if (!qualified.empty()) change(*qualified_, qualified);
}

void GatewayInterest::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(wants_system_api_);
  wanted_->Export(out);
  qualified_->Export(out);
}

void GatewayInterest::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  wants_system_api_ = fields.Flag();
  wanted_->Import(fields);
  qualified_->Import(fields);
}

}  // namespace martlet::session
