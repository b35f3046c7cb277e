#include "session/system/latency_sampling.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include "json/writer.h"
#include "proto/trace_headers.h"

namespace martlet::session {
namespace {

bool HeaderIs(std::string_view name, std::string_view wanted) {
  const bool is_prefix = wanted.ends_with('-');
  if (is_prefix) name = name.substr(0, wanted.size());
  return absl::EqualsIgnoreCase({name.data(), name.size()}, {wanted.data(), wanted.size()});
}

std::string_view FirstValue(std::string_view block, std::string_view wanted) {
  std::string_view found;
  proto::ForEachHeader(block, [&](std::string_view name, std::string_view value) {
    if (found.empty() && HeaderIs(name, wanted)) found = value;
  });
  return found;
}

// Four fields, of which the last has hexadecimal flags.
bool HasSampledFlag(std::string_view value, char separator) {
  if (std::ranges::count(value, separator) != 3) return false;
  const std::string_view digits = value.substr(value.rfind(separator) + 1);
  unsigned flags = 0;
  const auto [end, error] =
      std::from_chars(digits.data(), digits.data() + digits.size(), flags, 16);
  return digits.size() <= 2 && error == std::errc() && end == digits.data() + digits.size() &&
         (flags & 1U) != 0;
}

// Go's http.Header finds a name only in this spelling.
std::string CanonicalHeaderName(std::string_view name) {
  std::string canonical;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    const bool begins_word = canonical.empty() || canonical.back() == '-';
    canonical += begins_word ? absl::ascii_toupper(byte) : absl::ascii_tolower(byte);
  }
  return canonical;
}

std::string CopyHeaders(std::string_view block, std::initializer_list<std::string_view> names) {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  proto::ForEachHeader(block, [&](std::string_view name, std::string_view value) {
    if (std::ranges::none_of(names, [&](std::string_view one) { return HeaderIs(name, one); }))
      return;
    json.Key(CanonicalHeaderName(name));
    json.BeginArray();
    json.Value(value);
    json.EndArray();
  });
  json.EndObject();
  return text;
}

}  // namespace

bool HasSampledTraceParent(std::string_view block) {
  return HasSampledFlag(FirstValue(block, "traceparent"), '-');
}

std::string SampledHeaders(std::string_view block) {
  if (const std::string_view id = FirstValue(block, "Uber-Trace-Id"); !id.empty()) {
    return HasSampledFlag(id, ':') ? CopyHeaders(block, {"Uber-Trace-Id", "Uberctx-"}) : "";
  }
  const std::string_view sampled = FirstValue(block, "X-B3-Sampled");
  if (sampled == "0") return {};
  if (sampled == "1" || !FirstValue(block, "X-B3-TraceId").empty()) {
    return CopyHeaders(block, {"X-B3-Sampled", "X-B3-TraceId", "X-B3-ParentSpanId", "X-B3-SpanId"});
  }
  if (std::string_view state = FirstValue(block, "B3"); !state.empty()) {
    // Either the decision alone, or trace, span, decision and parent.
    if (std::ranges::count(state, '-') >= 2)
      state.remove_prefix(state.find('-', state.find('-') + 1) + 1);
    return state == "0" || state.starts_with("0-") ? "" : CopyHeaders(block, {"B3"});
  }
  return HasSampledTraceParent(block) ? CopyHeaders(block, {"Traceparent", "Tracestate"}) : "";
}

}  // namespace martlet::session
