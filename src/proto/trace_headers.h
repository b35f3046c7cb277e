// The headers that the server itself reads or adds, for traces and audits. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

namespace martlet::proto {

/// A fast check whether a header block can request a trace. The answer is nearly always no. It
/// looks at sixteen bytes at a time and takes a few nanoseconds for each message with headers.
inline bool MayAskForTrace(std::string_view block) {
  constexpr std::string_view kLeast = "NATS/1.0\r\nNats-Trace-Dest:t\r\n";
  constexpr size_t kBetween = std::string_view("Trace-").size();  // from the T to the D of Dest
  if (block.size() < kLeast.size()) return false;
  using Bytes __attribute__((vector_size(16))) = unsigned char;
  const auto load = [&block](size_t at) {
    Bytes bytes;
    std::memcpy(&bytes, block.data() + at, sizeof bytes);
    return bytes;
  };
  const size_t last = block.size() - kBetween - sizeof(Bytes);
  Bytes found = (load(last) == 'T') & (load(last + kBetween) == 'D');
  for (size_t at = 0; at < last; at += sizeof(Bytes)) {
    found |= (load(at) == 'T') & (load(at + kBetween) == 'D');
  }
  uint64_t halves[2];
  std::memcpy(halves, &found, sizeof halves);
  return (halves[0] | halves[1]) != 0;
}

inline constexpr std::string_view kTraceDestHeader = "Nats-Trace-Dest";
inline constexpr std::string_view kTraceHopHeader = "Nats-Trace-Hop";
inline constexpr std::string_view kTraceDisabled = "trace disabled";  // a destination
/// Names the client in a request to JetStream's API.
inline constexpr std::string_view kClientHeader = "Martlet-Client";
/// Names the language of its library where the answer depends on that. A hub passes it on, although
/// it replaces the header above.
inline constexpr std::string_view kLanguageHeader = "Martlet-Lang";

/// The views point into the header block.
struct TraceRequest {
  std::string_view destination;
  bool is_probe = false;  // the message is not to be delivered
};
/// Nothing: the block requests no trace. Header names are compared with case, as in the reference.
/// Source: reference genHeaderMapIfTraceHeadersPresent, initMsgTrace.
std::optional<TraceRequest> ReadTraceRequest(std::string_view block);
/// Whether the message requests a trace of its path, and no delivery.
bool IsProbe(std::string_view block);

/// Visits the headers that have a value, without the blanks around it.
void ForEachHeader(std::string_view block,
                   absl::FunctionRef<void(std::string_view name, std::string_view value)> visit);
/// The first value; empty: there is none.
std::string_view FindHeader(std::string_view block, std::string_view name);
/// With this header in front, and no other of its name. `block` may be empty.
/// REQUIRES: `value` has no line end.
std::string WithHeader(std::string_view block, std::string_view name, std::string_view value);

/// What a stream would do with a traced message.
struct StreamTrial {
  std::string stream;
  std::string subject = {};  // as stored
  bool no_interest = false;
  std::string error = {};
};

}  // namespace martlet::proto
