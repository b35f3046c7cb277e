// Keys that issue JWTs for tests.
#pragma once

#include <cstdint>
#include <string>

#include "auth/jwt.h"
#include "auth/nkey.h"

namespace martlet::resolver {

struct Signer {
  explicit Signer(auth::NkeyKind kind)
      : seed(auth::NewSeed(kind)), key(auth::EncodePublicKey(auth::PublicKeyOf(seed))) {}

  /// `nats` and `top` are members, each with a comma after it.
  std::string Issue(const std::string& type, const std::string& subject, const std::string& nats,
                    int64_t issued_at = 1, const std::string& top = "") const {
    return auth::EncodeJwt("{" + top + R"("iss":")" + key + R"(","sub":")" + subject +
                               R"(","iat":)" + std::to_string(issued_at) + R"(,"nats":{)" + nats +
                               R"("version":2,"type":")" + type + R"("}})",
                           seed);
  }

  auth::Nkey seed;
  std::string key;
};

}  // namespace martlet::resolver
