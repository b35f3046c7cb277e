// One TLS connection, without a socket.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>

#include "proto/tls_facts.h"
#include "transport/layer.h"
#include "transport/tls_context.h"

namespace martlet::transport {

/// Thread: its connection's.
class TlsChannel {
 public:
  /// For a connection from a client.
  explicit TlsChannel(std::shared_ptr<const TlsContext> context);
  /// For one to a server, whose certificate must be valid for this name or address, unless the
  /// options say `insecure`.
  TlsChannel(std::shared_ptr<const TlsContext> context, const std::string& server_name);
  ~TlsChannel();
  TlsChannel(const TlsChannel&) = delete;
  TlsChannel& operator=(const TlsChannel&) = delete;

  /// Begins the handshake with a server.
  void Begin(Layer::Sink wire);
  /// Takes bytes from the other side, which first belong to the handshake. Returns the reason if
  /// there can be no more, in the reference's words. An empty one: it has ended TLS.
  std::optional<std::string> Read(std::string_view bytes, Layer::Sink plain, Layer::Sink wire);
  /// REQUIRES: is_open().
  void Write(std::span<const iovec> plain, Layer::Sink wire);
  /// Tells the other side that nothing follows.
  void Close(Layer::Sink wire);

  /// Whether the handshake is complete.
  bool is_open() const;
  /// The negotiated parameters.
  proto::TlsFacts Facts() const;

 private:
  struct State;
  const std::shared_ptr<const TlsContext> context_;
  const std::unique_ptr<State> state_;
};

}  // namespace martlet::transport
