// The connection of a link that this server has dialled.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "leaf/events.h"
#include "session/client/client_session.h"
#include "session/leaf/frame_compressor.h"
#include "session/leaf/leaf_opener.h"
#include "shard/connection.h"
#include "transport/tls_layer.h"
#include "transport/tunnel_layer.h"
#include "transport/websocket_dial_layer.h"

namespace martlet::shard {

/// Builds the layers that its remote asks for, each within its time, and then leaves the rest to
/// the session:
///
///   [TLS to the proxy] ──> [tunnel] ──> [TLS] ──> [WebSocket] ──> the hub's first INFO ──> [TLS]
///
/// Source: docs/internals/spec/leafnodes.md section 1.4.
class DialedLink final : public Connection,
                         private session::LeafOpener,
                         private session::FrameCompressor,
                         private transport::TlsHost,
                         private transport::TunnelHost,
                         private transport::WebsocketDialHost {
 public:
  DialedLink(Shard& shard, base::UniqueFd fd, leaf::LinkId link, session::Peer peer);

  void Start(leaf::Solicitation solicitation);

  bool is_undecided() const override;
  void Export(handover::Writer& out) override;
  /// Instead of Start().
  void Import(leaf::Solicitation solicitation, handover::Reader& in);

 private:
  /// What it waits for.
  enum class Step : uint8_t { kProxyTls, kTunnel, kTls, kUpgrade, kNothing };

  const leaf::Solicitation& solicitation() const;
  bool is_websocket() const;
  void Begin(Step step, std::chrono::nanoseconds timeout, std::unique_ptr<transport::Layer> layer);
  void BeginTunnel();
  void BeginUpgrade();
  void HandOver();
  void OnTimeout();
  void LogFailure(std::string why) const;

  void BeginTls() override;
  void CompressFrames(s2::Level level) override;
  void TrustFrames() override { frames_->Trust(); }
  bool OnHandshake() override;
  void OnSecured(proto::TlsFacts tls) override;
  void OnTunnel() override;
  void OnUpgraded(const transport::WebsocketTerms& terms) override;
  handover::Features session_needs() const override;
  void LeaveBooks() override;
  void LogEnd(const transport::Layer::End& end) override;

  session::ClientSession session_;
  session::RemoteTls tls_;  // as they were at the start, whatever a reload does to the remotes
  transport::WebsocketDialLayer* websocket_ = nullptr;  // among the layers
  transport::WebsocketFrames* frames_ = nullptr;        // once that is open
  Step step_ = Step::kNothing;
  base::Timer step_timer_ = base::Timer::Bind<&DialedLink::OnTimeout>(this);
};

}  // namespace martlet::shard
