#include "accounts.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/substitute.h>

#include "../unit/resolver/signer.h"

namespace martlet::simulator {
namespace {

constexpr const char* kAccounts = R"(
system_account: SYS
accounts {
  APP {
    jetstream: enabled
    users: [{user: app, password: app},
            {user: limited, password: limited,
             permissions {publish {deny: events.secret}, subscribe {deny: events.secret}}}]
    exports: [{stream: "events.*"}, {service: echo}]
  }
  IMPORTER {
    users: [{user: importer, password: importer}]
    imports: [{stream {account: APP, subject: "events.*"}, prefix: app},
              {service {account: APP, subject: echo}}]
  }
  STRANGER { users: [{user: stranger, password: stranger}] }
  SYS { users: [{user: sys, password: sys}] }
}
)";

// The same as claims.
constexpr const char* kUserLimits = R"("subs":-1,"data":-1,"payload":-1,)";
constexpr const char* kAccountLimits =
    R"("imports":-1,"exports":-1,"wildcards":true,"conn":-1,"leaf":-1)";
constexpr const char* kStreamLimits =
    R"("mem_storage":-1,"disk_storage":-1,"streams":-1,"consumer":-1,)";
constexpr const char* kDenials =
    R"("pub":{"deny":["events.secret"]},"sub":{"deny":["events.secret"]},)";
constexpr const char* kExports =
    R"("exports":[{"type":"stream","subject":"events.*"},{"type":"service","subject":"echo"}],)";
constexpr const char* kImports = R"("imports":[
  {"type":"stream","account":"$0","subject":"events.*","local_subject":"app.events.*"},
  {"type":"service","account":"$0","subject":"echo"}],)";

constexpr const char* kCredentials = R"(-----BEGIN NATS USER JWT-----
$0
------END NATS USER JWT------

-----BEGIN USER NKEY SEED-----
$1
------END USER NKEY SEED------
)";

}  // namespace

Accounts Accounts::InConfig() { return {kAccounts}; }

Accounts Accounts::AsJwts(Chance chance, bool may_push) {
  using resolver::Signer;
  const Signer owner(auth::NkeyKind::kOperator);
  Accounts all;
  std::map<std::string, std::string> issued;
  const auto add_user = [&](const Signer& account, const std::string& name, const char* claims) {
    const Signer user(auth::NkeyKind::kUser);
    all.jwts[name] = account.Issue("user", user.key,
                                   absl::StrCat(R"("bearer_token":true,)", kUserLimits, claims));
    if (name == "app")
      all.credentials = absl::Substitute(kCredentials, all.jwts[name], auth::EncodeSeed(user.seed));
  };
  const auto add_account = [&](const char* user, const char* limits, const std::string& claims) {
    Signer account(auth::NkeyKind::kAccount);
    issued[account.key] = owner.Issue(
        "account", account.key,
        absl::StrCat(R"("limits":{)", limits, kUserLimits, kAccountLimits, "},", claims));
    add_user(account, user, "");
    return account;
  };
  const Signer app = add_account("app", kStreamLimits, kExports);
  add_user(app, "limited", kDenials);
  add_account("importer", "", absl::Substitute(kImports, app.key));
  add_account("stranger", "", "");
  const Signer system = add_account("sys", "", "");
  const bool is_in_memory = chance.OneIn(4);
  all.config = absl::Substitute("operator: \"$0\"\nsystem_account: $1\nresolver: $2\n",
                                owner.Issue("operator", owner.key, ""), system.key,
                                is_in_memory ? "MEMORY" : "{type: full, dir: \"/jwt\"}");
  const bool pushes = may_push && !is_in_memory && !chance.OneIn(4);
  all.config += "resolver_preload {\n";
  for (const auto& [key, jwt] : issued) {
    if (pushes && key != system.key) {
      all.to_push.push_back(jwt);
    } else {
      absl::StrAppend(&all.config, key, ": \"", jwt, "\"\n");
    }
  }
  all.config += "}\n";
  return all;
}

std::string Accounts::Login(const std::string& user) const {
  return jwts.empty() ? absl::Substitute(R"("user":"$0","pass":"$0")", user)
                      : absl::Substitute(R"("jwt":"$0")", jwts.at(user));
}

std::string Accounts::Password(const std::string& user) const {
  return jwts.empty() ? user : jwts.at(user);
}

}  // namespace martlet::simulator
