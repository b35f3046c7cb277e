// Another cluster: its addresses, its links, and how the attempts to reach it go.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/url.h"
#include "cluster/exported_values.h"
#include "gateway/events.h"
#include "handover/fields.h"

namespace martlet::gateway {

/// Of one cluster, apart from those in the configuration. They fit into one control line.
inline constexpr size_t kUrlsMax = 128;

/// Nothing unless `address` is a plain host:port.
std::optional<base::Url> UrlOfAddress(const std::string& address);

struct Remote {
  std::string name;
  bool is_configured = false;
  std::vector<base::Url> configured_urls;
  std::vector<std::string> discovered;  // host:port; the oldest first

  LinkId outbound = 0;       // from its dial to its LinkClosed
  std::set<LinkId> inbound;  // registered
  bool is_up = false;        // `outbound` is registered
  uint64_t down_since_ms = 0;
  std::string error;  // the last one; empty: none since it was up

  std::vector<base::Url> round;  // the addresses that are left, the next one last
  base::Url url;                 // of the last attempt
  cluster::DialId dial = 0;
  cluster::Endpoint to;  // of `dial`, after the look-up
  uint64_t rounds = 0;   // that have begun since it was up
  uint64_t round_began_ms = 0;
  bool is_first = true;       // it has never been up
  bool is_dormant = false;    // see the README
  bool ended_early = false;   // the last link
  bool was_rejected = false;  // on the last link
  bool is_untold = false;     // clusters with an inbound link may not have heard of it

  // These outlive a link, so that clients do not turn to another JetStream while it is down.
  bool has_martlet_streams = false;
  bool shares_streams = false;  // they have the scope `supercluster`
  bool is_leaderless = false;
  bool wants_system_api = false;
  uint64_t size_with_streams = 0;  // the most members that it had with JetStream; 0: it has none
  uint64_t own_size_with_streams = 0;  // what it says of this cluster

  /// Adds those of `addresses` that are valid and new; the oldest make room. Returns the number of
  /// invalid ones.
  size_t Discover(const std::vector<std::string>& addresses);
  /// Each address once, the configured ones first.
  std::vector<base::Url> Urls() const;
  /// The same as host:port.
  std::vector<std::string> Addresses() const;
  /// The names for one of which the certificate at `url` must be valid.
  std::vector<std::string> TlsHosts() const;

  /// Without its links, an attempt, and what is in the configuration.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const cluster::TimeShift& times);
};

}  // namespace martlet::gateway
