// Which streams /diagz is to list, and what its list lacks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace martlet::metrics {

/// An empty text selects all. A name requires those before it.
struct Selection {
  std::string account = {};
  std::string stream = {};
  std::string consumer = {};
  std::string search = {};  // see Search

  bool empty() const { return account.empty() && search.empty(); }
};

struct Unlisted {
  // Selected, but beyond the limit.
  uint64_t streams = 0;
  uint64_t consumers = 0;
  /// Those that have not answered, or whose release cannot select: they may have more.
  std::vector<std::string> servers = {};
};

}  // namespace martlet::metrics
