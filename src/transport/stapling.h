// Signed answers about the server's own certificate (OCSP stapling).
#pragma once

#include <cstdint>
#include <string>

#include <absl/status/status.h>

#include <martlet/options.h>

#include "transport/tls_context.h"

namespace martlet::transport {

/// A responder's answer about the first certificate of a context. Clients that request it get it in
/// the handshake, and need not contact the responder.
///
/// Thread:  any; a connection may begin a handshake meanwhile.
/// Source:  docs/internals/spec/tls-and-websocket.md section 1.8; reference server/ocsp.go.
class Stapling {
 public:
  struct Answer {
    absl::Status status;      // why there is none
    std::string verdict;      // "good", "revoked" or "unknown"
    int64_t next_update = 0;  // seconds since 1970; 0: the responder does not say
  };

  /// Whether connections are to be shown an answer.
  static bool IsWanted(const TlsContext& context, const StaplingOptions& options);
  /// Whether the server must not run with a certificate that is not good.
  static bool IsStrict(const TlsContext& context, const StaplingOptions& options);
  /// Asks the responder, and shows its answer from then on. Blocks for some seconds at most.
  static Answer Fetch(const TlsContext& context, const StaplingOptions& options);
  /// Takes over the answer of another context with the same certificate, if it is still valid.
  static bool Inherit(const TlsContext& context, const TlsContext& from);
  /// The expiry of the answer, in seconds since 1970. 0: unknown, or there is no answer.
  static int64_t NextUpdate(const TlsContext& context);

 private:
  static void Show(const TlsContext& context, std::string staple, int64_t ends);
};

}  // namespace martlet::transport
