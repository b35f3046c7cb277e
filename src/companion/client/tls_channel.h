// TLS between two buffers, without a socket.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include "companion/client/out_buffer.h"
#include "companion/client/target.h"

namespace martlet::client {

/// Certificates and options, read once and shared by many channels. Thread: any.
class TlsContext {
 public:
  /// Reads the files in `options`. The server's certificate must be valid for `host`.
  static absl::StatusOr<std::shared_ptr<const TlsContext>> Create(const TlsOptions& options,
                                                                  const std::string& host);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

 private:
  friend class TlsChannel;
  struct State;
  explicit TlsContext(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

/// The client side of one TLS connection.
///
/// Pass encrypted input from the socket to Receive(), and output to Send(). Both append encrypted
/// bytes for the socket to `out`. Output before the end of the handshake is delayed.
///
/// Thread:     its connection's.
/// Lifetime:   its context outlives it.
class TlsChannel {
 public:
  explicit TlsChannel(const TlsContext& context);
  ~TlsChannel();
  TlsChannel(const TlsChannel&) = delete;
  TlsChannel& operator=(const TlsChannel&) = delete;

  /// Starts the handshake.
  absl::Status Start(OutBuffer& out);
  /// Appends the decrypted bytes to `plain`.
  absl::Status Receive(std::string_view cipher, std::string& plain, OutBuffer& out);
  absl::Status Send(std::string_view plain, OutBuffer& out);
  bool established() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace martlet::client
