// One TLS connection, without a socket.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>
#include <vector>

#include "proto/tls_facts.h"
#include "transport/layer.h"
#include "transport/tls_context.h"
#include "transport/tls_state.h"

namespace martlet::transport {

class OcspPeerCheck;

/// Thread: its connection's.
class TlsChannel {
 public:
  /// Why there can be no more input.
  struct End {
    enum class Kind : uint8_t { kClosed, kWrongHost, kBadCertificate, kAlert, kNotTls, kOther };
    Kind kind;
    std::string error;  // in the reference's words
  };

  /// Without `hosts`, for a connection from a client. Otherwise for one to a server, whose
  /// certificate must be valid for one of these names or addresses, unless the options say
  /// `insecure`. The hello asks for the first.
  explicit TlsChannel(std::shared_ptr<const TlsContext> context,
                      std::vector<std::string> hosts = {});
  ~TlsChannel();
  TlsChannel(const TlsChannel&) = delete;
  TlsChannel& operator=(const TlsChannel&) = delete;

  /// Begins the handshake with a server.
  void Begin(Layer::Sink wire);
  /// Takes bytes from the other side, which first belong to the handshake.
  std::optional<End> Read(std::string_view bytes, Layer::Sink plain, Layer::Sink wire);
  /// REQUIRES: is_open().
  void Write(std::span<const iovec> plain, Layer::Sink wire);
  /// Tells the other side that nothing follows.
  void Close(Layer::Sink wire);

  /// Whether the handshake has succeeded. It stays so after an End.
  bool is_open() const;
  /// The negotiated parameters.
  proto::TlsFacts Facts() const;
  /// The check of the peer that `ocsp_peer` asks for. Null: none. REQUIRES: is_open().
  std::unique_ptr<OcspPeerCheck> NewOcspCheck() const;

  /// Whether a TlsRecordLayer could go on with it: see TlsContext::Secrets.
  bool is_exportable() const;
  /// Afterwards it sends nothing. REQUIRES: is_exportable().
  TlsState TakeState();

 private:
  struct State;
  const std::shared_ptr<const TlsContext> context_;
  const std::unique_ptr<State> state_;
};

}  // namespace martlet::transport
