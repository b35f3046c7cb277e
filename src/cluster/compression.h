// Compression of routes: its modes, and how two servers select one.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace martlet::cluster {

/// The names are those in the configuration and in INFO.
enum class CompressionMode : uint8_t {
  kNotSupported,
  kOff,
  kAccept,
  kS2Uncompressed,
  kS2Fast,
  kS2Better,
  kS2Best,
  kS2Auto,
};

struct CompressionSettings {
  CompressionMode mode = CompressionMode::kAccept;
  /// For s2_auto: the largest round trips for which the levels uncompressed, fast and better are
  /// used. Longer ones use best. 0 skips a level.
  std::vector<std::chrono::nanoseconds> rtt_thresholds;
};

/// The text in INFO: "s2_fast", "off", "not supported".
std::string_view Name(CompressionMode mode);
/// Parses the text of an INFO. An empty text means kNotSupported, and an unknown one returns
/// nothing.
std::optional<CompressionMode> ParseCompression(std::string_view text);
/// Selects the mode of this server's writer from its own mode and the one that the peer announced.
/// Returns kOff or an s2 mode. Source: docs/internals/spec/route-protocol.md section 7,
/// "Selection".
CompressionMode ChooseCompression(CompressionMode own, CompressionMode peer);
/// Returns the text in INFO for a connection whose writer uses `level`.
std::string_view AnnouncedCompression(CompressionMode own, CompressionMode level);
/// Returns the level of s2_auto for a round trip. Source: reference selectS2AutoModeBasedOnRTT.
CompressionMode AutoLevel(const std::vector<std::chrono::nanoseconds>& thresholds,
                          std::chrono::nanoseconds round_trip);

}  // namespace martlet::cluster
