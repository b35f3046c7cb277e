#include "transport/tls_capture.h"

#include <algorithm>
#include <cstring>
#include <string>

#include <openssl/crypto.h>

#include "base/check.h"

namespace martlet::transport {
namespace {

int CaptureIndex() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

}  // namespace

void TlsCapture::Enable(SSL_CTX* context) { ::SSL_CTX_set_keylog_callback(context, OnSecret); }

void TlsCapture::Attach(SSL* ssl) {
  if (::SSL_CTX_get_keylog_callback(::SSL_get_SSL_CTX(ssl)) != OnSecret) return;
  CHECK(::SSL_set_ex_data(ssl, CaptureIndex(), this) == 1);
  // So that the handshake takes no byte beyond its last record.
  ::SSL_set_read_ahead(ssl, 0);
  ::SSL_set_msg_callback(ssl, OnMessage);
  SSL_set_msg_callback_arg(ssl, this);
  state_.is_server = ::SSL_is_server(ssl) == 1;
  phase_ = Phase::kHandshake;
}

// The line has a label, the client's random and the secret in hex. OpenSSL tells a secret when it
// begins to use it, so the next record is its first.
void TlsCapture::OnSecret(const SSL* ssl, const char* line) {
  auto* const capture = static_cast<TlsCapture*>(::SSL_get_ex_data(ssl, CaptureIndex()));
  if (capture == nullptr || capture->phase_ != Phase::kHandshake) return;
  const bool is_of_server = std::string_view(line).starts_with("SERVER_TRAFFIC_SECRET_0 ");
  if (!is_of_server && !std::string_view(line).starts_with("CLIENT_TRAFFIC_SECRET_0 ")) return;
  const bool is_own = is_of_server == capture->state_.is_server;
  TlsState::Direction& direction = is_own ? capture->state_.send : capture->state_.receive;
  direction.sequence = 0;
  size_t bytes = 0;
  (is_own ? capture->has_send_secret_ : capture->has_receive_secret_) =
      ::OPENSSL_hexstr2buf_ex(direction.secret.data(), direction.secret.size(), &bytes,
                              std::strrchr(line, ' ') + 1, '\0') == 1;
}

void TlsCapture::OnOpen(SSL* ssl) {
  if (phase_ != Phase::kHandshake) return;
  const uint16_t suite = ::SSL_CIPHER_get_protocol_id(::SSL_get_current_cipher(ssl));
  if (::SSL_version(ssl) != TLS1_3_VERSION || !TlsState::IsSuite(suite) || !has_send_secret_ ||
      !has_receive_secret_) {
    ::SSL_set_msg_callback(ssl, nullptr);
    return Stop();
  }
  state_.suite = static_cast<TlsState::Suite>(suite);
  const unsigned code = ::SSL_SESSION_get_max_fragment_length(::SSL_get_session(ssl));
  if (code >= TLSEXT_max_fragment_length_512 && code <= TLSEXT_max_fragment_length_4096)
    state_.content_bytes_max = 256U << code;
  phase_ = Phase::kOpen;
}

void TlsCapture::OnMessage(int is_sent, int /*version*/, int kind, const void* data, size_t size,
                           SSL* /*ssl*/, void* capture) {
  auto& self = *static_cast<TlsCapture*>(capture);
  if (self.phase_ == Phase::kOff || size == 0) return;
  const auto* const bytes = static_cast<const uint8_t*>(data);
  if (kind == SSL3_RT_INNER_CONTENT_TYPE) {
    self.OnRecord(is_sent != 0, bytes[0]);
  } else if (kind == SSL3_RT_HANDSHAKE) {
    self.OnHandshakeMessage(is_sent != 0, {static_cast<const char*>(data), size});
  } else if (kind == SSL3_RT_HEADER && is_sent == 0 && size == TlsState::kHeaderBytes) {
    self.last_record_bytes_ = uint32_t{bytes[3]} << 8U | bytes[4];
  }
}

// Of each encrypted record, before the messages in it.
void TlsCapture::OnRecord(bool is_sent, uint8_t type) {
  ++(is_sent ? state_.send : state_.receive).sequence;
  if (is_sent) return;
  // OpenSSL refuses other content within a message.
  handshake_bytes_held_ = type != SSL3_RT_HANDSHAKE ? 0
                                                    : handshake_bytes_held_ + last_record_bytes_ -
                                                          TlsState::kTagBytes - 1;
}

void TlsCapture::OnHandshakeMessage(bool is_sent, std::string_view message) {
  const bool is_update = message.front() == SSL3_MT_KEY_UPDATE;
  if (!is_sent) {
    const bool ends_record = is_update || message.front() == SSL3_MT_FINISHED;
    handshake_bytes_held_ -=
        ends_record ? handshake_bytes_held_ : std::min(handshake_bytes_held_, message.size());
  }
  if (!is_update) return;
  if (phase_ != Phase::kOpen || !state_.UpdateSecret(is_sent ? state_.send : state_.receive))
    return Stop();
  // OpenSSL answers with its next output.
  if (is_sent) {
    state_.due_update = TlsState::Update::kNone;
  } else if (message.back() == SSL_KEY_UPDATE_REQUESTED) {
    state_.due_update = TlsState::Update::kNotRequesting;
  }
}

void TlsCapture::OnInput(std::string_view bytes) {
  if (phase_ != Phase::kOpen) return;
  std::string& partial = state_.partial_record;
  for (size_t size = state_.NextRecordBytes(bytes); partial.size() + bytes.size() >= size;
       size = state_.NextRecordBytes(bytes)) {
    bytes.remove_prefix(size - partial.size());
    if (!partial.empty()) std::string().swap(partial);
  }
  partial += bytes;
}

void TlsCapture::Stop() {
  phase_ = Phase::kOff;
  state_.send.Wipe();
  state_.receive.Wipe();
}

TlsState TlsCapture::TakeState() {
  CHECK(is_exportable());
  TlsState taken = state_;
  Stop();
  return taken;
}

}  // namespace martlet::transport
