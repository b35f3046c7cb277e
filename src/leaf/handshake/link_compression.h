// Whether a link uses S2, and at which level. Pure.
#pragma once

#include <chrono>
#include <string_view>
#include <vector>

#include "cluster/compression.h"
#include "handover/fields.h"

namespace martlet::leaf {

/// The choice of one side. Both directions use S2 or neither does; each writer picks its own level.
///
/// Source: docs/internals/spec/leafnodes.md section 1.
class LinkCompression {
 public:
  using Mode = cluster::CompressionMode;
  using Duration = std::chrono::nanoseconds;

  /// Takes this side's settings, at first and after a reload. Returns false if they turn S2 on or
  /// off for a link that has settled the matter, which takes a new link.
  bool Configure(std::string_view mode, const std::vector<Duration>& rtt_thresholds);
  /// The WebSocket below compresses already.
  void Forbid() { is_forbidden_ = true; }
  /// Whether the settings allow S2.
  bool is_offered() const { return own_ != Mode::kOff && own_ != Mode::kNotSupported; }
  /// For the first INFO of the side that has accepted.
  std::string_view Offer() const;

  /// The peer has named its mode in an INFO. Returns false if that is unknown.
  bool Settle(std::string_view peer_mode, Duration round_trip);
  /// The peer has sent its CONNECT without an INFO, and so does without S2.
  void Decline(std::string_view peer_mode);
  void OnRoundTrip(Duration round_trip) { round_trip_ = round_trip; }

  bool is_settled() const { return is_settled_; }
  bool is_on() const { return is_on_; }
  /// Of this side's writer: an S2 level, off, or not supported by the peer.
  Mode mode() const;
  /// For the INFO that starts S2.
  std::string_view Announcement() const { return cluster::AnnouncedCompression(own_, mode()); }

  /// What the handshake has settled. This side's settings come from Configure().
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  bool Agrees() const;

  Mode own_ = Mode::kOff;
  Mode peer_ = Mode::kNotSupported;
  bool is_forbidden_ = false;
  bool is_settled_ = false;
  bool is_on_ = false;
  Duration round_trip_{0};
  std::vector<Duration> rtt_thresholds_;  // empty: the defaults
};

}  // namespace martlet::leaf
