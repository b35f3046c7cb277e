#include "proto/trace_headers.h"

#include <optional>

#include "base/ascii.h"

namespace martlet::proto {
namespace {

constexpr std::string_view kPlainFirstLine = "NATS/1.0\r\n";

bool IsYes(std::string_view value) {
  return value == "1" || base::EqualNoCase(value, "on") || base::EqualNoCase(value, "true");
}

}  // namespace

void ForEachHeader(std::string_view block,
                   absl::FunctionRef<void(std::string_view name, std::string_view value)> visit) {
  if (!block.starts_with(kPlainFirstLine)) return;
  block.remove_prefix(kPlainFirstLine.size());
  for (;;) {
    const size_t colon = block.find(':');
    const size_t end = colon == block.npos ? colon : block.find("\r\n", colon);
    if (end == block.npos) return;
    // What stands in front of the colon is the name, line ends included.
    const std::string_view value = base::Trim(block.substr(colon + 1, end - colon - 1), " \t");
    if (colon > 0 && !value.empty()) visit(block.substr(0, colon), value);
    block.remove_prefix(end + 2);
  }
}

std::string_view FindHeader(std::string_view block, std::string_view name) {
  std::string_view found;
  ForEachHeader(block, [&](std::string_view own, std::string_view value) {
    if (found.empty() && own == name) found = value;
  });
  return found;
}

std::optional<TraceRequest> ReadTraceRequest(std::string_view block) {
  const std::string_view destination = FindHeader(block, kTraceDestHeader);
  if (destination.empty() || destination == kTraceDisabled) return std::nullopt;
  return TraceRequest{destination, IsYes(FindHeader(block, "Nats-Trace-Only"))};
}

bool IsProbe(std::string_view block) {
  const std::optional<TraceRequest> request = ReadTraceRequest(block);
  return request && request->is_probe;
}

std::string WithHeader(std::string_view block, std::string_view name, std::string_view value) {
  size_t end = block.find("\r\n");
  // No reader would find a header in a block that is none.
  if (end == block.npos || !block.starts_with("NATS/1.0")) {
    block = "NATS/1.0\r\n\r\n";
    end = block.find("\r\n");
  }
  std::string changed(block.substr(0, end + 2));
  changed.append(name).append(": ").append(value).append("\r\n");
  for (block.remove_prefix(end + 2); !block.empty();) {
    end = block.find("\r\n");
    const std::string_view line = block.substr(0, end == block.npos ? end : end + 2);
    if (!line.starts_with(name) || !line.substr(name.size()).starts_with(':')) changed += line;
    block.remove_prefix(line.size());
  }
  return changed;
}

}  // namespace martlet::proto
