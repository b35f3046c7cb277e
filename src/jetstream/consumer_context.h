// What the parts of one consumer share.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "jetstream/ack_state.h"
#include "jetstream/advisory.h"
#include "jetstream/consumer_config.h"
#include "jetstream/context.h"
#include "json/writer.h"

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

  /// Asks the engine for a turn to deliver, unless the consumer already waits for one.
  void WantDelivery() {
    if (std::exchange(is_ready_, true)) return;
    context_.ready.push_back(&owner_);
    context_.host.WantWork();
  }
  bool is_ready() const { return is_ready_; }
  void set_ready(bool ready) { is_ready_ = ready; }

  /// Notes that the consumer is in use, which postpones its removal for inactivity.
  void Touch() { last_active_ns_ = context_.now(); }
  int64_t last_active_ns() const { return last_active_ns_; }

  /// Sends a message that is only a status: "404 No Messages".
  void SendStatus(std::string_view subject, std::string_view status) const;
  /// `stalled` is the reply subject of an unanswered flow control request, or empty.
  void SendHeartbeat(std::string_view subject, const SequencePair& delivered,
                     std::string_view stalled) const;
  /// Publishes an advisory. `write(json)` adds the members after `stream` and `consumer`.
  template <class Write>
  void Tell(std::string_view event, std::string_view type, Write&& write) const;

 private:
  // For Tell(): stream.h includes this header, so Stream is incomplete here.
  AccountId account_id() const;
  const std::string& stream_name() const;

  Consumer& owner_;
  Stream& stream_;
  Context& context_;
  const std::string& name_;
  const ConsumerConfig& config_;
  bool is_ready_ = false;
  int64_t last_active_ns_ = 0;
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

}  // namespace martlet::jetstream
