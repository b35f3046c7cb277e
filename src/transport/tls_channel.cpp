#include "transport/tls_channel.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include "base/check.h"
#include "transport/certificate.h"
#include "transport/ocsp_peer_check.h"
#include "transport/tls_capture.h"
#include "transport/tls_context_state.h"
#include "transport/tls_names.h"

namespace martlet::transport {
namespace {

constexpr size_t kRecordBytesMax = size_t{16} << 10U;

// The two ends of a connection for the time of one call: OpenSSL reads the bytes where they are,
// and what it writes goes on at once.
struct Pipe {
  std::string_view input;
  Layer::Sink* wire = nullptr;
};

std::string PemOf(const X509* certificate) {
  const OpensslPtr<BIO> text(::BIO_new(::BIO_s_mem()));
  CHECK(text != nullptr && ::PEM_write_bio_X509(text.get(), certificate) == 1);
  char* bytes = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(text.get(), &bytes));
  return {bytes, size};
}

int ReadPipe(BIO* bio, char* out, size_t bytes, size_t* got) {
  auto* const pipe = static_cast<Pipe*>(::BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  *got = std::min(bytes, pipe->input.size());
  if (*got == 0) {
    BIO_set_retry_read(bio);
    return 0;
  }
  std::memcpy(out, pipe->input.data(), *got);
  pipe->input.remove_prefix(*got);
  return 1;
}

int WritePipe(BIO* bio, const char* bytes, size_t size, size_t* written) {
  const auto* const pipe = static_cast<Pipe*>(::BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  CHECK(pipe->wire != nullptr);
  (*pipe->wire)(std::string_view(bytes, size));
  *written = size;
  return 1;
}

long ControlPipe(BIO*, int command, long, void*) {
  return command == BIO_CTRL_FLUSH || command == BIO_CTRL_DUP ? 1 : 0;
}

const BIO_METHOD* PipeMethod() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = ::BIO_meth_new(::BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "pipe");
    CHECK(made != nullptr);
    ::BIO_meth_set_read_ex(made, ReadPipe);
    ::BIO_meth_set_write_ex(made, WritePipe);
    ::BIO_meth_set_ctrl(made, ControlPipe);
    return made;
  }();
  return method;
}

// To look is cheaper than to clear an empty queue.
void ClearErrors() {
  if (::ERR_peek_error() != 0) ::ERR_clear_error();
}

}  // namespace

struct TlsChannel::State {
  PeerCheck peer;
  TlsCapture capture;
  OpensslPtr<SSL> ssl;
  bool is_exported = false;  // somebody else uses the next nonce
  // SSL_is_init_finished turns false again during a key update and after an error.
  bool is_open = false;
  Pipe pipe;
  // The version in the first message, for those that ask for too old ones.
  std::array<unsigned char, 11> hello{};
  size_t hello_bytes = 0;

  End Failure(int result);
  std::string UnsupportedVersions() const;
};

TlsChannel::TlsChannel(std::shared_ptr<const TlsContext> context, std::vector<std::string> hosts)
    : context_(std::move(context)), state_(std::make_unique<State>()) {
  state_->peer.hosts = std::move(hosts);
  state_->ssl = context_->state().NewConnection(state_->peer);
  state_->capture.Attach(state_->ssl.get());
  BIO* const bio = ::BIO_new(PipeMethod());
  CHECK(bio != nullptr);
  ::BIO_set_data(bio, &state_->pipe);
  ::BIO_set_init(bio, 1);
  ::SSL_set_bio(state_->ssl.get(), bio, bio);
}

TlsChannel::~TlsChannel() = default;

void TlsChannel::Begin(Layer::Sink wire) {
  state_->pipe = {{}, &wire};
  ::ERR_clear_error();
  ::SSL_do_handshake(state_->ssl.get());
  ::ERR_clear_error();
}

// TLS 1.0 is 301, and a client that offers a version offers those before it, too.
std::string TlsChannel::State::UnsupportedVersions() const {
  std::string text = "tls: client offered only unsupported versions: [";
  if (hello_bytes == hello.size()) {
    const int latest = std::min<int>(hello[10], 4);
    for (int version = latest; version >= 1; --version) {
      text += (version < latest ? " 30" : "30") + std::to_string(version);
    }
  }
  return text + "]";
}

TlsChannel::End TlsChannel::State::Failure(int result) {
  using enum End::Kind;
  if (::SSL_get_error(ssl.get(), result) == SSL_ERROR_ZERO_RETURN) return {kClosed, "EOF"};
  capture.Stop();
  const unsigned long error = ::ERR_peek_error();
  const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  const char* const words = ::ERR_reason_error_string(error);
  ::ERR_clear_error();
  if (!peer.error.empty()) {
    const bool wrong_host = ::SSL_get_verify_result(ssl.get()) == X509_V_ERR_HOSTNAME_MISMATCH;
    return {wrong_host ? kWrongHost : kBadCertificate,
            "tls: failed to verify certificate: " + peer.error + " (" + peer.chain + ")"};
  }
  if (const int alert = reason - SSL_AD_REASON_OFFSET; alert >= 0 && alert <= UINT8_MAX) {
    return {kAlert, "remote error: tls: " + AlertText(alert)};
  }
  if (hello[0] != SSL3_RT_HANDSHAKE && hello[0] != SSL3_RT_ALERT) {
    return {kNotTls, "tls: first record does not look like a TLS handshake"};
  }
  switch (reason) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return {kOther, "tls: client didn't provide a certificate"};
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
      return {kOther, peer.hosts.empty() ? UnsupportedVersions()
                                         : "tls: server selected unsupported protocol version"};
    case SSL_R_NO_SHARED_CIPHER:
      return {kOther, "tls: no cipher suite supported by both client and server"};
    default:
      return {kOther, std::string("tls: ") + (words == nullptr ? "connection failed" : words)};
  }
}

std::optional<TlsChannel::End> TlsChannel::Read(std::string_view bytes, Layer::Sink plain,
                                                Layer::Sink wire) {
  State& state = *state_;
  if (state.is_exported) return End{End::Kind::kOther, "tls: connection failed"};
  SSL* const ssl = state.ssl.get();
  for (const char c : bytes) {
    if (state.hello_bytes == state.hello.size()) break;
    state.hello[state.hello_bytes++] = static_cast<unsigned char>(c);
  }
  state.pipe = {bytes, &wire};
  ClearErrors();
  if (!is_open()) {
    if (state.peer.hosts.empty() && context_->options().certificates.empty()) {
      return End{End::Kind::kOther, "tls: no certificates configured"};
    }
    const int done = ::SSL_do_handshake(ssl);
    if (done != 1) {
      if (::SSL_get_error(ssl, done) == SSL_ERROR_WANT_READ) return std::nullopt;
      return state.Failure(done);
    }
    const std::vector<std::string>& pins = context_->options().pinned_certs;
    if (!pins.empty() && !Facts().IsPinned(pins)) {
      return End{End::Kind::kOther, "certificate not pinned"};
    }
    state.is_open = true;
    state.capture.OnOpen(ssl);
    ::ERR_clear_error();
  }
  const std::string_view records = state.pipe.input;
  std::array<char, kRecordBytesMax> buffer;
  // A call that finds nothing would still allocate and free a buffer.
  do {
    size_t got = 0;
    const int done = ::SSL_read_ex(ssl, buffer.data(), buffer.size(), &got);
    if (done != 1) {
      if (::SSL_get_error(ssl, done) != SSL_ERROR_WANT_READ) return state.Failure(done);
      break;
    }
    plain({buffer.data(), got});
    // It may have written.
    state.pipe.wire = &wire;
  } while (!state.pipe.input.empty() || ::SSL_has_pending(ssl) == 1);
  state.capture.OnInput(records);
  return std::nullopt;
}

void TlsChannel::Write(std::span<const iovec> plain, Layer::Sink wire) {
  if (state_->is_exported) return;
  state_->pipe.wire = &wire;
  SSL* const ssl = state_->ssl.get();
  std::array<char, kRecordBytesMax> record;  // few records for many small parts
  size_t filled = 0;
  const auto flush = [&](const char* bytes, size_t size) {
    size_t written = 0;
    ClearErrors();
    // Only a connection that has failed before takes nothing.
    if (size > 0 && ::SSL_write_ex(ssl, bytes, size, &written) != 1) state_->capture.Stop();
  };
  for (const iovec& part : plain) {
    std::string_view rest(static_cast<const char*>(part.iov_base), part.iov_len);
    while (!rest.empty()) {
      if (filled == 0 && rest.size() >= record.size()) {
        flush(rest.data(), record.size());
        rest.remove_prefix(record.size());
        continue;
      }
      const size_t count = std::min(rest.size(), record.size() - filled);
      std::memcpy(record.data() + filled, rest.data(), count);
      rest.remove_prefix(count);
      filled += count;
      if (filled < record.size()) continue;
      flush(record.data(), std::exchange(filled, 0));
    }
  }
  flush(record.data(), filled);
}

void TlsChannel::Close(Layer::Sink wire) {
  state_->pipe.wire = &wire;
  ::ERR_clear_error();
  if (is_open() && !state_->is_exported) ::SSL_shutdown(state_->ssl.get());
  ::ERR_clear_error();
  state_->capture.Stop();
}

bool TlsChannel::is_exportable() const { return state_->capture.is_exportable(); }

TlsState TlsChannel::TakeState() {
  state_->is_exported = true;
  return state_->capture.TakeState();
}

bool TlsChannel::is_open() const { return state_->is_open; }

std::unique_ptr<OcspPeerCheck> TlsChannel::NewOcspCheck() const {
  const TlsContext::State& context = context_->state();
  if (!context.options.ocsp_peer.verify) return nullptr;
  return std::make_unique<OcspPeerCheck>(context.options.ocsp_peer, context.ocsp_cache,
                                         ::SSL_get0_verified_chain(state_->ssl.get()));
}

proto::TlsFacts TlsChannel::Facts() const {
  const SSL* const ssl = state_->ssl.get();
  proto::TlsFacts facts;
  facts.version = ::SSL_version(ssl) == TLS1_3_VERSION ? "1.3" : "1.2";
  facts.cipher_suite = GoSuiteName(::SSL_get_cipher_name(ssl));
  X509* const own = ::SSL_get0_peer_certificate(ssl);
  if (own == nullptr) return facts;
  facts.certificates.push_back(Describe(own));
  // On the server's side the chain lacks the client's own certificate.
  const STACK_OF(X509)* const chain = ::SSL_get_peer_cert_chain(ssl);
  for (int i = ::SSL_is_server(ssl) == 1 ? 0 : 1; i < sk_X509_num(chain); ++i) {
    facts.certificates.push_back(Describe(sk_X509_value(chain, i)));
  }
  if (::SSL_is_server(ssl) != 1) return facts;
  // A server asks only for certificates that it verifies. A resumed session has kept just the
  // first.
  const CertificateStack* const verified = ::SSL_get0_verified_chain(ssl);
  facts.chain.push_back(PemOf(own));
  for (int i = 1; i < sk_X509_num(verified); ++i)
    facts.chain.push_back(PemOf(sk_X509_value(verified, i)));
  return facts;
}

}  // namespace martlet::transport
