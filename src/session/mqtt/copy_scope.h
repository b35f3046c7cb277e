// Applies the rules of routes and leaf links to the real topic of a stored copy.
//
// In a stream that both sides share, a copy has to cross, or the devices on its own side would not
// get it either. So it names its side. It is checked when it is made, at each link that it or its
// delivery passes, and on the server of each device. A copy of unknown origin counts as foreign.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include <martlet/options.h>

#include "base/timer_wheel.h"
#include "delivery/message.h"
#include "leaf/role.h"
#include "leaf/rules.h"
#include "session/owned_message.h"

namespace martlet::session {

class MqttAccount;
struct ShardContext;

inline bool HasLeafLinks(const Options& options) {
  return options.leafnodes.port != 0 || !options.leafnodes.remotes.empty();
}

/// The headers with which a copy is sent to `stored_subject`. They may lie in `buffer`. Nothing: it
/// must not be stored, because devices would get it against a rule.
std::optional<std::string_view> WithCopyScope(MqttAccount& account, std::string_view stored_subject,
                                              std::string_view headers, size_t body_bytes,
                                              std::string& buffer);
/// Whether it is only for the devices on its publisher's side.
bool IsConfinedCopy(std::string_view headers);
/// Whether the devices of this server may get a stored message.
bool IsCopyInScope(MqttAccount& account, std::string_view subject, std::string_view headers,
                   bool is_retained);
/// For a copy that has come over a link. nats-server and 0.2.0 do not say whose streams they use.
bool MayWriterUseOurStreams(const delivery::Message& copy);

/// The checks at one link. They need no MQTT port.
///
/// Lifetime: borrows the role and the rules.
/// Thread:   its shard's.
class CopyScreen {
 public:
  using Send = absl::FunctionRef<void(const delivery::Message&)>;

  CopyScreen(ShardContext& context, const leaf::Role& role, const leaf::Rules& rules)
      : context_(context), role_(role), rules_(rules) {}

  /// For a single message from the peer. False: it is dropped. Else `changed` may take its place.
  bool Take(const delivery::Message& message, std::optional<OwnedMessage>& changed);
  /// For a message or a run under `$MQTT.` to the peer: sends what may go in its place.
  void Pass(const delivery::Message& run, Send send);

 private:
  void PassCopy(const delivery::Message& copy, std::string_view topic, Send send);
  void PassDelivery(const delivery::Message& delivery, std::string_view topic, Send send);
  /// The names by which copies from the peer may go: as a leaf cluster, a leaf node and a server.
  const std::array<std::string, 3>& PeerSides();
  const std::string& PeerSide() { return PeerSides()[role_.is_spoke ? 2 : 0]; }
  bool IsFromPeer(std::string_view headers);
  bool peer_heeds_sides() const { return role_.takes_passed_on; }
  void Warn(std::string_view topic, std::string_view why);
  void SendAcks();

  ShardContext& context_;
  const leaf::Role& role_;
  const leaf::Rules& rules_;
  std::array<std::string, 3> peer_sides_;
  std::vector<std::string> acks_;  // of the deliveries that were withheld in this turn
  uint64_t next_warning_ms_ = 0;
  base::Timer ack_timer_ = base::Timer::Bind<&CopyScreen::SendAcks>(this);
};

}  // namespace martlet::session
