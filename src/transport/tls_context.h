// Certificates and settings of a port that speaks TLS.
#pragma once

#include <cstdint>
#include <memory>

#include <absl/status/statusor.h>

#include <martlet/options.h>

namespace martlet::transport {

/// Keeps exit() from freeing OpenSSL's tables under a thread that still uses them, such as one that
/// waits for an OCSP responder. It has an effect only before the first use of OpenSSL.
void KeepOpensslAtExit();

class OcspCache;

/// Read once, and shared by all connections of the port. Never changes; a reload creates another
/// one.
///
/// Thread: any.
/// Source: docs/internals/spec/tls-and-websocket.md section 1.
class TlsContext {
 public:
  /// Whether the secrets of TLS 1.3 connections are taken from OpenSSL, for an upgrade in place.
  enum class Secrets : uint8_t { kNotCaptured, kCaptured };

  /// Reads the files in `options`. The errors are in the reference's words. Without a `ca_file`,
  /// `verify` and `verify_optional` load the system's authorities. `ocsp_peer` keeps responses in
  /// `ocsp_cache`, unless that is null.
  static absl::StatusOr<std::shared_ptr<const TlsContext>> Create(
      const TlsOptions& options, Secrets secrets = Secrets::kNotCaptured,
      std::shared_ptr<OcspCache> ocsp_cache = nullptr);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  const TlsOptions& options() const;
  /// When the first certificate expires, in seconds since 1970. 0: there is none.
  int64_t not_after() const;

  /// Defined in tls_context_state.h, which keeps OpenSSL's headers out of other folders.
  struct State;
  State& state() const { return *state_; }

 private:
  explicit TlsContext(std::unique_ptr<State> state);
  const std::unique_ptr<State> state_;
};

}  // namespace martlet::transport
