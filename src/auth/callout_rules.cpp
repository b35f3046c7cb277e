#include "auth/callout_rules.h"

#include <algorithm>
#include <string>
#include <vector>

#include "subject/account.h"

namespace martlet::auth {
namespace {

bool Lists(const std::vector<std::string>& names, const std::string& name) {
  return !name.empty() && std::ranges::find(names, name) != names.end();
}

// One text for each user, without its permissions, and in an order that the file's does not affect.
std::vector<std::string> LoginsOf(const AccessOptions& access) {
  std::vector<std::string> logins;
  for (const UserOptions& user : access.users) {
    std::string& text = logins.emplace_back(user.proxy_required ? "proxy" : "");
    for (const std::string* part : {&user.name, &user.password, &user.nkey, &user.account}) {
      text += '\0' + *part;
    }
    for (const std::string& type : user.connection_types) text += '\0' + type;
  }
  std::sort(logins.begin(), logins.end());
  return logins;
}

}  // namespace

std::string_view AccountOf(const AuthCalloutOptions& callout) {
  return callout.account.empty() ? subject::kGlobalAccountName : std::string_view(callout.account);
}

bool IsAuthUser(const AuthCalloutOptions& callout, const UserOptions& user) {
  return Lists(callout.auth_users, user.nkey.empty() ? user.name : user.nkey);
}

bool GoesToCallout(const AuthCalloutOptions& callout, const Verdict& verdict) {
  if (verdict.fault != Verdict::Fault::kNone) return false;
  if (verdict.named != nullptr && IsAuthUser(callout, verdict.named->options)) return false;
  if (verdict.user == nullptr || callout.allowed_accounts.empty()) return true;
  const std::string& account = verdict.user->account.name;
  return account.empty() || account == subject::kGlobalAccountName ||
         Lists(callout.allowed_accounts, account);
}

void DenyCalloutSubjects(bool is_auth_user, PermissionRules& rules) {
  const auto deny = [](SubjectRules& side, std::string subject) {
    side.given = true;
    side.deny.push_back(std::move(subject));
  };
  deny(rules.publish, std::string(kCalloutSubject));
  if (is_auth_user) return;
  deny(rules.subscribe, std::string(kCalloutSubject));
  deny(rules.publish, std::string(kCalloutInbox) + ">");
  deny(rules.subscribe, std::string(kCalloutInbox) + ">");
}

bool CalloutInputsDiffer(const Options& before, const Options& now) {
  const AccessOptions& a = before.access;
  const AccessOptions& b = now.access;
  if (a.auth_callout != b.auth_callout) return true;
  return b.auth_callout &&
         (before.server_tags != now.server_tags || before.tls.verify != now.tls.verify ||
          a.user != b.user || a.password != b.password || a.token != b.token ||
          a.no_auth_user != b.no_auth_user || a.certificate_types != b.certificate_types ||
          a.proxy_required != b.proxy_required || LoginsOf(a) != LoginsOf(b));
}

}  // namespace martlet::auth
