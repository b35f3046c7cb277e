#include "jetstream/push_delivery.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "jetstream/headers.h"
#include "jetstream/stream.h"

namespace martlet::jetstream {

void PushDelivery::Start(int64_t now_ns) {
  if (config_.flow_control) flow_ = FlowWindow::Started();
  if (config_.rate_limit_bps > 0) {
    const int64_t own = consumer_.stream().config().max_message_bytes;
    rate_ = RateLimit(config_.rate_limit_bps, own > 0 ? own : context_.settings.max_payload_bytes,
                      now_ns);
  }
  if (config_.replay_policy == ReplayPolicy::kOriginal) {
    replay_end_ = consumer_.stream().log().state().last_sequence;
  }
}

void PushDelivery::StartHeartbeats(int64_t now_ns) {
  if (config_.heartbeat_ns <= 0) return;
  next_heartbeat_ns_ = now_ns + config_.heartbeat_ns;
  context_.ArmAt(heartbeat_timer_, next_heartbeat_ns_);
}

bool PushDelivery::CheckInterest() {
  const std::string& group = config_.deliver_group;
  const bool wanted =
      context_.host.IsWanted(consumer_.stream().account_id(), config_.deliver_subject,
                             group.empty() ? Audience::kPlain : Audience::kGroup, group);
  return std::exchange(bound_, wanted) != wanted;
}

int64_t PushDelivery::Wait(const store::StoredMessage& message, int64_t bytes) {
  const int64_t now = context_.now();
  if (held_until_ns_ > now) return held_until_ns_ - now;
  const auto sequence = static_cast<int64_t>(message.sequence);
  if (paced_ == sequence) return 0;  // it has waited
  int64_t wait = rate_.Take(bytes, now);
  if (message.sequence <= replay_end_ && replay_last_ns_ != 0) {
    const int64_t apart = message.time_ns - replay_last_ns_;
    if (apart > kMillisecondNs) wait = std::max(wait, apart);
  }
  paced_ = sequence;
  held_until_ns_ = now + wait;
  return wait;
}

void PushDelivery::OnSent(const store::StoredMessage& message, int64_t bytes, int64_t now_ns) {
  replay_last_ns_ = message.time_ns;
  next_heartbeat_ns_ = now_ns + config_.heartbeat_ns;
  const bool flow_acks = config_.ack_policy == AckPolicy::kFlowControl &&
                         acks_.pending().size() >= static_cast<size_t>(config_.max_ack_pending);
  if (flow_.Sent(bytes, flow_acks)) AskForFlow();
}

void PushDelivery::AskForFlow() {
  flow_.Ask("$JS.FC." + consumer_.stream().name() + "." + consumer_.name() + "." +
            context_.NewId().substr(0, 4));
  const std::string headers = StatusBlock("100 FlowControl Request");
  context_.outbox.Send({.account = consumer_.stream().account_id(),
                        .subject = config_.deliver_subject,
                        .reply = flow_.request(),
                        .headers = headers});
}

void PushDelivery::OnHeartbeatTimer() {
  const int64_t now = context_.now();
  if (next_heartbeat_ns_ <= now) {
    if (bound_) {
      consumer_.SendHeartbeat(config_.deliver_subject, acks_.delivered(), flow_.request());
      if (config_.ack_policy == AckPolicy::kFlowControl && !acks_.pending().empty() &&
          flow_.request().empty()) {
        AskForFlow();
      }
      context_.host.WantWork();
    }
    next_heartbeat_ns_ = now + config_.heartbeat_ns;
  }
  context_.ArmAt(heartbeat_timer_, next_heartbeat_ns_);
}

}  // namespace martlet::jetstream
