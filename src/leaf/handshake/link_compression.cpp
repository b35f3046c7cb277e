#include "leaf/handshake/link_compression.h"

#include <optional>

namespace martlet::leaf {

bool LinkCompression::Configure(std::string_view mode,
                                const std::vector<Duration>& rtt_thresholds) {
  const Mode before = own_;
  own_ = cluster::ParseCompression(mode).value_or(Mode::kOff);
  rtt_thresholds_ = rtt_thresholds;
  if (!is_settled_ || own_ == before || Agrees() == is_on_) return true;
  own_ = before;  // the writer keeps its level for the last bytes
  return false;
}

std::string_view LinkCompression::Offer() const {
  return is_forbidden_ || own_ == Mode::kNotSupported ? std::string_view() : Name(own_);
}

bool LinkCompression::Agrees() const {
  return !is_forbidden_ && cluster::ChooseCompression(own_, peer_) != Mode::kOff;
}

bool LinkCompression::Settle(std::string_view peer_mode, Duration round_trip) {
  const std::optional<Mode> peer = cluster::ParseCompression(peer_mode);
  if (!peer && is_offered()) return false;
  peer_ = peer.value_or(Mode::kOff);
  round_trip_ = round_trip;
  is_settled_ = true;
  is_on_ = Agrees();
  return true;
}

void LinkCompression::Decline(std::string_view peer_mode) {
  // "off" is also what a peer says that has only followed this side.
  if (cluster::ParseCompression(peer_mode) != Mode::kNotSupported) {
    peer_ = is_offered() && own_ != Mode::kAccept ? Mode::kOff : Mode::kAccept;
  }
  is_settled_ = true;
}

LinkCompression::Mode LinkCompression::mode() const {
  using std::chrono::milliseconds;
  const bool is_supported = own_ != Mode::kNotSupported && peer_ != Mode::kNotSupported;
  if (!is_on_) return is_supported || is_forbidden_ ? Mode::kOff : Mode::kNotSupported;
  const Mode chosen = cluster::ChooseCompression(own_, peer_);
  if (chosen != Mode::kS2Auto) return chosen;
  if (!rtt_thresholds_.empty()) return cluster::AutoLevel(rtt_thresholds_, round_trip_);
  return cluster::AutoLevel({milliseconds(10), milliseconds(50), milliseconds(100)}, round_trip_);
}

void LinkCompression::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Enum(peer_);
  for (const bool flag : {is_forbidden_, is_settled_, is_on_}) out.Flag(flag);
  out.Signed(round_trip_.count());
}

void LinkCompression::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  peer_ = fields.Enum(Mode::kS2Auto);
  for (bool* flag : {&is_forbidden_, &is_settled_, &is_on_}) *flag = fields.Flag();
  round_trip_ = Duration(fields.Signed());
}

}  // namespace martlet::leaf
