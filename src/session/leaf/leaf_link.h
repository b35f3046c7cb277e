// The protocol of one link to a leaf node or a hub.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "delivery/leaf_output.h"
#include "leaf/events.h"
#include "leaf/handshake/link_compression.h"
#include "leaf/handshake/objections.h"
#include "session/interest/leaf_traffic.h"
#include "session/leaf/frame_compressor.h"
#include "session/leaf/leaf_input.h"
#include "session/leaf/leaf_opener.h"
#include "session/login/client_login.h"
#include "session/login/client_seat.h"
#include "session/route/awaited_pongs.h"
#include "session/server_settings.h"

namespace martlet::session {

struct AccountLookup;
class LeafHandshake;

/// The part of a ClientSession that makes it a link.
///
///   LeafInput       S2 and the operations
///   LeafHandshake   INFO and CONNECT, until the link is up
///   LeafTraffic     interest and messages, from then on
///
/// The session's ClientLogin holds its account and user, and its ClientPinger pings.
///
/// Lifetime: until the session's Detach().
/// Thread:   its shard's.
/// Source:   docs/internals/spec/leafnodes.md sections 1 and 3.
class LeafLink {
 public:
  /// Of a peer that has connected.
  explicit LeafLink(ClientSession& client);
  LeafLink(ClientSession& client, leaf::Solicitation solicitation, LeafOpener& opener);
  ~LeafLink();
  LeafLink(const LeafLink&) = delete;
  LeafLink& operator=(const LeafLink&) = delete;

  bool is_up() const { return traffic_ != nullptr; }
  /// Null until it is up.
  LeafTraffic* traffic() const { return traffic_.get(); }
  /// Null: the peer has connected.
  const leaf::Solicitation* solicitation() const { return solicitation_.get(); }
  /// As the monitor shows it.
  std::string_view compression() const { return cluster::Name(compression_.mode()); }
  const std::string& peer_name() const { return peer_name_; }
  const std::string& peer_id() const { return peer_id_; }
  size_t pending_bytes() const { return output_.pending_bytes(); }
  /// As the control shard knows it. REQUIRES: is_up().
  leaf::LinkUp Describe() const;
  /// For the monitor: sends a PING, unless the last one is recent or unanswered.
  void Probe();
  /// Sends a PING, and notifies the barriers, with the given number, of its PONG or of the link's
  /// end. REQUIRES: is_up().
  void AskPong(uint64_t barrier);

  // Called by the session.
  void Start();
  void Greet();
  void OnReady();
  void OnLogin(ClientLogin::Answer answer);
  /// Withdraws its interest, writes the last output and tells the control shard.
  void End();
  LeafInput& input() { return input_; }
  delivery::LeafOutput& output() { return output_; }

  // Called by the shard.
  /// For a link over WebSocket, before its first input.
  void SetFrameCompressor(FrameCompressor& frames) { frames_ = &frames; }
  void OnSettings(const ServerSettings& before);
  void OnAccountChanged();
  void OnAccountLookedUp(const AccountLookup& lookup);
  void CloseFor(leaf::CloseLink::Why why);

  // For its parts.
  ClientSession& client() const { return client_; }
  /// Null once it is up.
  LeafHandshake* handshake() const { return is_up() ? nullptr : handshake_.get(); }
  void OnPingSent() { awaited_pongs_.OnPingSent(); }
  /// An INFO, CONNECT, PONG or -ERR.
  void OnControl(const proto::RouteOp& op);
  /// Chooses the compression with the mode in the peer's INFO. Returns false if the link is closed.
  bool Negotiate(std::string_view peer_mode);
  leaf::LinkCompression& negotiation() { return compression_; }
  /// For what is written and read from now on.
  void BeginCompression();
  void Send(const proto::LeafInfo& info);
  void SetPeer(std::string name, std::string id);
  /// Passes the addresses in a hub's INFO to the control shard.
  void TellUrls(const proto::LeafInfo& info);
  /// Returns false if OnAccountLookedUp() will follow; input waits until then.
  bool HasLookedUpAccount();
  /// Returns false if the account is missing or has expired; the link is closed then.
  bool CheckAccount();
  /// Counts the link in its account. Returns false if that is full; the link is closed then.
  bool TakeSeat();
  void ComeUp(leaf::Role role, std::string_view peer_domain);
  void Refuse(const leaf::Objection& objection);

 private:
  friend class LeafHandover;

  void OnInfo(std::string_view text);
  void OnPong();
  void OnError(std::string_view text);
  void ApplyLevel();
  bool ConfigureCompression();
  void Tell(leaf::Event event);

  ClientSession& client_;
  delivery::LeafOutput output_;
  LeafInput input_{*this};
  FrameCompressor* frames_ = nullptr;  // null: no WebSocket
  std::unique_ptr<leaf::Solicitation> solicitation_;
  std::unique_ptr<LeafHandshake> handshake_;  // freed after the call that has completed it
  std::unique_ptr<LeafTraffic> traffic_;
  leaf::LinkCompression compression_;
  AwaitedPongs awaited_pongs_;
  ClientSeat seat_;
  auth::UserPointer granted_;  // the user from whose permissions the role was made
  leaf::Refusal refusal_ = leaf::Refusal::kNone;
  std::string last_error_;  // of a dialled link: its own objection, or that of its peer
  std::string peer_name_;
  std::string peer_id_;
};

/// Keeps a link where clients have their login, so that clients need no room for it.
struct LinkLogin final : ClientLogin {
  explicit LinkLogin(ClientSession& client) : ClientLogin(client, Link::kAccepted), link(client) {}
  LinkLogin(ClientSession& client, leaf::Solicitation solicitation, LeafOpener& opener)
      : ClientLogin(client, Link::kDialled), link(client, std::move(solicitation), opener) {}

  LeafLink link;
};

}  // namespace martlet::session
