// Delivery to a subject: the push side of a consumer.
#pragma once

#include <cstdint>
#include <string_view>

#include "jetstream/consumer/ack_state.h"
#include "jetstream/consumer/clock_watch.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/consumer/consumer_context.h"
#include "jetstream/consumer/push_state.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// Decides when a message may go to the deliver subject: by its subscribers and flow control.
/// Sends heartbeats and flow control requests. In a pull consumer it
/// is never started.
///
/// Ownership:  its consumer's.
/// Thread:     that of the engine.
/// Source:     docs/internals/spec/jetstream-consumers.md section 3.
class PushDelivery {
 public:
  PushDelivery(ConsumerContext& consumer, const AckState& acks)
      : consumer_(consumer),
        context_(consumer.context()),
        config_(consumer.config()),
        acks_(acks) {}
  ~PushDelivery() { SetWaiting(false); }
  PushDelivery(const PushDelivery&) = delete;
  PushDelivery& operator=(const PushDelivery&) = delete;

  /// Sets up flow control and heartbeats, as configured.
  void Start(int64_t now_ns);

  /// Whether the deliver subject had a subscriber at the last check.
  bool bound() const { return bound_; }
  /// Looks for a subscriber. Returns whether bound() has changed.
  bool CheckInterest();
  /// Forgets the subscriber, because the deliver subject has changed.
  void Unbind() { bound_ = false; }

  /// Whether delivery waits for the answer to a flow control request.
  bool stalls() const { return flow_.stalls(); }
  /// Takes an answer that arrived on this subject. Returns false unless it is the awaited one.
  bool AnswerFlow(std::string_view subject);

  /// Counts a message that was sent, and asks for flow control if that is due.
  void OnSent(int64_t bytes, int64_t now_ns);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  /// Keeps its place in EngineContext::flows_on_links. Returns its share of the link in bytes.
  int64_t SetWaiting(bool waits);
  void AskForFlow();
  void AskForAcks();
  void OnHeartbeatTimer();

  ConsumerContext& consumer_;
  Context& context_;
  const ConsumerConfig& config_;
  const AckState& acks_;
  bool bound_ = false;
  bool waits_on_link_ = false;
  uint64_t link_ = 0;  // see Interest::LinkTo(); 0 without flow control
  FlowWindow flow_;
  int64_t next_heartbeat_ns_ = 0;
  ClockWatch clock_;
  Timer heartbeat_timer_ = Timer::Bind<&PushDelivery::OnHeartbeatTimer>(this);
  // With the flow control ack policy, the end of a burst does not wait for a distant heartbeat.
  Timer burst_timer_ = Timer::Bind<&PushDelivery::AskForAcks>(this);
};

}  // namespace martlet::jetstream
