// Follows the state of a TLS 1.3 connection that OpenSSL runs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "transport/openssl.h"
#include "transport/tls_state.h"

namespace martlet::transport {

/// OpenSSL cannot export a connection. So this takes the first traffic secrets from its key log
/// callback, counts records and follows KeyUpdates in its message callback, and keeps a copy of the
/// partial record that it has buffered.
///
/// Lifetime: outlives the SSL object.
/// Thread:   that of the SSL object.
/// Source:   SSL_CTX_set_keylog_callback(3), SSL_CTX_set_msg_callback(3).
class TlsCapture {
 public:
  TlsCapture() = default;
  TlsCapture(const TlsCapture&) = delete;
  TlsCapture& operator=(const TlsCapture&) = delete;

  /// Without this, OpenSSL tells no secret of the context's connections.
  static void Enable(SSL_CTX* context);
  /// Before the handshake. It does nothing unless the context is enabled.
  void Attach(SSL* ssl);
  /// The handshake has succeeded.
  void OnOpen(SSL* ssl);
  /// OpenSSL has taken all these bytes, which follow the handshake.
  void OnInput(std::string_view bytes);
  /// The connection has failed or has been closed by this side. Wipes the secrets.
  void Stop();

  /// Whether a TlsRecordLayer could go on from here.
  bool is_exportable() const { return phase_ == Phase::kOpen && handshake_bytes_held_ == 0; }
  /// REQUIRES: is_exportable(). OpenSSL must not encrypt any more.
  TlsState TakeState();

 private:
  enum class Phase : uint8_t { kOff, kHandshake, kOpen };

  static void OnSecret(const SSL* ssl, const char* line);
  static void OnMessage(int is_sent, int version, int kind, const void* data, size_t size, SSL* ssl,
                        void* capture);
  void OnRecord(bool is_sent, uint8_t type);
  void OnHandshakeMessage(bool is_sent, std::string_view message);

  Phase phase_ = Phase::kOff;
  bool has_send_secret_ = false;
  bool has_receive_secret_ = false;
  uint32_t last_record_bytes_ = 0;  // after the header, of the last one received
  // Of an incomplete message, at most: padding counts, too. OpenSSL does not show these bytes.
  size_t handshake_bytes_held_ = 0;
  TlsState state_;
};

}  // namespace martlet::transport
