// A user's JWT, from its envelope to the permissions that its account grants.
//
// Input: lines. The first is taken as a token, and as the members of a JWT that is then signed, so
// that the code behind the signature is reached. The second is the template of a scoped key, and
// the third the account's default permissions. Held to be true: no unsigned token is accepted;
// permissions have only valid entries; a template without wildcards gains none.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "auth/callout_messages.h"
#include "auth/jwt.h"
#include "auth/jwt_users.h"
#include "base/check.h"

namespace martlet::auth {
namespace {

constexpr int64_t kNow = 1'800'000'000;

std::string TakeLine(std::string_view& text) {
  const std::string line(text.substr(0, text.find('\n')));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line;
}

void Grant(const UserClaims& user, const AccountClaims& account, bool may_have_wildcards) {
  const auto terms = TermsInAccount(user, account);
  if (!terms.ok()) return;
  const PermissionRules& rules = terms->permissions;
  for (const SubjectRules* side : {&rules.publish, &rules.subscribe}) {
    for (const std::string& entry : side->deny) CHECK(IsPermissionEntry(entry, true));
    for (const std::string& entry : side->allow) {
      CHECK(IsPermissionEntry(entry, side == &rules.subscribe));
      CHECK(may_have_wildcards || entry.find_first_of("*>") == entry.npos);
    }
  }
  const Permissions permissions(rules);
  permissions.MayPublish("a.b");
  permissions.NeedsFilter("a.>", "q");
  const auto ends = CheckArrival(user, *terms, {"10.1.2.3", "STANDARD", kNow});
  CHECK(!ends.ok() || *ends == 0 || *ends >= kNow);
}

void Check(std::string_view text) {
  static const ServerIdentity kServer = NewServerIdentity();
  static const Nkey kSeed = {NkeyKind::kAccount, {1}};
  static const std::string kIssuer = EncodePublicKey(PublicKeyOf(kSeed));
  static const std::string kUser = EncodePublicKey({NkeyKind::kUser, {2}});
  const std::string members = TakeLine(text);
  const bool may_have_wildcards = text.find_first_of("*>\\") != text.npos;
  LooksLikeUserJwt(members);
  CHECK(!DecodeJwt(members).ok());
  CHECK(!ReadCalloutResponse(members, kUser, {"A", kIssuer, kServer.xkey}, kServer, kNow).ok());

  const std::string token = EncodeJwt(R"({"iss":")" + kIssuer + R"(","sub":")" + kUser +
                                          R"(","aud":")" + kServer.id + "\"," + members + "}",
                                      kSeed);
  const auto jwt = DecodeJwt(token);
  if (!jwt.ok()) return;
  if (jwt->type == "authorization_response") {
    CHECK(!ReadCalloutResponse(token, kUser, {"A", kIssuer}, kServer, kNow).ok());
  }
  auto user = ReadUserClaims(*jwt);
  if (!user.ok()) return;
  AccountClaims account = {.name = user->name, .tags = user->tags};
  account.signing_keys["scoped"] = {.is_scoped = true, .user_template = TakeLine(text)};
  account.default_permissions = TakeLine(text);
  Grant(*user, account, true);
  user->issuer_account = user->issuer;
  user->issuer = "scoped";
  user->terms = {};
  Grant(*user, account, may_have_wildcards);
}

}  // namespace
}  // namespace martlet::auth

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::auth::Check({reinterpret_cast<const char*>(data), size});
  return 0;
}
