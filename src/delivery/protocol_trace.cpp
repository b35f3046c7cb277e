#include "delivery/protocol_trace.h"

#include <algorithm>

#include "base/go_text.h"

namespace martlet::delivery {

std::string TraceIn(std::string_view verb, std::string_view argument) {
  std::string text = "<<- [" + std::string(verb);
  if (!argument.empty()) text.append(" ").append(argument);
  return text + "]";
}

std::string TraceOut(std::string_view line) { return "->> [" + std::string(line) + "]"; }

std::string TracePayload(Way way, std::string_view payload, size_t header_bytes,
                         const Options& options) {
  if (options.trace_headers) {  // the block alone, without the empty line at its end
    constexpr size_t kEmptyLine = 4;
    payload = payload.substr(0, header_bytes > kEmptyLine ? header_bytes - kEmptyLine : 0);
  }
  if (payload.empty()) return {};
  std::string text = way == Way::kIn ? "<<- " : "->> ";
  text += "MSG_PAYLOAD: [";
  const auto shown = static_cast<size_t>(std::max(options.max_traced_msg_len, 0));
  if (shown > 0 && payload.size() > shown) {
    text += base::GoQuote(payload.substr(0, shown));
    text.insert(text.size() - 1, "...");
  } else {
    text += base::GoQuote(payload);
  }
  return text + "]";
}

}  // namespace martlet::delivery
