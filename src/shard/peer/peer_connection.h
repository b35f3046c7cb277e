// What the connections of routes and gateways have in common.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "session/shard_context.h"
#include "shard/connection.h"
#include "transport/tls_layer.h"

namespace martlet::shard {

class PeerLinks;

/// A member of a PeerLinks, with a TLS handshake in front of its protocol.
class PeerConnection : public Connection, public transport::TlsHost {
 public:
  ~PeerConnection() override;

  /// The number by which the control shard knows it.
  virtual uint64_t id() const = 0;
  /// For one that was handed over. It keeps its layers, whatever the settings say by now.
  virtual void Import(handover::Reader& in) = 0;
  /// The `pinned_certs` that apply to it.
  virtual const std::vector<std::string>& PinsIn(const Options& options) const = 0;
  /// The hash that those would list. Empty before a TLS handshake has succeeded.
  virtual std::string PeerKey() const = 0;

  bool OnHandshake() final;
  void OnSecured(proto::TlsFacts tls) final;

 protected:
  PeerConnection(PeerLinks& links, base::UniqueFd fd, delivery::Session& session, bool dialed);

  /// Before Open(). `tls` is null for none. A dialed peer's certificate must name one of `hosts`.
  void BeginTls(session::TlsPointer tls, std::vector<std::string> hosts);
  virtual void KeepTls(proto::TlsFacts tls) = 0;
  void LeaveBooks() override;

  const bool dialed_;

 private:
  void LogEnd(const transport::Layer::End& end) final;
  void OnHandshakeTimeout();

  PeerLinks& links_;
  base::Timer handshake_timer_ = base::Timer::Bind<&PeerConnection::OnHandshakeTimeout>(this);
};

}  // namespace martlet::shard
