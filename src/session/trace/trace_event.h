// The JSON that a server sends to the destination of a trace.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "delivery/message.h"
#include "proto/trace_headers.h"

namespace martlet::session {

/// A client, route or link that a traced message comes from or goes to.
struct TracedConnection {
  bool is_route = false;
  uint64_t id = 0;
  std::string_view name;
  bool is_link = false;
  bool is_gateway = false;
};

/// A part of the array `events`.
///
/// Bound:  kMax from one shard and kBytesMax from all, since a peer closes a link for a message
/// above its limit; further ones are omitted. Source: reference msgtrace.go.
class TraceSteps {
 public:
  static constexpr size_t kMax = 1024;
  static constexpr size_t kBytesMax = size_t{512} << 10;

  void AddIngress(const TracedConnection& from, std::string_view account, std::string_view subject,
                  std::string_view error);
  struct Egress {
    TracedConnection to;
    std::string_view hop = {};
    std::string_view account = {};  // empty: that of the ingress
    std::string_view subscription = {};
    std::string_view queue = {};
    std::string_view error = {};
  };
  void AddEgress(const Egress& egress);
  void AddMapping(std::string_view to);
  void AddStreamExport(std::string_view account, std::string_view to);
  void AddServiceImport(std::string_view account, std::string_view from, std::string_view to);
  void AddStream(const proto::StreamTrial& trial);
  void Append(const TraceSteps& more);

  /// Each with a comma in front.
  const std::string& text() const { return text_; }

 private:
  std::string text_;
  size_t count_ = 0;
};

/// `server` is a JSON object. REQUIRES: the steps begin with the ingress.
std::string TraceEvent(std::string_view server, const delivery::Message& message,
                       uint64_t message_bytes, uint64_t hops, const TraceSteps& steps);

}  // namespace martlet::session
