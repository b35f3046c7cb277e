// The OpenSSL side of a TlsContext, for this folder only.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "transport/certificate_files.h"
#include "transport/openssl.h"
#include "transport/tls_context.h"

namespace martlet::transport {

/// The verification of one connection's peer. It outlives the SSL object.
struct PeerCheck {
  std::vector<std::string> hosts;  // of a server, which needs one of them; empty for a client
  std::string error;               // why the certificate was refused
  std::string chain;               // the refused certificates, for the log
};

struct TlsContext::State {
  /// Connects if `peer` has hosts, else accepts.
  OpensslPtr<SSL> NewConnection(PeerCheck& peer) const;
  /// Gives the context of another library's client these algorithms, authorities and certificates.
  /// This object must outlive it.
  bool ShareWith(SSL_CTX* foreign);
  /// For such a client: why the server's certificate is refused, or empty.
  std::string VerifyServer(X509_STORE_CTX* lookup, const std::string& host) const;
  /// Null: there is none.
  X509* first_certificate() const { return pairs.empty() ? nullptr : pairs[0].certificate.get(); }

  TlsOptions options;
  OpensslPtr<SSL_CTX> context;
  std::vector<KeyPair> pairs;
  std::shared_ptr<OcspCache> ocsp_cache;  // null: none

  // Of the first certificate: see stapling.h. Read by handshakes on any thread.
  std::mutex staple_mutex;
  std::string staple;
  int64_t staple_ends = 0;  // seconds since 1970
};

}  // namespace martlet::transport
