// The gateways of one simulated server, beside the Node that has its routes.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "gateway/gateways.h"
#include "network.h"
#include "node.h"

namespace martlet::sim {

inline constexpr uint16_t kGatewayPort = 7222;
/// A link ends at the third PING that cannot be answered.
inline constexpr uint64_t kGatewayPingMs = 15'000;

/// Performs the actions of gateway::Gateways like the real server, and creates its events.
class GatewayNode final : public Network::Host {
 public:
  struct End {
    WireId wire = 0;
    int side = 0;  // 0: outbound
    bool stalled = false;
    std::string cluster;  // empty: it is not registered
    int missed_pings = 0;
    std::deque<Packet> inbox;
  };
  /// Of all its lives.
  struct Counts {
    uint64_t dials = 0;
    uint64_t gossip_on_links = 0;
    uint64_t gossip_on_routes = 0;
    uint64_t bytes = 0;  // of all CONNECT and INFO, with both kinds of gossip
  };

  /// `world` has the network between the clusters. Both are borrowed.
  GatewayNode(const Surroundings& world, int number, Node& routes);

  /// After the start of its Node, and before that one's death.
  void Start(gateway::Settings settings);
  void Die(Node::Death death);
  /// In place, and at once.
  void Upgrade();
  bool up() const { return gateways_ != nullptr; }

  const std::map<gateway::LinkId, End>& ends() const { return ends_; }
  const End* FindEnd(WireId wire, int side) const;
  const Counts& counts() const { return counts_; }

  bool IsListening() const override { return up(); }
  bool IsPowered() const override { return powered_; }
  void OnAccepted(WireId wire, int from) override;
  void OnPacket(WireId wire, int side, Packet packet) override;

 private:
  using LinkId = gateway::LinkId;

  void Begin();
  void OnMeshChanged();
  void Give(const gateway::Event& event);
  void Settle();
  void Later(uint64_t delay_ms, std::function<void()> run);
  LinkId AddEnd(WireId wire, int side);
  void Pump(LinkId link);
  void Hear(LinkId link, End& end, std::string_view line);
  void OnPingTime(LinkId link);
  void EndLink(LinkId link, proto::CloseReason reason);
  void Dial(const cluster::Connect& action);
  void Do(LinkId link, End& end, const gateway::LinkAction& action);
  void Fail(const std::string& what) const;

  const Surroundings& world_;
  const int number_;
  Node& routes_;
  std::unique_ptr<gateway::Gateways> gateways_;  // null: the server is down
  gateway::Actions actions_;
  bool powered_ = true;
  uint64_t life_ = 0;
  uint64_t armed_ms_ = UINT64_MAX;
  std::map<LinkId, End> ends_;
  std::map<std::pair<WireId, int>, LinkId> by_wire_;
  LinkId last_link_ = 0;
  std::shared_ptr<std::set<cluster::DialId>> dialling_;  // each decider has its own numbers
  Counts counts_;
};

}  // namespace martlet::sim
