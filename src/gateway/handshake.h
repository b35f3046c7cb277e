// Takes a connection from its beginning to a registered link, and reads its later INFO.
#pragma once

#include <string>

#include "gateway/core.h"
#include "gateway/gossip.h"
#include "gateway/login.h"
#include "gateway/own_info.h"
#include "gateway/stream_sharing.h"
#include "proto/route_info.h"

namespace martlet::gateway {

/// The acceptor sends INFO, and the dialler answers with CONNECT and INFO.
///
/// Source:     docs/internals/spec/leafnodes.md section 6; reference processGatewayInfo.
class Handshake {
 public:
  Handshake(Core& core, OwnInfo& own_info, StreamSharing& streams, Gossip& gossip)
      : core_(core), own_info_(own_info), streams_(streams), gossip_(gossip), login_(core) {}

  void BeginInbound(LinkId id);
  void BeginOutbound(LinkId id, const Remote& remote);
  void OnConnect(Link& link, const cluster::ConnectCame& event);
  void OnChecked(const cluster::PasswordChecked& event);
  void OnInfo(Link& link, const proto::RouteInfo& info);
  void OnDeadline(Link& link);
  /// An inbound link of that server has ended, and is no longer in the core.
  void OnInboundEnded(const std::string& peer_id);

  /// After a reload: closes the inbound links that would not be let in now.
  void CheckAgain(const GatewayOptions& before);
  /// Repeats the CONNECT of outbound links, so that they stay when their peers stop accepting the
  /// previous password.
  void RenewLogins();
  /// After an upgrade, for a link that is up.
  void Resume(Link& link);

 private:
  void OnLoggedIn(Link& link);
  bool IsWelcome(Link& link);
  bool IsRightCluster(Link& link, const proto::RouteInfo& info);
  bool IsRightServer(Link& link, const proto::RouteInfo& info);
  bool IsOnlyLinkOfPeer(Link& link, const proto::RouteInfo& info);
  void RegisterInbound(Link& link, const proto::RouteInfo& info);
  void RegisterOutbound(Link& link, const proto::RouteInfo& info);
  void Register(Link& link, const proto::RouteInfo& info);
  void OnLaterInfo(Link& link, const proto::RouteInfo& info);

  Core& core_;
  OwnInfo& own_info_;
  StreamSharing& streams_;
  Gossip& gossip_;
  Login login_;
  uint64_t arrivals_ = 0;
};

}  // namespace martlet::gateway
