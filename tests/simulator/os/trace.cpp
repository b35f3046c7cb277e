#include "os/trace.h"

#include <cstdio>
#include <unistd.h>

#include "base/hash.h"
#include "os/scheduler.h"

namespace martlet::simulator {
namespace {

Detail trace_detail = Detail::kNone;
Outcome* trace_outcome = nullptr;

double NowSeconds() { return static_cast<double>(Now()) / kSecond; }

void Print(std::string_view who, std::string_view text) {
  std::fprintf(stdout, "%10.6f %-4.*s ", NowSeconds(), static_cast<int>(who.size()), who.data());
  constexpr size_t kRepeatsMax = 16;  // of padding
  size_t repeats = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    repeats = at > 0 && c == text[at - 1] ? repeats + 1 : 0;
    if (c != '\r' && repeats < kRepeatsMax)
      std::fputc(c == '\n' ? '|' : c >= ' ' && c <= '~' ? c : '.', stdout);
  }
  std::fputc('\n', stdout);
}

}  // namespace

void BeginTrace(Detail detail, Outcome& outcome) {
  trace_detail = detail;
  trace_outcome = &outcome;
}

void Trace(std::string_view who, std::string_view text) {
  if (trace_detail >= Detail::kEvents) Print(who, text);
}

void TraceTraffic(std::string_view connection, std::string_view bytes) {
  trace_outcome->hash = base::HashBytes(bytes, trace_outcome->hash + static_cast<uint64_t>(Now()));
  trace_outcome->bytes += bytes.size();
  if (trace_detail >= Detail::kTraffic) Print(connection, bytes);
}

uint64_t TrafficBytes() { return trace_outcome->bytes; }

void NoteSkipped() { trace_outcome->is_skipped = true; }

void NoteReached(size_t state) { trace_outcome->reached.set(state); }

void NoteRequests(int64_t all, int64_t excusable) {
  trace_outcome->requests = all;
  trace_outcome->excusable_requests = excusable;
}

void NoteFailure(std::string_view rule, std::string_view details) {
  std::snprintf(trace_outcome->failure.data(), trace_outcome->failure.size(), "%.*s: at %.6f, %.*s",
                static_cast<int>(rule.size()), rule.data(), NowSeconds(),
                static_cast<int>(details.size()), details.data());
  std::fflush(stdout);
}

void Fail(std::string_view rule, std::string_view details) {
  NoteFailure(rule, details);
  ::_exit(1);
}

}  // namespace martlet::simulator
