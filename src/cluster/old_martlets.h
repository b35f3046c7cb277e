// The hosts from which Martlets without leaf nodes have connected lately.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "cluster/alarms.h"

namespace martlet::cluster {

/// Such a server takes a first INFO with `leafnode_urls` for that of a leaf port, and closes the
/// route. That INFO is sent before the peer is known, so its next attempts get one without them.
///
/// Bound:      kHostsMax; the oldest is forgotten.
class OldMartlets {
 public:
  /// For a CONNECT without `lnoc`, which every nats-server has.
  void Add(const std::string& ip, uint64_t now_ms) {
    if (hosts_.size() >= kHostsMax) hosts_.TakeDue(UINT64_MAX);
    hosts_.Set(ip, now_ms + kRememberedMs);
  }
  bool Contains(const std::string& ip, uint64_t now_ms) {
    while (hosts_.TakeDue(now_ms)) {
    }
    return hosts_.IsSet(ip);
  }

 private:
  static constexpr size_t kHostsMax = 1024;
  static constexpr uint64_t kRememberedMs = 120'000;  // four times the longest delay of a dialer

  Alarms<std::string> hosts_;
};

}  // namespace martlet::cluster
