#include "leaf/import_depths.h"

#include <algorithm>
#include <charconv>
#include <numeric>

#include "proto/route_parser.h"

namespace martlet::leaf {

ImportDepths ImportDepths::At(size_t depth, uint32_t weight) {
  ImportDepths depths;
  depths.weights[depth] = weight;
  return depths;
}

uint32_t ImportDepths::Total() const {
  const uint64_t total = std::accumulate(weights.begin(), weights.end(), uint64_t{0});
  return static_cast<uint32_t>(std::min<uint64_t>(total, UINT32_MAX));
}

bool ImportDepths::IsImported() const { return Total() != weights[0]; }

ImportDepths ImportDepths::Deeper() const {
  ImportDepths deeper;
  std::copy(weights.begin(), weights.end() - 1, deeper.weights.begin() + 1);
  return deeper;
}

ImportDepths ImportDepths::Nearest() const {
  for (size_t depth = 0; depth <= kDepthMax; ++depth) {
    if (weights[depth] != 0) return At(depth, 1);
  }
  return {};
}

void ImportDepths::Replace(const ImportDepths& before, const ImportDepths& now) {
  for (size_t depth = 0; depth <= kDepthMax; ++depth) {
    const int64_t sum = int64_t{weights[depth]} - before.weights[depth] + now.weights[depth];
    weights[depth] = static_cast<uint32_t>(std::clamp<int64_t>(sum, 0, UINT32_MAX));
  }
}

std::optional<DepthsLine> DepthsLine::Parse(std::string_view argument) {
  if (!argument.starts_with('#') || argument.find('\r') != argument.npos) return std::nullopt;
  std::string_view numbers = proto::TakeQueue(argument);
  DepthsLine line;
  for (uint32_t& weight : line.depths.weights) {
    const char* const end = numbers.data() + numbers.size();
    const auto read = std::from_chars(numbers.data() + 1, end, weight);
    if (read.ec != std::errc()) return std::nullopt;
    numbers = {read.ptr, end};
    if (!numbers.starts_with(',')) break;
  }
  line.subject = proto::TakeQueue(argument);
  line.queue = proto::TakeQueue(argument);
  if (!numbers.empty() || line.subject.empty() || !proto::TakeQueue(argument).empty() ||
      line.depths.Total() == 0)
    return std::nullopt;
  return line;
}

std::string DepthsLine::Text() const {
  std::string text = "+OK #" + std::to_string(depths.weights[0]);
  for (size_t depth = 1; depth <= ImportDepths::kDepthMax; ++depth)
    text.append(",").append(std::to_string(depths.weights[depth]));
  while (text.ends_with(",0")) text.resize(text.size() - 2);
  text.append(" ").append(subject);
  if (!queue.empty()) text.append(" ").append(queue);
  return text.append("\r\n");
}

}  // namespace martlet::leaf
