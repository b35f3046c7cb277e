// Connects the buffers and errors of a client to the TLS channel that the server uses too.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <absl/status/statusor.h>

#include "companion/client/out_buffer.h"
#include "companion/client/target.h"
#include "transport/tls_channel.h"

namespace martlet::client {

/// Certificates and options, read once and shared by many streams. Thread: any.
class TlsConfig {
 public:
  using Context = absl::StatusOr<std::shared_ptr<const transport::TlsContext>>;

  /// Reads the files in `options`. The server's certificate must be valid for `host`.
  static absl::StatusOr<std::shared_ptr<const TlsConfig>> Create(const TlsOptions& options,
                                                                 const std::string& host);
  const std::string& host() const { return host_; }
  /// Made on first use, because most servers want no TLS and OpenSSL takes milliseconds to start.
  const Context& context() const;

 private:
  TlsConfig(TlsOptions options, std::string host)
      : options_(std::move(options)), host_(std::move(host)) {}

  const TlsOptions options_;
  const std::string host_;
  mutable std::once_flag once_;
  mutable Context context_;
};

/// The client side of one TLS connection.
///
/// Pass encrypted input from the socket to Receive(), and output to Send(). Both append encrypted
/// bytes for the socket to `out`. Output before the end of the handshake is delayed.
///
/// Thread:     its connection's.
/// Lifetime:   its config outlives it.
class TlsStream {
 public:
  explicit TlsStream(const TlsConfig& config) : config_(config) {}

  /// Starts the handshake.
  absl::Status Start(OutBuffer& out);
  /// Appends the decrypted bytes to `plain`.
  absl::Status Receive(std::string_view cipher, std::string& plain, OutBuffer& out);
  void Send(std::string_view plain, OutBuffer& out);
  bool established() const { return channel_ && channel_->is_open(); }

 private:
  const TlsConfig& config_;
  std::optional<transport::TlsChannel> channel_;
  std::string waiting_;  // plain text given before the handshake was done
};

}  // namespace martlet::client
