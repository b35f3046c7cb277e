#include "gateway_node.h"

#include <variant>

#include "handover/fields.h"

namespace martlet::sim {

using proto::CloseReason;

GatewayNode::GatewayNode(const Surroundings& world, int number, Node& routes)
    : world_(world), number_(number), routes_(routes) {
  routes_.Watch([this] { OnMeshChanged(); });
}

void GatewayNode::Start(gateway::Settings settings) {
  powered_ = true;
  gateways_ = std::make_unique<gateway::Gateways>(std::move(settings), world_.random.Next());
  Begin();
}

void GatewayNode::Begin() {
  dialling_ = std::make_shared<std::set<cluster::DialId>>();
  armed_ms_ = UINT64_MAX;
  gateways_->OnEvent(routes_.mesh().neighbourhood(), world_.time.now_ms(), actions_);
  gateways_->Start(world_.time.now_ms(), actions_);
  Settle();
}

void GatewayNode::Die(Node::Death death) {
  if (!up()) return;
  ++life_;
  powered_ = death == Node::Death::kProcess;
  for (const auto& [link, end] : ends_) {
    if (powered_) world_.network.Send(end.wire, end.side, {.kind = Packet::Kind::kReset});
    world_.network.Close(end.wire, end.side, false);
  }
  gateways_.reset();
  dialling_->clear();
  ends_.clear();
  by_wire_.clear();
}

void GatewayNode::Upgrade() {
  if (!up()) return;
  gateways_->Suspend(actions_);
  Settle();
  for (auto at = ends_.begin(); at != ends_.end();) {
    const auto& [link, end] = *at++;
    if (end.cluster.empty()) EndLink(link, CloseReason::kServerShutdown);
  }
  handover::Writer record;
  gateways_->Export(world_.time.now_ms(), record);
  gateways_ = std::make_unique<gateway::Gateways>(gateways_->settings(), world_.random.Next());
  handover::Failure failure;
  handover::Reader in(record.bytes(), failure);
  gateways_->Import(world_.time.now_ms(), in);
  if (!in.ok()) return Fail("cannot import: " + failure.reason);
  Begin();
}

const GatewayNode::End* GatewayNode::FindEnd(WireId wire, int side) const {
  const auto at = by_wire_.find({wire, side});
  return at == by_wire_.end() ? nullptr : &ends_.at(at->second);
}

// Events -----------------------------------------------------------------------------------------

void GatewayNode::OnMeshChanged() {
  if (!up()) return;
  Give(routes_.mesh().neighbourhood());
  for (cluster::GatewayNews& news : routes_.TakeGatewayNews()) Give(std::move(news));
}

void GatewayNode::OnAccepted(WireId wire, int from) {
  Give(cluster::Accepted{.link = AddEnd(wire, 1), .remote = {AddressOf(from), 40000}});
}

GatewayNode::LinkId GatewayNode::AddEnd(WireId wire, int side) {
  const LinkId link = ++last_link_;
  ends_[link] = {.wire = wire, .side = side};
  by_wire_[{wire, side}] = link;
  Later(kGatewayPingMs, [this, link] { OnPingTime(link); });
  return link;
}

void GatewayNode::OnPacket(WireId wire, int side, Packet packet) {
  const auto at = by_wire_.find({wire, side});
  if (at == by_wire_.end()) return;
  if (packet.kind == Packet::Kind::kReset) return EndLink(at->second, CloseReason::kReadError);
  ends_.at(at->second).inbox.push_back(std::move(packet));
  Pump(at->second);
}

void GatewayNode::Pump(LinkId link) {
  for (auto at = ends_.find(link);
       at != ends_.end() && !at->second.stalled && !at->second.inbox.empty();
       at = ends_.find(link)) {
    const Packet packet = std::move(at->second.inbox.front());
    at->second.inbox.pop_front();
    if (packet.kind == Packet::Kind::kFin) return EndLink(link, CloseReason::kClientClosed);
    Hear(link, at->second, std::string_view(packet.line).substr(0, packet.line.size() - 2));
  }
}

void GatewayNode::Hear(LinkId link, End& end, std::string_view line) {
  if (line == "PING") return;
  if (line.starts_with("-ERR ")) {
    Give(cluster::ErrorCame{.link = link, .text = std::string(line.substr(5))});
    return EndLink(link, CloseReason::kParseError);
  }
  end.stalled = end.cluster.empty();
  if (line.starts_with("CONNECT ")) {
    auto connect = proto::ReadRouteConnect(line.substr(8));
    if (connect.ok()) return Give(cluster::ConnectCame{link, *std::move(connect)});
  } else if (line.starts_with("INFO ")) {
    auto info = proto::ReadRouteInfo(line.substr(5));
    if (info.ok()) return Give(cluster::InfoCame{link, *std::move(info)});
  }
  Fail("cannot read " + std::string(line));
}

// On a wire that is well nothing would come of it but two more packets.
void GatewayNode::OnPingTime(LinkId link) {
  const auto at = ends_.find(link);
  if (at == ends_.end()) return;
  End& end = at->second;
  end.missed_pings = world_.network.IsWell(end.wire) ? 0 : end.missed_pings + 1;
  if (end.missed_pings == 3) return EndLink(link, CloseReason::kStaleConnection);
  if (end.missed_pings > 0) world_.network.Send(end.wire, end.side, {.line = "PING\r\n"});
  Later(kGatewayPingMs, [this, link] { OnPingTime(link); });
}

void GatewayNode::EndLink(LinkId link, CloseReason reason) {
  const auto end = ends_.extract(link);
  if (!end) return;
  world_.network.Close(end.mapped().wire, end.mapped().side, true);
  by_wire_.erase({end.mapped().wire, end.mapped().side});
  Later(0, [this, link, reason] { Give(cluster::LinkClosed{link, reason}); });
}

void GatewayNode::Later(uint64_t delay_ms, std::function<void()> run) {
  world_.time.In(delay_ms, [this, life = life_, run = std::move(run)] {
    if (life == life_) run();
  });
}

void GatewayNode::Give(const gateway::Event& event) {
  gateways_->OnEvent(event, world_.time.now_ms(), actions_);
  Settle();
}

// Actions ----------------------------------------------------------------------------------------

void GatewayNode::Settle() {
  for (const gateway::Action& action : std::exchange(actions_, {})) {
    if (const auto* connect = std::get_if<cluster::Connect>(&action)) {
      Dial(*connect);
    } else if (const auto* abandon = std::get_if<cluster::Abandon>(&action)) {
      dialling_->erase(abandon->dial);
    } else if (const auto* to = std::get_if<gateway::ToLink>(&action)) {
      if (const auto at = ends_.find(to->link); at != ends_.end())
        Do(to->link, at->second, to->action);
    } else if (const auto* gossip = std::get_if<gateway::ToRoute>(&action)) {
      ++counts_.gossip_on_routes;
      counts_.bytes += gossip->line.size();
      routes_.SendOnRoute(gossip->route, gossip->line);
    } else if (const auto* line = std::get_if<cluster::LogLine>(&action); line && world_.trace) {
      world_.trace(number_, "gid:" + std::to_string(line->link) + " - " + line->text);
    }
  }
  const uint64_t at_ms = gateways_->NextTimer();
  if (at_ms >= armed_ms_) return;
  armed_ms_ = at_ms;
  Later(at_ms - std::min(at_ms, world_.time.now_ms()), [this, at_ms] {
    if (armed_ms_ != at_ms) return;
    armed_ms_ = UINT64_MAX;
    gateways_->OnTimer(world_.time.now_ms(), actions_);
    Settle();
  });
}

void GatewayNode::Dial(const cluster::Connect& action) {
  ++counts_.dials;
  dialling_->insert(action.dial);
  const auto done = [this, dial = action.dial, dialling = dialling_](auto result, WireId wire) {
    const bool is_connected = result == Network::DialResult::kConnected;
    if (dialling->erase(dial) == 0) {
      if (is_connected) world_.network.Close(wire, 0, powered_);
    } else if (is_connected) {
      Give(cluster::Dialed{dial, AddEnd(wire, 0)});
    } else {
      Give(cluster::DialFailed{dial,
                               result == Network::DialResult::kRefused ? "refused" : "timeout"});
    }
  };
  world_.network.Dial(number_, ServerAt(action.to.ip), done);
}

void GatewayNode::Do(LinkId link, End& end, const gateway::LinkAction& action) {
  if (const auto* send = std::get_if<cluster::Send>(&action)) {
    if (send->bytes.find("\"gateway_cmd\":1") != std::string::npos) ++counts_.gossip_on_links;
    counts_.bytes += send->bytes.size();
    world_.network.Send(end.wire, end.side, {.line = send->bytes});
  } else if (std::holds_alternative<cluster::Proceed>(action)) {
    end.stalled = false;
    Later(0, [this, link] { Pump(link); });
  } else if (const auto* close = std::get_if<cluster::Close>(&action)) {
    EndLink(link, close->reason);
  } else if (const auto* known = std::get_if<gateway::Register>(&action)) {
    for (const auto& [id, other] : ends_) {
      if (end.side == 0 && other.side == 0 && other.cluster == known->cluster)
        Fail("has a second outbound link to " + known->cluster);
    }
    end.cluster = known->cluster;
  }
}

void GatewayNode::Fail(const std::string& what) const {
  world_.fail("server " + std::to_string(number_) + " " + what);
}

}  // namespace martlet::sim
