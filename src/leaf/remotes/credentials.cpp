#include "leaf/remotes/credentials.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "auth/jwt.h"
#include "auth/nkey.h"
#include "auth/user_claims.h"
#include "base/ascii.h"

namespace martlet::leaf {
namespace {

bool IsKeyText(std::string_view line) {
  return std::ranges::all_of(line, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '-' ||
           c == '_' || c == '.' || c == '=';
  });
}

// Keeps the first of each kind.
void TakeBlock(std::string block, CredentialsRead& read) {
  if (block.starts_with("eyJ")) {
    if (read.jwt.empty()) read.jwt = std::move(block);
  } else if (block.starts_with('S') && read.seed.empty()) {
    read.seed = std::move(block);
  }
}

std::string FaultOfCredentials(const CredentialsRead& read) {
  if (read.jwt.empty()) return "malformed: it has no user JWT (BEGIN NATS USER JWT)";
  if (read.seed.empty()) return "malformed: it has no seed (BEGIN USER NKEY SEED)";
  if (std::ranges::count(read.jwt, '.') != 2) return "has malformed user jwt";
  const std::optional<auth::Nkey> seed = auth::DecodeSeed(read.seed);
  if (!seed) return "has malformed seed";
  return seed->kind == auth::NkeyKind::kUser ? "" : "has a seed that is not a user's";
}

}  // namespace

CredentialsRead ParseCredentials(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  CredentialsRead read;
  std::string block;
  bool in_block = false;  // only lines of a key have come since a line of dashes
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view line = base::Trim(text.substr(0, end), " \t");
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.size() > 6 && line.starts_with("---") && line.ends_with("---")) {
      if (in_block) TakeBlock(block, read);
      block.clear();
      in_block = true;
    } else if (in_block && IsKeyText(line)) {
      block += line;
    } else {
      in_block = false;
    }
  }
  std::string fault = FaultOfCredentials(read);
  if (fault.empty()) return read;
  return {.dial = 0, .jwt = {}, .seed = {}, .error = std::move(fault)};
}

bool HasRestrictions(std::string_view jwt) {
  const absl::StatusOr<auth::Jwt> token = auth::DecodeJwt(jwt);
  if (!token.ok()) return false;
  const absl::StatusOr<auth::UserClaims> user = auth::ReadUserClaims(*token);
  if (!user.ok()) return false;
  const PermissionRules& rules = user->terms.permissions;
  const auto restricts = [](const SubjectRules& side) {
    return !side.allow.empty() || !side.deny.empty();
  };
  return restricts(rules.publish) || restricts(rules.subscribe) || rules.replies.has_value();
}

}  // namespace martlet::leaf
