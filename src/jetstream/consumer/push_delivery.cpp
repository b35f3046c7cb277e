#include "jetstream/consumer/push_delivery.h"

#include <cstddef>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "jetstream/headers.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

void PushDelivery::Start(int64_t now_ns) {
  SetWaiting(false);
  if (config_.flow_control) flow_ = FlowWindow::Started();
  flow_.Restart(link_ != 0);
  if (config_.heartbeat_ns <= 0) return;
  clock_.TakeStepBack(now_ns, context_.timers.now());
  next_heartbeat_ns_ = After(now_ns, config_.heartbeat_ns);
  context_.ArmAt(heartbeat_timer_, next_heartbeat_ns_);
}

bool PushDelivery::CheckInterest() {
  const std::string& group = config_.deliver_group;
  // A client that only watches `>` must not use up the messages.
  const Audience plain = config_.may_feed_stream() ? Audience::kFollower : Audience::kExact;
  // A stored or restored consumer may have a subject that a new one is refused.
  const bool wanted =
      !subject::IsReservedDestination(config_.deliver_subject) &&
      context_.interest.IsWanted(consumer_.stream().account_id(), config_.deliver_subject,
                                 group.empty() ? plain : Audience::kGroup, group);
  const uint64_t link =
      wanted && config_.flow_control
          ? context_.interest.LinkTo(consumer_.stream().account_id(), config_.deliver_subject)
          : 0;
  if (link != link_) {
    SetWaiting(false);
    link_ = link;
    flow_.Restart(link != 0);
  }
  return std::exchange(bound_, wanted) != wanted;
}

// Each member of a cluster may send as much, and shares are set one after the other.
int64_t PushDelivery::SetWaiting(bool waits) {
  constexpr uint64_t kParts = 8;
  if (link_ == 0 || (!waits && !waits_on_link_)) return 0;
  uint64_t& waiting = context_.engine.flows_on_links[link_];
  CHECK(!waits_on_link_ || waiting > 0);
  if (std::exchange(waits_on_link_, waits) != waits) waits ? ++waiting : --waiting;
  if (waiting == 0) {
    context_.engine.flows_on_links.erase(link_);
    return 0;
  }
  return context_.settings.max_pending_bytes /
         static_cast<int64_t>(kParts * context_.engine.directory.shards() * waiting);
}

bool PushDelivery::AnswerFlow(std::string_view subject) {
  if (!flow_.Answer(subject, context_.timers.now())) return false;
  SetWaiting(false);
  return true;
}

void PushDelivery::OnSent(int64_t bytes, int64_t now_ns) {
  SIMULATOR_CHECK(!flow_.stalls());
  if (config_.ack_policy == AckPolicy::kFlowControl && config_.heartbeat_ns > kSecondNs) {
    context_.ArmAt(burst_timer_, now_ns + kSecondNs);
  }
  next_heartbeat_ns_ = After(now_ns, config_.heartbeat_ns);
  const bool flow_acks = config_.ack_policy == AckPolicy::kFlowControl &&
                         acks_.pending().size() >= static_cast<size_t>(config_.max_ack_pending);
  if (flow_.Sent(bytes, flow_acks)) AskForFlow();
}

void PushDelivery::AskForFlow() {
  CHECK(flow_.request().empty());
  flow_.Ask("$JS.FC." + consumer_.scope() + "." + context_.NewId().substr(0, 4),
            context_.timers.now(), SetWaiting(true));
  consumer_.SendHeaders(config_.deliver_subject, StatusBlock("100 FlowControl Request"),
                        flow_.request());
}

void PushDelivery::AskForAcks() {
  if (bound_ && config_.ack_policy == AckPolicy::kFlowControl && !acks_.pending().empty() &&
      flow_.request().empty()) {
    AskForFlow();
  }
}

void PushDelivery::OnHeartbeatTimer() {
  const int64_t now = context_.now();
  next_heartbeat_ns_ -= clock_.TakeStepBack(now, context_.timers.now());
  if (next_heartbeat_ns_ <= now) {
    if (bound_) {
      consumer_.SendHeartbeat(config_.deliver_subject, acks_.delivered(), flow_.request());
      AskForAcks();
    }
    next_heartbeat_ns_ = After(now, config_.heartbeat_ns);
  }
  context_.ArmAt(heartbeat_timer_, next_heartbeat_ns_);
}

}  // namespace martlet::jetstream
