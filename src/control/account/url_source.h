// The server behind a URL resolver.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "base/url.h"
#include "transport/tls_context.h"

namespace martlet::control {

/// Thread: any; it never changes.
/// Bound:  a response has at most twice the size of a JWT.
class UrlSource {
 public:
  /// Reads the files of `resolver_tls`.
  static absl::StatusOr<std::shared_ptr<const UrlSource>> Create(const ResolverOptions& options);

  /// Blocks until `due_ns` of the monotonic clock, and longer only while it waits for a name
  /// server. Each call has its own connection.
  absl::StatusOr<std::string> Fetch(std::string_view account, uint64_t due_ns) const;

 private:
  base::Url url_;                                     // its path ends with a slash
  std::shared_ptr<const transport::TlsContext> tls_;  // null: http without `resolver_tls`
};

}  // namespace martlet::control
