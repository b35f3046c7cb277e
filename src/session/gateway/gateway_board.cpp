#include "session/gateway/gateway_board.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "session/gateway/gateway_announcer.h"
#include "session/interest/local_interest.h"
#include "session/shard_context.h"
#include "subject/ack_mark.h"
#include "subject/cluster_scope.h"
#include "subject/group_name.h"
#include "subject/move_mark.h"

namespace martlet::session {

GatewayBoard::GatewayBoard(ShardContext& context, std::atomic<uint64_t>& listeners)
    : context_(context), listeners_(listeners) {
  const std::string cluster = subject::DomainOfCluster(context.options->gateway.name);
  domain_filters_ = {subject::QualifiedFilter("$JS.API.>", cluster),
                     subject::QualifiedFilter(subject::kShortAckFilter, cluster)};
  const std::string& domain = context.options->jetstream.domain;
  if (domain.empty() || domain == cluster) return;
  // The rest of a configured domain is ordinary interest.
  for (const char* const store : {"$KV.>", "$OBJ.>"})
    domain_filters_.push_back(subject::QualifiedFilter(store, domain));
}

bool GatewayBoard::IsOwnDomain(std::string_view filter) const {
  return std::ranges::find(domain_filters_, filter) != domain_filters_.end();
}

void GatewayBoard::Join(GatewayAnnouncer& link) {
  if (interest_ == nullptr) walk_.Begin(listeners_, context_.shard);
  Inherit(link);
  telling_ = true;
}

void GatewayBoard::Inherit(GatewayAnnouncer& link) {
  if (interest_ == nullptr) interest_ = std::make_unique<ClusterInterest>();
  interest_->Add(link);
}

void GatewayBoard::Leave(GatewayAnnouncer& link) {
  interest_->Remove(link);
  if (!interest_->listeners().empty()) return;
  walk_.Stop();
  dissolving_.push_back(std::move(interest_));
  telling_ = has_inherited_ = false;
  blocked_timer_.Disarm();
}

void GatewayBoard::OnLocal(const subject::Filter& filter, uint32_t weight) {
  Set(0, {filter.account(), filter.text(), subject::ExactGroup(filter.queue())}, weight != 0);
}

void GatewayBoard::OnPeerInterest(const PeerInterest& interest) {
  const leaf::Holder holder = interest.share.holder;
  if (holder == leaf::Holder::kUplink || holder == leaf::Holder::kGateway) return;
  // Other clusters would take it for the mark of a stream here.
  if (holder != leaf::Holder::kRoute && interest.queue.starts_with(subject::kMoveGroup)) return;
  Set(interest.share.id, {interest.account, interest.subject, interest.queue},
      interest.weight != 0);
}

void GatewayBoard::Set(uint64_t holder, const ClusterInterest::Wanted& wanted, bool on) {
  // The server at which a message enters the cluster looks for a transfer itself.
  if (interest_ == nullptr || wanted.queue == kPrivateGroup ||
      wanted.queue.starts_with(subject::kTransferGroup))
    return;
  interest_->Set(holder, wanted, on);
  // An account with JetStream always has one of these two. The wide filters are there before any
  // consumer is, so that its first pull and its first ack cannot overtake its interest.
  if (wanted.subject != "$JS.API.>" && wanted.subject != "$JS.API.*") return;
  const uint64_t of_filter =
      base::HashBytes(wanted.subject, base::HashBytes(wanted.queue, holder)) >> 1U;
  for (const std::string& filter : domain_filters_)
    interest_->Set(of_filter, {wanted.account, filter, {}}, on);
}

void GatewayBoard::Continue() {
  if (!dissolving_.empty() && dissolving_.back()->Dissolve(kPieceFilters)) dissolving_.pop_back();
  ContinueWalk();
  if (telling_ && !walk_.is_active()) ContinueTelling();
}

void GatewayBoard::ContinueWalk() {
  const bool has_ended = walk_.Continue(context_.index, [&](const subject::Filter& filter) {
    filter.remote() ? OnPeerInterest(PeerInterest::Of(filter))
                    : OnLocal(filter, AnnouncedWeight(filter));
  });
  if (has_ended && std::exchange(has_inherited_, false)) interest_->DropInherited();
}

// A slow link gets the rest when it has read some, so that it is not closed for its first output.
void GatewayBoard::ContinueTelling() {
  constexpr uint64_t kBlockedMs = 5;
  telling_ = false;
  for (ClusterInterest::Listener* const link : interest_->listeners()) {
    if (link->knows_all()) continue;
    if (static_cast<GatewayAnnouncer*>(link)->has_room()) {
      interest_->Continue(*link, kPieceFilters / 4);
      telling_ = true;
    } else if (!blocked_timer_.armed()) {
      context_.timers.Arm(blocked_timer_, kBlockedMs);
    }
  }
}

void GatewayBoard::Export(handover::Writer& out) const {
  interest_ != nullptr ? interest_->Export(out) : ClusterInterest().Export(out);
}

void GatewayBoard::Import(handover::Reader& in) {
  interest_ = std::make_unique<ClusterInterest>();
  interest_->Import(in, context_.accounts);
}

void GatewayBoard::FinishImport() {
  if (interest_ == nullptr) return;
  if (interest_->listeners().empty()) return dissolving_.push_back(std::move(interest_));
  has_inherited_ = telling_ = true;
  walk_.Begin(listeners_, context_.shard);
}

}  // namespace martlet::session
