// What the parts of one consumer share.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "jetstream/advisory.h"
#include "jetstream/consumer/ack_state.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/context.h"
#include "json/writer.h"
#include "store/record.h"

namespace martlet::jetstream {

class Consumer;
class Stream;

/// Tells the parts of a consumer whom they work for, and addresses the engine and clients in its
/// name. The parts never call the consumer itself.
///
/// Ownership:  its consumer's.
/// Thread:     that of the engine.
class ConsumerContext {
 public:
  /// Borrows all arguments. `config` changes in place when the consumer is updated.
  ConsumerContext(Consumer& owner, Stream& stream, const std::string& name,
                  const ConsumerConfig& config);
  ConsumerContext(const ConsumerContext&) = delete;
  ConsumerContext& operator=(const ConsumerContext&) = delete;

  Stream& stream() const { return stream_; }
  Context& context() const { return context_; }
  const std::string& name() const { return name_; }
  const ConsumerConfig& config() const { return config_; }

  /// The tokens after `$JS.ACK.` and `$JS.FC.` that name the consumer. Both forms are accepted,
  /// because `js_ack_fc_v2` may change while messages are pending.
  const std::string& scope_v1() const { return scope_v1_; }
  const std::string& scope_v2() const { return scope_v2_; }
  /// The form that is sent.
  const std::string& scope() const {
    return context_.settings.options.ack_fc_v2 ? scope_v2_ : scope_v1_;
  }

  /// Asks the engine for a turn to deliver, unless the consumer already waits for one.
  void WantDelivery() {
    if (context_.ready.Add(ready_)) context_.WantWork();
  }
  /// The same during the deliveries of a turn, after which the engine decides when to go on.
  void ContinueDelivery() { context_.ready.Add(ready_); }
  bool wants_delivery() const { return ready_.linked(); }
  /// Ends the wait of a message for its time, for the disk or for a link.
  Timer& pace_timer() { return pace_timer_; }
  const Timer& pace_timer() const { return pace_timer_; }
  /// See Context::AwaitsLink().
  bool AwaitsLink(std::string_view subject, int64_t bytes) {
    return context_.MayAwaitLink() &&
           context_.AwaitsLink(link_sender_, pace_timer_, account_id(), subject, bytes);
  }

  /// Notes that the consumer is in use, which postpones its removal for inactivity.
  void Touch() { last_active_ns_ = context_.now(); }
  int64_t last_active_ns() const { return last_active_ns_; }

  /// Sends a message without a body to a client that awaits deliveries.
  void SendHeaders(std::string_view subject, std::string_view headers,
                   std::string_view reply = {}) const;
  /// Sends a message that is only a status: "404 No Messages".
  void SendStatus(std::string_view subject, std::string_view status) const;
  /// `stalled` is the reply subject of an unanswered flow control request, or empty.
  void SendHeartbeat(std::string_view subject, const SequencePair& delivered,
                     std::string_view stalled) const;
  /// Publishes an advisory. `write(json)` adds the members after `stream` and `consumer`.
  template <class Write>
  void Tell(std::string_view event, std::string_view type, Write&& write) const;

  /// For a delivery, which may need no body.
  bool Read(uint64_t sequence, store::StoredMessage& message) const;

 private:
  // For Tell(): stream.h includes this header, so Stream is incomplete here.
  AccountId account_id() const;
  const std::string& stream_name() const;

  WorkList<Consumer>::Entry ready_;
  Stream& stream_;
  Context& context_;
  const std::string& name_;
  const ConsumerConfig& config_;
  const std::string scope_v1_;
  const std::string scope_v2_;
  int64_t last_active_ns_ = 0;
  Timer pace_timer_ = Timer::Bind<&ConsumerContext::WantDelivery>(this);
  std::shared_ptr<LinkSender> link_sender_;  // null until a link was full
};

template <class Write>
void ConsumerContext::Tell(std::string_view event, std::string_view type, Write&& write) const {
  Advise(context_, account_id(),
         "ADVISORY.CONSUMER." + std::string(event) + "." + stream_name() + "." + name_,
         "advisory.v1." + std::string(type), [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream_name()));
           json.Member("consumer", std::string_view(name_));
           write(json);
         });
}

/// The tokens before the name of the stream in the second form of subjects for acks and flow
/// control.
std::string AccountScope(const std::string& domain, const std::string& account);

}  // namespace martlet::jetstream
