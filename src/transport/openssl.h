// Definitions that the users of OpenSSL share.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <openssl/ssl.h>
#include <openssl/x509.h>

#include "transport/tls_context.h"

namespace martlet::transport {

struct FreeOpenssl {
  void operator()(SSL_CTX* context) const { ::SSL_CTX_free(context); }
  void operator()(SSL* ssl) const { ::SSL_free(ssl); }
  void operator()(X509* certificate) const { ::X509_free(certificate); }
};
template <class Object>
using OpensslPtr = std::unique_ptr<Object, FreeOpenssl>;

struct TlsContext::State {
  TlsOptions options;
  // One for each certificate. Without any, the first one has none, and every handshake fails.
  std::vector<OpensslPtr<SSL_CTX>> contexts;

  static int ShowStaple(SSL* ssl, void* state);
  // Of the first certificate: see stapling.h. Read by handshakes on any thread.
  std::mutex staple_mutex;
  std::string staple;
  int64_t staple_ends = 0;  // seconds since 1970
};

}  // namespace martlet::transport
