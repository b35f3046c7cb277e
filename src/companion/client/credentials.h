// Signatures with which a client proves its identity.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include "companion/client/target.h"

namespace martlet::client {

/// A user's JWT and nkey. Both are optional.
class Credentials {
 public:
  /// Reads the credentials file or nkey seed file in `target`. Returns empty credentials if there
  /// is none.
  static absl::StatusOr<Credentials> Load(const Target& target);

  Credentials() = default;

  bool empty() const { return seed_.empty(); }
  const std::string& jwt() const { return jwt_; }
  /// The public nkey ("U..."), or an empty text without a seed.
  const std::string& public_key() const { return public_key_; }
  /// Signs the server's nonce. The result is in base64url without padding, as in CONNECT.
  std::string Sign(std::string_view nonce) const;

 private:
  std::string jwt_;
  std::string public_key_;
  std::string seed_;  // the raw 32 bytes
};

}  // namespace martlet::client
