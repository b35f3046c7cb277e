#include "config/operator_claims.h"

#include "auth/jwt.h"
#include "json/reader.h"

namespace martlet::config {

absl::StatusOr<OperatorClaims> DecodeOperator(std::string_view token) {
  const absl::StatusOr<auth::Jwt> jwt = auth::DecodeJwt(token);
  if (!jwt.ok()) return jwt.status();
  if (jwt->type != "operator") return absl::InvalidArgumentError("not operator claim");
  if (jwt->issuer_kind != auth::NkeyKind::kOperator) {
    return absl::InvalidArgumentError("unable to validate expected prefixes - [operator]");
  }
  OperatorClaims out;
  out.trusted = {.key = jwt->subject,
                 .name = jwt->name,
                 .jwt = std::string(token),
                 .signing_keys = {},
                 .strict_signing_keys = false,
                 .expires = jwt->expires};
  out.is_self_signed = jwt->issuer == jwt->subject;
  out.not_before = jwt->not_before;
  bool good = true;
  const auto read =
      json::ReadObject(jwt->nats, [&](std::string_view name, const json::Value& value) {
        const auto is = [&](std::string_view field, json::Kind kind) {
          if (value.kind == json::Kind::kNull || !json::NameMatches(name, field)) return false;
          good &= value.kind == kind;
          return good;
        };
        if (is("system_account", json::Kind::kString)) out.system_account = value.text;
        if (is("account_server_url", json::Kind::kString)) out.account_server_url = value.text;
        if (is("assert_server_version", json::Kind::kString)) out.server_version_min = value.text;
        if (is("strict_signing_key_usage", json::Kind::kBool)) {
          out.trusted.strict_signing_keys = value.boolean;
        }
        if (!is("signing_keys", json::Kind::kArray)) return;
        out.trusted.signing_keys.clear();
        const auto keys = json::ReadArray(value.text, [&](const json::Value& key) {
          good &= key.kind == json::Kind::kString;
          out.trusted.signing_keys.emplace_back(key.text);
        });
        good &= keys.ok();
      });
  if (!read.ok() || !good) return absl::InvalidArgumentError("invalid operator claims");
  return out;
}

}  // namespace martlet::config
