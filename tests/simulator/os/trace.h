// What a run tells about itself. Nothing here allocates, so tracing does not change the run.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace martlet::simulator {

enum class Detail : uint8_t { kNone, kEvents, kTraffic };

/// Shared with the parent process.
struct Outcome {
  uint64_t hash = 0;  // of all traffic and its times
  uint64_t bytes = 0;
  bool is_skipped = false;  // its deployment or faults do not fit the workload that was asked for
  int64_t requests = 0;
  int64_t excusable_requests = 0;  // that an outage would have allowed to fail
  std::bitset<64> reached;         // see inside/rare_states.h
  std::array<char, 1024> failure = {};
};

void BeginTrace(Detail detail, Outcome& outcome);
void Trace(std::string_view who, std::string_view text);
void TraceTraffic(std::string_view connection, std::string_view bytes);
uint64_t TrafficBytes();
void NoteSkipped();
void NoteReached(size_t state);
void NoteRequests(int64_t all, int64_t excusable);

/// For a run that is about to crash.
void NoteFailure(std::string_view rule, std::string_view details);
/// Ends the run. `rule` is the same for all failures of a kind.
[[noreturn]] void Fail(std::string_view rule, std::string_view details);

}  // namespace martlet::simulator
