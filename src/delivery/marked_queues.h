// Puts the marks of origin.h in front of a list of queue groups.
#pragma once

#include <string_view>

#include <absl/container/inlined_vector.h>

namespace martlet::delivery {

using MarkedQueues = absl::InlinedVector<char, 128>;

inline std::string_view ViewOf(const MarkedQueues& queues) {
  return {queues.data(), queues.size()};
}

inline MarkedQueues WithMark(std::string_view mark, std::string_view queues) {
  MarkedQueues all(mark.begin(), mark.end());
  if (!mark.empty() && !queues.empty()) all.push_back(' ');
  all.insert(all.end(), queues.begin(), queues.end());
  return all;
}

}  // namespace martlet::delivery
