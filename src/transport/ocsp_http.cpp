#include "transport/ocsp_http.h"

#include <algorithm>

#include <absl/strings/escaping.h>
#include <openssl/http.h>

#include "transport/tls_context_state.h"

namespace martlet::transport {
namespace {

constexpr int kTimeoutSeconds = 5;  // for each request
constexpr size_t kResponseBytesMax = size_t{64} << 10U;

struct ResponderAddress {
  const char* host;
  const char* port;
  const char* proxy;  // null: as the environment says; empty: none
  std::shared_ptr<const TlsContext> tls;
  PeerCheck peer;
};

// OpenSSL's HTTP client calls this after it has connected, and before it disconnects.
BIO* UpdateTlsFilter(BIO* bio, void* argument, int connects, int uses_tls) {
  if (connects == 0) {
    if (bio == nullptr || ::BIO_method_type(bio) != BIO_TYPE_SSL) return bio;
    BIO* const socket = ::BIO_pop(bio);
    ::BIO_free(bio);
    return socket;
  }
  if (uses_tls == 0) return bio;
  auto& to = *static_cast<ResponderAddress*>(argument);
  if (::OSSL_HTTP_adapt_proxy(to.proxy, nullptr, to.host, 1) != nullptr &&
      ::OSSL_HTTP_proxy_connect(bio, to.host, to.port, nullptr, nullptr, kTimeoutSeconds, nullptr,
                                nullptr) != 1) {
    return nullptr;
  }
  if (to.tls == nullptr) {
    TlsOptions options;
    options.verify = true;
    to.tls = TlsContext::Create(options).value_or(nullptr);
  }
  BIO* const filter = to.tls == nullptr ? nullptr : ::BIO_new(BIO_f_ssl());
  if (filter == nullptr) return nullptr;
  BIO_set_ssl(filter, to.tls->state().NewConnection(to.peer).release(), BIO_CLOSE);
  return ::BIO_push(filter, bio);
}

}  // namespace

std::string SendOcspRequest(std::string url, const std::string& request) {
  if (url.ends_with('/')) url.pop_back();
  char* host = nullptr;
  char* port = nullptr;
  char* path = nullptr;
  int tls = 0;
  if (::OSSL_HTTP_parse_url(url.c_str(), &tls, nullptr, &host, &port, nullptr, &path, nullptr,
                            nullptr) != 1) {
    return {};
  }
  const OpensslPtr<char> owned[] = {OpensslPtr<char>(host), OpensslPtr<char>(port),
                                    OpensslPtr<char>(path)};
  std::string name = host;
  if (name.starts_with('[')) name = name.substr(1, name.size() - 2);
  const bool is_local = name == "localhost" || name == "::1" || name.starts_with("127.");
  ResponderAddress to = {host, port, is_local ? "" : nullptr, nullptr, {{name}, {}, {}}};
  const OpensslPtr<BIO> body(::BIO_new_mem_buf(request.data(), static_cast<int>(request.size())));
  // The response is signed, so its content type does not matter.
  OpensslPtr<BIO> response(::OSSL_HTTP_transfer(nullptr, host, port, path, tls, to.proxy, nullptr,
                                                nullptr, nullptr, UpdateTlsFilter, &to, 0, nullptr,
                                                "application/ocsp-request", body.get(), nullptr, 1,
                                                kResponseBytesMax, kTimeoutSeconds, 0));
  if (response == nullptr) {
    url += "/" + absl::Base64Escape(request);
    response.reset(::OSSL_HTTP_get(url.c_str(), to.proxy, nullptr, nullptr, nullptr,
                                   UpdateTlsFilter, &to, 0, nullptr, nullptr, 1, kResponseBytesMax,
                                   kTimeoutSeconds));
  }
  if (response == nullptr) return {};
  std::string bytes(kResponseBytesMax, '\0');
  const int size = ::BIO_read(response.get(), bytes.data(), static_cast<int>(bytes.size()));
  bytes.resize(static_cast<size_t>(std::max(size, 0)));
  return bytes;
}

}  // namespace martlet::transport
