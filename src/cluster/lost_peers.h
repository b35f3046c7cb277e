// Connects again to servers that were lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/url.h"
#include "cluster/alarms.h"
#include "cluster/exported_values.h"
#include "cluster/link.h"
#include "cluster/mesh_core.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// Remembers servers known only by gossip if their connection ended with an error, or if they could
/// not be reached when gossip named them, and connects to them again. Servers that left by
/// themselves are not included. The reference forgets all of them, so two servers that were
/// separated by a network failure stay separated until a third one happens to announce them again.
///
/// Bound:      kMax servers; further ones are not remembered. A server that was connected before is
///             tried every second for a minute, then, like any other from the start, after 1, 2, 4
///             .. 30 s. It is forgotten after a day.
class LostPeers {
 public:
  static constexpr size_t kMax = 256;

  explicit LostPeers(MeshCore& core) : core_(core) {}

  /// `delay_ms` is the time before the first attempt, and `known` means that there was a
  /// connection. Does nothing if the server is already remembered.
  void Add(const std::string& id, const base::Url& url, bool known, uint64_t delay_ms);
  /// Returns whether it was remembered.
  bool Remove(const std::string& id);
  void Clear();
  bool Has(const std::string& id) const { return peers_.contains(id); }
  /// `link` has come up. If its server was remembered, the network may have recovered, so all
  /// others are tried at once. Returns whether it was.
  bool OnUp(const Link& link);

  void OnTimer();
  uint64_t NextTimer() const { return due_.next(); }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const TimeShift& times);

 private:
  struct Entry {
    base::Url url;
    uint64_t delay_ms = 1000;
    int quick_tries = 0;  // remaining
    uint64_t forget_at_ms = 0;
  };

  void SetTimer(const std::string& id, uint64_t delay_ms);

  MeshCore& core_;
  std::map<std::string, Entry> peers_;  // by server id
  Alarms<std::string> due_;             // by server id
};

}  // namespace martlet::cluster
