// Which clients an auth callout decides about, and what protects its subjects. Pure.
#pragma once

#include <string_view>

#include <martlet/options.h>

#include "auth/directory.h"

namespace martlet::auth {

inline constexpr std::string_view kCalloutSubject = "$SYS.REQ.USER.AUTH";
/// The prefix of the subjects for responses.
inline constexpr std::string_view kCalloutInbox = "$SYS._INBOX.";

/// The name of the account in which the service listens.
std::string_view AccountOf(const AuthCalloutOptions& callout);
bool IsAuthUser(const AuthCalloutOptions& callout, const UserOptions& user);

/// Whether the service decides in place of this verdict of the directory. False for a hashed
/// password that would let its user in without the service.
bool GoesToCallout(const AuthCalloutOptions& callout, const Verdict& verdict);

/// For each user in the service's account: nobody may send requests, and only the service's own
/// users may see or answer them.
void DenyCalloutSubjects(bool is_auth_user, PermissionRules& rules);

/// Whether a reload changes who goes to the service, or what the service is told. Its earlier
/// answers do not count any more then.
bool CalloutInputsDiffer(const Options& before, const Options& now);

}  // namespace martlet::auth
