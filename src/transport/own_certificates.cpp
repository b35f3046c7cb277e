#include "transport/own_certificates.h"

#include <algorithm>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/check.h"
#include "transport/certificate.h"
#include "transport/certificate_chain.h"
#include "transport/tls_context_state.h"

namespace martlet::transport {
namespace {

ChainResult VerifyOwn(const TlsContext& context, const KeyPair& pair, bool as_server,
                      std::span<const std::string> hosts, int64_t now) {
  const OpensslPtr<X509_STORE_CTX> lookup(::X509_STORE_CTX_new());
  X509_STORE* const trusted = ::SSL_CTX_get_cert_store(context.state().context.get());
  CHECK(lookup != nullptr && ::X509_STORE_CTX_init(lookup.get(), trusted, pair.certificate.get(),
                                                   pair.chain.get()) == 1);
  ChainResult result = !as_server      ? VerifyChain(lookup.get(), {}, now)
                       : hosts.empty() ? FindPath(lookup.get(), XKU_SSL_SERVER, now)
                                       : VerifyChain(lookup.get(), hosts, now);
  ::ERR_clear_error();
  return result;
}

// Only the direct issuer counts: clients may not need the later ones, such as a cross certificate.
int64_t IssuerExpiry(const KeyPair& pair) {
  int64_t last = 0;
  for (int i = 0; i < sk_X509_num(pair.chain.get()); ++i) {
    X509* const issuer = sk_X509_value(pair.chain.get(), i);
    if (::X509_check_issued(issuer, pair.certificate.get()) == X509_V_OK)
      last = std::max(last, SecondsOf(::X509_get0_notAfter(issuer)));
  }
  ::ERR_clear_error();
  return last == 0 ? INT64_MAX : last;
}

int64_t ExpiryOf(const TlsContext& context, const KeyPair& pair, int64_t now) {
  const int64_t own = SecondsOf(::X509_get0_notAfter(pair.certificate.get()));
  int64_t end = std::min(own, IssuerExpiry(pair));  // if `ca_file` has no path
  // A renewed authority may be listed beside the old one, and takes over when that expires.
  for (int64_t at = now; at <= own; at = end + 1) {
    const ChainResult path = VerifyOwn(context, pair, /*as_server=*/true, {}, at);
    if (path.code != X509_V_OK || path.valid_until < at) break;
    end = path.valid_until;
  }
  return end;
}

}  // namespace

int64_t FirstExpiry(const TlsContext& context, int64_t now) {
  int64_t first = INT64_MAX;
  for (const KeyPair& pair : context.state().pairs)
    first = std::min(first, ExpiryOf(context, pair, now));
  return first == INT64_MAX ? 0 : first;
}

std::string OwnCertificateError(const TlsContext& context, std::span<const std::string> hosts,
                                int64_t now) {
  for (const bool as_server : {false, true}) {
    if (as_server && context.options().insecure) break;
    std::string error;
    for (const KeyPair& pair : context.state().pairs) {
      error = VerifyOwn(context, pair, as_server, hosts, now).error;
      if (error.empty()) break;
    }
    if (!error.empty()) return error;
  }
  return {};
}

}  // namespace martlet::transport
