#include "cluster/route_compression.h"

#include <optional>
#include <string>
#include <utility>

#include "base/go_text.h"
#include "cluster/own_info.h"

namespace martlet::cluster {
namespace {

using proto::CloseReason;

}  // namespace

RouteCompression::Outcome RouteCompression::Negotiate(Link& link, const proto::RouteInfo& info) {
  const CompressionMode own = core_.settings().compression.mode;
  const std::optional<CompressionMode> theirs = ParseCompression(info.compression);
  if (!WantsCompression(core_.settings())) {
    const bool never =
        own == CompressionMode::kNotSupported || theirs == CompressionMode::kNotSupported;
    link.compression = never ? CompressionMode::kNotSupported : CompressionMode::kOff;
    return Outcome::kPlain;
  }
  if (!theirs) {
    closer_.Refuse(link, "unsupported route compression mode " + base::GoQuote(info.compression),
                   CloseReason::kProtocolViolation);
    return Outcome::kRefused;
  }
  const CompressionMode chosen = ChooseCompression(own, *theirs);
  if (chosen == CompressionMode::kOff) {
    link.compression = *theirs == CompressionMode::kNotSupported ? CompressionMode::kNotSupported
                                                                 : CompressionMode::kOff;
    return Outcome::kPlain;
  }
  Begin(link, chosen);
  return Outcome::kAnotherInfoComes;
}

/// The dialling side tells its choice in plain text, the other one behind the switch already.
void RouteCompression::Begin(Link& link, CompressionMode chosen) {
  link.compresses = true;
  link.follows_round_trip = chosen == CompressionMode::kS2Auto;
  // Before there is a round trip, the age of the connection stands for it.
  link.compression = link.follows_round_trip
                         ? LevelAt(std::chrono::milliseconds(core_.now_ms() - link.began_ms))
                         : chosen;
  const Settings& settings = core_.settings();
  const std::string info = OwnInfo(
      settings, {.account = link.account,
                 .compression = AnnouncedCompression(settings.compression.mode, link.compression),
                 .hides_leaf_port = link.hides_leaf_port});
  if (link.dialled) core_.SendTo(link, info);
  if (link.follows_round_trip) core_.Do(CompressOutput{.link = link.id, .mode = chosen});
  core_.Do(CompressOutput{.link = link.id, .mode = link.compression});
  if (!link.dialled) core_.SendTo(link, info);
  core_.Do(DecompressInput{.link = link.id});
}

CompressionMode RouteCompression::LevelAt(std::chrono::nanoseconds round_trip) const {
  using std::chrono::milliseconds;
  const auto& thresholds = core_.settings().compression.rtt_thresholds;
  if (!thresholds.empty()) return AutoLevel(thresholds, round_trip);
  return AutoLevel({milliseconds(10), milliseconds(50), milliseconds(100)}, round_trip);
}

void RouteCompression::OnRoundTrip(Link& link, std::chrono::nanoseconds time) {
  if (!link.follows_round_trip) return;
  const CompressionMode level = LevelAt(time);
  if (level == link.compression) return;
  link.compression = level;
  core_.Do(CompressOutput{.link = link.id, .mode = level});
}

void RouteCompression::Reload() {
  const CompressionMode mode = core_.settings().compression.mode;
  for (auto& [id, link] : core_.links().all()) {
    if (link.closing()) continue;
    if (link.up() && link.info.martlet_checks != 0) {
      TellMode(link, false, true);
      continue;
    }
    const CompressionMode had = link.compression;
    if (link.up() && (had == CompressionMode::kNotSupported || had == mode)) continue;
    if (!link.up() || !link.compresses || !WantsCompression(core_.settings()) ||
        mode == CompressionMode::kAccept) {
      link.redial_now = true;
      closer_.Close(link, CloseReason::kClientClosed);
      continue;
    }
    SetLevel(link, mode);
  }
}

void RouteCompression::TellMode(const Link& link, bool compresses, bool asks) {
  std::string line;
  proto::WriteCompressionChange(Name(core_.settings().compression.mode), compresses, asks, line);
  core_.SendTo(link, std::move(line));
}

void RouteCompression::OnChange(Link& link, const proto::RouteInfo& info) {
  if (info.martlet_compresses) core_.Do(DecompressInput{.link = link.id});
  const auto theirs = ParseCompression(info.martlet_compression);
  const bool told = Change(link, theirs.value_or(CompressionMode::kOff));
  if (info.martlet_asks && !told) TellMode(link, false, false);
}

/// Whether the peer has been told.
bool RouteCompression::Change(Link& link, CompressionMode theirs) {
  const CompressionMode chosen = ChooseCompression(core_.settings().compression.mode, theirs);
  if (chosen == CompressionMode::kOff) {
    link.follows_round_trip = false;
    link.compression = chosen;
    if (link.compresses) {
      core_.Do(CompressOutput{.link = link.id, .mode = CompressionMode::kS2Uncompressed});
    }
    return false;
  }
  const bool begins = !std::exchange(link.compresses, true);
  if (begins) TellMode(link, true, false);
  if (begins || chosen != link.compression) SetLevel(link, chosen);
  return begins;
}

void RouteCompression::SetLevel(Link& link, CompressionMode mode) {
  link.follows_round_trip = mode == CompressionMode::kS2Auto;
  if (!link.follows_round_trip) {
    link.compression = mode;
  } else if (link.compression <= CompressionMode::kAccept) {
    link.compression = CompressionMode::kS2Uncompressed;  // until there is a round trip
  }
  core_.Do(CompressOutput{.link = link.id, .mode = mode});
  if (link.follows_round_trip) {
    core_.Do(CompressOutput{.link = link.id, .mode = link.compression});
  }
}

}  // namespace martlet::cluster
