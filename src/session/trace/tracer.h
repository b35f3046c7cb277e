// Messages with the header Nats-Trace-Dest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "session/trace/trace_part.h"

namespace martlet::session {

/// With it, an older nats-server publishes the events in the account that it names. So a message
/// that has it is not traced.
inline constexpr std::string_view kTraceOriginHeader = "Nats-Trace-Origin-Account";
inline std::string_view TraceOriginOf(const Message& message) {
  return proto::FindHeader(message.payload.substr(0, message.header_bytes), kTraceOriginHeader);
}

/// Delivers a traced message apart from all others, so that those pay nothing for tracing.
///
/// The shard that has read it makes the choices and sends a TracePart to each shard that has a
/// receiver. When all parts are back, it publishes this server's event.
///
/// Thread: its shard's.
/// Bound:  kBytesMax of messages under way. Further ones get no trace.
/// Source: reference msgtrace.go.
class Tracer {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 20;

  explicit Tracer(ShardContext& context) : context_(context) {}

  struct Ingress {
    TracedConnection from;
    std::optional<std::string_view> queues = {};  // that a peer has named; nothing: all groups
    std::string_view error = {};                  // why the message goes no further; empty: it does
    std::string_view unmapped = {};  // the subject as published; empty: no mapping has applied
    bool is_from_hub = false;        // of a link
    uint64_t announced_bytes = 0;    // of a message that was too large to be read
  };
  /// Whether Trace() would take it. If not, the caller treats it as any other, or drops a probe.
  bool Takes(const Message& message, const proto::TraceRequest& request) const;
  /// Returns whether the message has a receiver. REQUIRES: Takes(), and the publisher may send to
  /// the destination.
  bool Trace(const Message& message, const proto::TraceRequest& request, const Ingress& ingress);
  void OnRecord(const TraceRecord& record);

 private:
  struct Pending {
    std::shared_ptr<const TracedMessage> traced;
    std::string destination;
    size_t bytes = 0;
    uint64_t message_bytes = 0;
    uint64_t hops = 0;
    size_t awaited = 1;  // Trace() itself, and the parts
    TraceSteps steps;
  };

  bool Spread(const Message& message, Source source, std::optional<std::string_view> queues,
              Pending& pending);
  bool FollowImports(const Message& message, const Source& source, Pending& pending);
  bool Perform(std::unique_ptr<TracePart> part);
  void OnDone(const TracePart& part);
  void OnAnswered(uint64_t number);

  ShardContext& context_;
  std::map<uint64_t, Pending> pending_;
  uint64_t traces_ = 0;
  size_t bytes_ = 0;
};

}  // namespace martlet::session
