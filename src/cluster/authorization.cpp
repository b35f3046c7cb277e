#include "cluster/authorization.h"

#include "base/go_text.h"
#include "base/secret.h"
#include "cluster/certificate_login.h"

namespace martlet::cluster {

using base::SameSecret;

bool IsPlainPassword(const Settings& settings, const std::string& password) {
  const bool is_alternate =
      !settings.alternate_password.empty() && SameSecret(password, settings.alternate_password);
  return SameSecret(password, settings.password) || is_alternate;
}

bool Authorization::Check(Link& link) {
  const Settings& settings = core_.settings();
  TlsOptions tls;
  tls.maps_to_user = settings.maps_certificates;
  tls.checks_known_urls = settings.checks_known_urls;
  if (LogsInByCertificate(tls)) {
    const bool right = IsCertificateAuthorized(tls, link.tls.get(), settings.user, settings.routes);
    if (!right && link.tls != nullptr && !link.tls->certificates.empty()) {
      const std::string& subject = link.tls->certificates.front().short_subject;
      core_.Say(base::LogLevel::kDebug, link,
                "User in cert [" + base::GoQuote(subject) + "], not found");
    }
    return Decide(link, right);
  }
  if (settings.user.empty()) return Decide(link, true);
  const bool user_is_right = SameSecret(link.user, settings.user);
  if (!settings.password_is_hashed)
    return Decide(link, IsPlainPassword(settings, link.password) && user_is_right);
  if (!user_is_right) return Decide(link, false);
  link.check = ++checks_;
  core_.Do(CheckPassword{.link = link.id,
                         .check = link.check,
                         .password = link.password,
                         .hash = settings.password,
                         .alternate_hash = settings.alternate_password});
  return false;
}

bool Authorization::OnChecked(Link& link, const PasswordChecked& event) {
  // A reload may have brought another password since.
  return link.check == event.check && Decide(link, event.right);
}

bool Authorization::Decide(Link& link, bool right) {
  link.check = 0;
  if (right) return true;
  // It is the reload that sends it away. A route of our own is still dialled.
  if (!link.connect && !link.solicited) link.no_redial = true;
  Violate(link, link.user);
  return false;
}

void Authorization::Violate(Link& link, const std::string& user) {
  core_.Say(
      base::LogLevel::kError, link,
      user.empty() ? "authentication error" : "authentication error - User " + base::GoQuote(user));
  core_.SendError(link, "Authorization Violation");
  closer_.Close(link, proto::CloseReason::kAuthenticationFailure);
}

}  // namespace martlet::cluster
