// The envelope that all NATS JWTs share. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include "auth/nkey.h"

namespace martlet::auth {

inline constexpr size_t kJwtBytesMax = size_t{1} << 20;

/// A token whose signature is that of its issuer. Whether the issuer is trusted, and whether the
/// token is valid now, is the caller's question.
struct Jwt {
  std::string claims;  // the whole JSON object
  std::string nats;    // its member `nats`; "{}" if there is none
  std::string type;    // "operator", "account", "user", "activation", ...
  int64_t version = 1;
  std::string id, issuer, subject, audience, name;
  NkeyKind issuer_kind = NkeyKind::kUser;
  int64_t issued_at = 0;  // Unix seconds, as the next two; 0: not given
  int64_t expires = 0;
  int64_t not_before = 0;

  bool IsValidAt(int64_t now) const {
    return (expires <= 0 || now <= expires) && now >= not_before;
  }
};

enum class Signatures : uint8_t {
  kCheck,
  kProven,  // this server has checked them before an upgrade
};

/// The token as it is stored and compared. One from a file often has a line end, and Go's decoder
/// skips those. They can only stand in or behind the signature, which covers the rest.
std::string WithoutLineEnds(std::string_view token);

/// The error says what is wrong, without any part of the token.
absl::StatusOr<Jwt> DecodeJwt(std::string_view token, Signatures signatures = Signatures::kCheck);

/// The same without a look at the signature, for a token whose signature is checked elsewhere.
absl::StatusOr<Jwt> PeekJwt(std::string_view token);

/// Whether the token says that it is a user's. Nothing is verified.
bool LooksLikeUserJwt(std::string_view token);

/// `claims` is a JSON object whose `iss` is the public key of `seed`.
std::string EncodeJwt(std::string_view claims, const Nkey& seed);

}  // namespace martlet::auth
