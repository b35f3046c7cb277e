// Messages with the header Nats-Trace-Dest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "session/trace/trace_part.h"

namespace martlet::session {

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
    std::string_view queues = {};    // that a route has named
    std::string_view error = {};     // why the message goes no further; empty: it does
    std::string_view unmapped = {};  // the subject as published; empty: no mapping has applied
  };
  /// Whether Trace() would take it. If not, the caller treats it as any other, or drops a probe.
  bool Takes(const proto::TraceRequest& request) const;
  /// Returns whether the message has a receiver. REQUIRES: Takes(), and the publisher may send to
  /// the destination.
  bool Trace(const Message& message, const proto::TraceRequest& request, const Ingress& ingress);
  void OnRecord(const TraceRecord& record);

 private:
  using Parts = std::map<unsigned, std::unique_ptr<TracePart>>;  // by shard
  struct Pending {
    std::shared_ptr<const TracedMessage> traced;
    std::string destination;
    size_t bytes = 0;
    uint64_t hops = 0;
    size_t awaited = 1;  // Trace() itself, and the parts
    TraceSteps steps;
  };

  bool Spread(const Message& message, Source source, std::string_view queues, Pending& pending);
  bool FollowImports(const Message& message, const Source& source, Pending& pending);
  Parts Divide(const subject::MatchResult& match, std::string_view queues,
               const std::shared_ptr<const TracedMessage>& traced, uint64_t& hops);
  bool Perform(std::unique_ptr<TracePart> part);
  void OnDone(const TracePart& part);
  void OnAnswered(uint64_t number);

  ShardContext& context_;
  std::map<uint64_t, Pending> pending_;
  uint64_t traces_ = 0;
  size_t bytes_ = 0;
};

}  // namespace martlet::session
