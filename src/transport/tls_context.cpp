#include "transport/tls_context.h"

#include <cstring>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>

#include <openssl/crypto.h>
#include <openssl/err.h>

#include "base/check.h"
#include "http/curl_session.h"
#include "transport/certificate.h"
#include "transport/certificate_chain.h"
#include "transport/certificate_choice.h"
#include "transport/pem_files.h"
#include "transport/system_trust.h"
#include "transport/tls_capture.h"
#include "transport/tls_context_state.h"
#include "transport/tls_names.h"

namespace martlet::transport {
namespace {

constexpr long kPeerChainBytesMax = 256 << 10;
constexpr int kLoggedCertificatesMax = 10;
constexpr char kSignatureSchemes[] =
    "rsa_pss_rsae_sha256:ecdsa_secp256r1_sha256:ed25519:rsa_pss_rsae_sha384:rsa_pss_rsae_sha512:"
    "rsa_pkcs1_sha256:rsa_pkcs1_sha384:rsa_pkcs1_sha512:ecdsa_secp384r1_sha384:"
    "ecdsa_secp521r1_sha512";
constexpr char kTls13Suites[] =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

absl::Status Invalid(const std::string& text) {
  ::ERR_clear_error();
  return absl::InvalidArgumentError(text);
}

absl::StatusOr<KeyPair> ReadKeyPair(const TlsOptions::Pair& files) {
  const auto certificate = ReadPemFile(files.cert_file);
  if (!certificate.ok()) return certificate.status();
  const auto key = ReadPemFile(files.key_file);
  if (!key.ok()) return key.status();
  return ParseKeyPair(*certificate, *key);
}

absl::Status ReadAuthorities(SSL_CTX* context, const std::string& path) {
  const auto text = ReadPemFile(path);
  if (!text.ok()) return text.status();
  const auto authorities = ParseAuthorities(*text);
  if (!authorities.ok()) return authorities.status();
  for (int i = 0; i < sk_X509_num(authorities->get()); ++i) {
    X509* const authority = sk_X509_value(authorities->get(), i);
    if (::X509_STORE_add_cert(::SSL_CTX_get_cert_store(context), authority) != 1 ||
        ::SSL_CTX_add_client_CA(context, authority) != 1) {
      return Invalid("failed to parse root ca certificate");
    }
  }
  return absl::OkStatus();
}

// Every list is set, so that neither OpenSSL's defaults nor the system's openssl.cnf add to it.
absl::Status SetAlgorithms(SSL_CTX* context, const TlsOptions& options) {
  // Higher levels also refuse certificates that this side only passes on, such as a SHA-1 cross
  // certificate. The lists below and VerifyChain exclude the weak algorithms instead.
  ::SSL_CTX_set_security_level(context, 0);
  const std::string suites = CipherList(options.cipher_suites);
  const std::string groups = GroupList(options.curve_preferences);
  if (groups.empty()) return Invalid("tls: " + std::string(kNoSupportedCurve));
  const bool only_tls13 = options.min_version == "1.3" || suites.empty();
  const bool set =
      ::SSL_CTX_set_min_proto_version(context, only_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION) == 1 &&
      ::SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) == 1 &&
      ::SSL_CTX_set_ciphersuites(context, kTls13Suites) == 1 &&
      (only_tls13 || ::SSL_CTX_set_cipher_list(context, suites.c_str()) == 1) &&
      ::SSL_CTX_set1_groups_list(context, groups.c_str()) == 1 &&
      ::SSL_CTX_set1_sigalgs_list(context, kSignatureSchemes) == 1 &&
      ::SSL_CTX_set1_client_sigalgs_list(context, kSignatureSchemes) == 1;
  return set ? absl::OkStatus() : Invalid("tls: OpenSSL lacks a configured cipher suite or curve");
}

int PresentCertificate(SSL* ssl, void* argument) {
  const auto& pairs = static_cast<const TlsContext::State*>(argument)->pairs;
  if (pairs.empty()) return 1;
  const KeyPair& pair = ChooseKeyPair(ssl, pairs);
  ::SSL_certs_clear(ssl);  // a second hello may lead to another choice
  return ::SSL_use_cert_and_key(ssl, pair.certificate.get(), pair.key.get(), pair.chain.get(), 1);
}

int PresentStaple(SSL* ssl, void* argument) {
  auto& state = *static_cast<TlsContext::State*>(argument);
  const std::lock_guard lock(state.staple_mutex);
  const bool expired = state.staple_ends != 0 && state.staple_ends < ::time(nullptr);
  if (state.staple.empty() || expired || ::SSL_get_certificate(ssl) != state.first_certificate()) {
    return SSL_TLSEXT_ERR_NOACK;
  }
  void* const copy = ::OPENSSL_memdup(state.staple.data(), state.staple.size());
  if (copy == nullptr) return SSL_TLSEXT_ERR_NOACK;
  SSL_set_tlsext_status_ocsp_resp(ssl, copy, static_cast<long>(state.staple.size()));
  return SSL_TLSEXT_ERR_OK;
}

std::string ChainText(const CertificateStack* chain) {
  std::string text;
  for (int i = 0; i < std::min(sk_X509_num(chain), kLoggedCertificatesMax); ++i) {
    const proto::TlsFacts::Certificate one = Describe(sk_X509_value(chain, i));
    text.append(i == 0 ? "" : "; ").append(one.subject).append(" SHA-256: ").append(one.sha256);
  }
  return text;
}

int VerifyPeer(X509_STORE_CTX* lookup, void*) {
  auto* const ssl = static_cast<SSL*>(
      ::X509_STORE_CTX_get_ex_data(lookup, ::SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (::SSL_get_verify_mode(ssl) == SSL_VERIFY_NONE) return 1;
  auto& peer = *static_cast<PeerCheck*>(SSL_get_app_data(ssl));
  const ChainResult result = VerifyChain(lookup, peer.hosts, ::time(nullptr));
  ::ERR_clear_error();  // of paths that led nowhere
  ::X509_STORE_CTX_set_error(lookup, result.code);
  if (result.code != X509_V_OK) {
    peer.error = result.error;
    peer.chain = ChainText(::X509_STORE_CTX_get0_untrusted(lookup));
    return 0;
  }
  if (::SSL_is_server(ssl) == 0) return 1;
  // In TLS 1.2 OpenSSL applies `curve_preferences` to the client's key, too. They are meant for the
  // key exchange, whose curve has been chosen by now.
  if (::SSL_version(ssl) == TLS1_2_VERSION) ::SSL_set1_groups_list(ssl, GroupList({}).c_str());
  return ::SSL_SESSION_set1_ticket_appdata(::SSL_get_session(ssl), &result.valid_until,
                                           sizeof result.valid_until);
}

bool HasExpiredChain(SSL_SESSION* session) {
  if (::SSL_SESSION_get0_peer(session) == nullptr) return false;
  void* data = nullptr;
  size_t size = 0;
  int64_t valid_until = 0;
  ::SSL_SESSION_get0_ticket_appdata(session, &data, &size);
  if (size == sizeof valid_until) std::memcpy(&valid_until, data, size);
  return valid_until < ::time(nullptr);
}

// A resumed session skips VerifyPeer. Only the time can have changed since: each context has its
// own ticket keys, so a ticket is of no use on another port or after a reload.
SSL_TICKET_RETURN CheckTicket(SSL*, SSL_SESSION* session, const unsigned char*, size_t,
                              SSL_TICKET_STATUS status, void* argument) {
  // A certificate may have been revoked since, and the ticket lacks the chain to ask about.
  if (static_cast<const TlsContext::State*>(argument)->options.ocsp_peer.verify) {
    return SSL_TICKET_RETURN_IGNORE;
  }
  const bool decrypted = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
  if (!decrypted || HasExpiredChain(session)) return SSL_TICKET_RETURN_IGNORE_RENEW;
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

void SetUpResumption(SSL_CTX* context, TlsContext::State& state) {
  constexpr std::string_view kSessions = "martlet";
  ::SSL_CTX_set_session_id_context(context,
                                   reinterpret_cast<const unsigned char*>(kSessions.data()),
                                   static_cast<unsigned>(kSessions.size()));
  ::SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);  // it would bypass CheckTicket
  ::SSL_CTX_set_session_ticket_cb(context, nullptr, CheckTicket, &state);
}

}  // namespace

OpensslPtr<SSL> TlsContext::State::NewConnection(PeerCheck& peer) const {
  OpensslPtr<SSL> ssl(::SSL_new(context.get()));
  CHECK(ssl != nullptr && SSL_set_app_data(ssl.get(), &peer) == 1);
  int mode = SSL_VERIFY_NONE;
  if (peer.hosts.empty()) {
    ::SSL_set_accept_state(ssl.get());
    if (options.verify_optional) mode = SSL_VERIFY_PEER;
    if (options.verify) mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  } else {
    ::SSL_set_connect_state(ssl.get());
    if (!options.insecure) mode = SSL_VERIFY_PEER;
    std::string name = peer.hosts.front();
    if (name.ends_with('.')) name.pop_back();  // RFC 6066 section 3; Go refuses such a hello
    if (AddressBytes(name).empty()) SSL_set_tlsext_host_name(ssl.get(), name.c_str());
    ::ERR_clear_error();
  }
  ::SSL_set_verify(ssl.get(), mode, nullptr);
  return ssl;
}

bool TlsContext::State::ShareWith(SSL_CTX* foreign) {
  ::SSL_CTX_set_options(foreign, SSL_OP_NO_RENEGOTIATION);
  ::SSL_CTX_set_max_cert_list(foreign, kPeerChainBytesMax);
  ::SSL_CTX_set_cert_cb(foreign, PresentCertificate, this);
  // Not as its ordinary store, to which the library may add.
  return SSL_CTX_set1_verify_cert_store(foreign, ::SSL_CTX_get_cert_store(context.get())) == 1 &&
         SetAlgorithms(foreign, options).ok();
}

std::string TlsContext::State::VerifyServer(X509_STORE_CTX* lookup, const std::string& host) const {
  if (!options.insecure) {
    const ChainResult result = VerifyChain(lookup, {&host, 1}, ::time(nullptr));
    ::ERR_clear_error();  // of paths that led nowhere
    ::X509_STORE_CTX_set_error(lookup, result.code);
    if (result.code != X509_V_OK) {
      return "tls: failed to verify certificate: " + result.error + " (" +
             ChainText(::X509_STORE_CTX_get0_untrusted(lookup)) + ")";
    }
  }
  proto::TlsFacts facts;
  facts.certificates.push_back(Describe(::X509_STORE_CTX_get0_cert(lookup)));
  return facts.IsPinned(options.pinned_certs) ? "" : "certificate not pinned";
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Create(
    const TlsOptions& options, Secrets secrets, std::shared_ptr<OcspCache> ocsp_cache) {
  // Not at the first handshake, which could find no library, or no descriptor to load it with.
  if (options.ocsp_peer.verify) {
    if (absl::Status loaded = http::LoadCurl(); !loaded.ok()) return loaded;
  }
  auto state = std::make_unique<State>();
  state->options = options;
  state->ocsp_cache = std::move(ocsp_cache);
  for (const TlsOptions::Pair& files : options.certificates) {
    auto pair = ReadKeyPair(files);
    if (!pair.ok()) {
      return Invalid("error parsing X509 certificate/key pair: " +
                     std::string(pair.status().message()));
    }
    state->pairs.push_back(*std::move(pair));
  }
  state->context.reset(::SSL_CTX_new(TLS_method()));
  SSL_CTX* const context = state->context.get();
  if (context == nullptr) return Invalid("tls: out of memory");
  if (absl::Status set = SetAlgorithms(context, options); !set.ok()) return set;
  if (!options.ca_file.empty()) {
    if (absl::Status read = ReadAuthorities(context, options.ca_file); !read.ok()) return read;
  } else if (options.verify || options.verify_optional) {
    TrustSystemAuthorities(::SSL_CTX_get_cert_store(context));
  }
  ::SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                     SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  ::SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  ::SSL_CTX_set_max_cert_list(context, kPeerChainBytesMax);
  ::SSL_CTX_set_cert_cb(context, PresentCertificate, state.get());
  ::SSL_CTX_set_cert_verify_callback(context, VerifyPeer, nullptr);
  SSL_CTX_set_tlsext_status_cb(context, PresentStaple);
  SSL_CTX_set_tlsext_status_arg(context, state.get());
  SetUpResumption(context, *state);
  if (secrets == Secrets::kCaptured) TlsCapture::Enable(context);
  ::ERR_clear_error();
  return std::shared_ptr<const TlsContext>(new TlsContext(std::move(state)));
}

TlsContext::TlsContext(std::unique_ptr<State> state) : state_(std::move(state)) {}
TlsContext::~TlsContext() = default;
const TlsOptions& TlsContext::options() const { return state_->options; }

int64_t TlsContext::not_after() const {
  const X509* const certificate = state_->first_certificate();
  return certificate == nullptr ? 0 : SecondsOf(::X509_get0_notAfter(certificate));
}

void KeepOpensslAtExit() { ::OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

}  // namespace martlet::transport
