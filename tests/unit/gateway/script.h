// Plays the peers of one gateway::Gateways, and keeps what it does.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "gateway/gateways.h"

namespace martlet::gateway {

using proto::CloseReason;
using Texts = std::vector<std::string>;

/// Server a1 of cluster A.
inline Settings Plain() {
  Settings settings = {.server_id = "ID_A", .server_name = "a1", .address = {"10.0.0.1", 7222}};
  settings.options.name = "A";
  return settings;
}

inline Settings Listing(const std::string& name, Texts urls, Settings settings = Plain()) {
  settings.options.remotes.push_back({.name = name, .urls = std::move(urls)});
  return settings;
}

inline proto::RouteInfo InfoOf(const std::string& name, Texts urls = {"10.0.1.1:7222"}) {
  proto::RouteInfo info;
  info.server_id = "ID_" + name;
  info.server_name = name + "1";
  info.proto = 3;
  info.headers = info.gateway_iom = true;
  info.gateway = name;
  info.gateway_urls = std::move(urls);
  return info;
}

inline proto::RouteInfo SecondServerOf(const std::string& name) {
  proto::RouteInfo info = InfoOf(name);
  info.server_id += "2";
  info.server_name = name + "2";
  return info;
}

inline proto::RouteInfo MartletOf(const std::string& name, bool has_streams) {
  proto::RouteInfo info = InfoOf(name);
  info.martlet_version = "1";
  info.martlet_jetstream = has_streams;
  return info;
}

inline proto::RouteInfo GossipOf(const std::string& name, Texts urls) {
  proto::RouteInfo info = InfoOf(name, std::move(urls));
  info.gateway_cmd = proto::kGatewayGossip;
  return info;
}

class Script {
 public:
  struct Peer {
    Texts heard;
    bool may_go_on = false;
    std::optional<Register> known;  // with the present terms
    std::optional<CloseReason> closed;
  };

  explicit Script(Settings settings, cluster::Neighbourhood neighbours = {}, uint64_t seed = 1)
      : gateways(std::make_unique<Gateways>(std::move(settings), seed)),
        neighbours_(std::move(neighbours)) {
    Start();
  }

  void Give(const Event& event) {
    gateways->OnEvent(event, now_ms, actions_);
    Note();
  }
  void Pass(uint64_t ms) {
    const uint64_t until_ms = now_ms + ms;
    while (gateways->NextTimer() <= until_ms) {
      now_ms = std::max(now_ms, gateways->NextTimer());
      gateways->OnTimer(now_ms, actions_);
      Note();
    }
    now_ms = until_ms;
  }
  void Reload(Settings settings) {
    gateways->Reload(std::move(settings), now_ms, actions_);
    Note();
  }
  void Stop() {
    gateways->Stop(actions_);
    Note();
  }
  /// The next binary has another clock.
  void Upgrade() {
    gateways->Suspend(actions_);
    Note();
    handover::Writer record;
    gateways->Export(now_ms, record);
    gateways = std::make_unique<Gateways>(gateways->settings(), 2);
    handover::Failure failure;
    handover::Reader in(record.bytes(), failure);
    gateways->Import(now_ms += 777, in);
    EXPECT_EQ(failure.reason, "");
    relays = false;
    Start();
  }
  void Meet(cluster::Neighbourhood neighbours) { Give(neighbours_ = std::move(neighbours)); }

  LinkId Accept() {
    Give(cluster::Accepted{.link = ++last_link_});
    return last_link_;
  }
  LinkId LogIn(proto::RouteConnect connect, std::shared_ptr<proto::TlsFacts> tls = nullptr) {
    const LinkId link = Accept();
    Give(cluster::ConnectCame{link, std::move(connect), std::move(tls)});
    return link;
  }
  LinkId Inbound(const proto::RouteInfo& info, const std::string& password = {}) {
    const LinkId link = LogIn({.user = "u", .pass = password, .gateway = info.gateway});
    if (peers[link].may_go_on) Give(cluster::InfoCame{link, info});
    return link;
  }
  /// The oldest attempt succeeds.
  LinkId Reach() {
    Give(cluster::Dialed{TakeDial().dial, ++last_link_});
    return last_link_;
  }
  LinkId Outbound(const proto::RouteInfo& info) {
    const LinkId link = Reach();
    Give(cluster::InfoCame{link, info});
    return link;
  }
  /// The oldest attempt fails. Returns its address.
  std::string Miss() {
    const cluster::Connect dial = TakeDial();
    Give(cluster::DialFailed{dial.dial, "refused"});
    return dial.to.ip;
  }
  void End(LinkId link) { Give(cluster::LinkClosed{link}); }

  Texts Known() const {
    Texts names;
    for (const RemoteView& view : gateways->Remotes(now_ms)) names.push_back(view.name);
    return names;
  }
  RemoteView View() const { return gateways->Remotes(now_ms).at(0); }
  std::string LastHeard(LinkId link) { return peers[link].heard.back(); }
  static proto::RouteInfo Read(const std::string& line) {
    return proto::ReadRouteInfo(line.substr(5, line.size() - 7)).value();
  }

  std::unique_ptr<Gateways> gateways;
  uint64_t now_ms = 10'000;
  std::map<LinkId, Peer> peers;
  std::deque<cluster::Connect> dials;
  std::vector<cluster::Resolve> names;
  std::vector<cluster::CheckPassword> checks;
  std::vector<ToRoute> on_routes;
  Texts errors;  // and warnings, of the log
  bool relays = false;

 private:
  void Start() {
    gateways->OnEvent(neighbours_, now_ms, actions_);
    gateways->Start(now_ms, actions_);
    Note();
  }
  cluster::Connect TakeDial() {
    const cluster::Connect dial = dials.at(0);
    dials.pop_front();
    return dial;
  }
  void Note() {
    for (const Action& action : std::exchange(actions_, {})) {
      if (const auto* to = std::get_if<ToLink>(&action)) Note(peers[to->link], to->action);
      if (const auto* to = std::get_if<ToRoute>(&action)) on_routes.push_back(*to);
      if (const auto* dial = std::get_if<cluster::Connect>(&action)) dials.push_back(*dial);
      if (const auto* name = std::get_if<cluster::Resolve>(&action)) names.push_back(*name);
      if (const auto* check = std::get_if<cluster::CheckPassword>(&action))
        checks.push_back(*check);
      if (const auto* relay = std::get_if<RelayRequests>(&action)) relays = relay->on;
      if (const auto* end = std::get_if<cluster::Abandon>(&action))
        std::erase_if(dials, [&](const auto& dial) { return dial.dial == end->dial; });
      const auto* line = std::get_if<cluster::LogLine>(&action);
      if (line != nullptr &&
          (line->level == base::LogLevel::kError || line->level == base::LogLevel::kWarning)) {
        errors.push_back(line->text);
      }
    }
  }
  static void Note(Peer& peer, const LinkAction& action) {
    EXPECT_FALSE(peer.closed);
    if (const auto* send = std::get_if<cluster::Send>(&action)) peer.heard.push_back(send->bytes);
    if (const auto* known = std::get_if<Register>(&action)) peer.known = *known;
    if (const auto* set = std::get_if<SetStreamTerms>(&action))
      peer.known.value().streams = set->streams;
    if (const auto* close = std::get_if<cluster::Close>(&action)) peer.closed = close->reason;
    peer.may_go_on |= std::holds_alternative<cluster::Proceed>(action);
  }

  cluster::Neighbourhood neighbours_;
  Actions actions_;
  LinkId last_link_ = 0;
};

}  // namespace martlet::gateway
