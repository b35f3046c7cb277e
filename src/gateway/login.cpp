#include "gateway/login.h"

#include <algorithm>
#include <vector>

#include "base/secret.h"
#include "base/url.h"
#include "cluster/certificate_login.h"

namespace martlet::gateway {

bool Login::Check(Link& link) {
  const GatewayOptions& options = core_.options();
  if (cluster::LogsInByCertificate(options.tls)) return Decide(link, IsCertificateRight(link));
  if (options.user.empty()) return Decide(link, true);
  const bool is_user_right = base::SameSecret(link.user, options.user);
  if (!core_.settings.password_is_hashed) {
    const bool is_alternate = !options.alternate_password.empty() &&
                              base::SameSecret(link.password, options.alternate_password);
    return Decide(
        link, (base::SameSecret(link.password, options.password) || is_alternate) && is_user_right);
  }
  if (!is_user_right) return Decide(link, false);
  if (known_password_ && base::SameSecret(link.password, *known_password_))
    return Decide(link, true);
  link.check = ++last_check_;
  core_.Do(cluster::CheckPassword{.link = link.id,
                                  .check = link.check,
                                  .password = link.password,
                                  .hash = options.password,
                                  .alternate_hash = options.alternate_password});
  return false;
}

Link* Login::OnChecked(const cluster::PasswordChecked& event) {
  Link* const link = core_.FindOpen(event.link);
  // A reload may have brought another password since.
  if (link == nullptr || link->check == 0 || link->check != event.check) return nullptr;
  if (!Decide(*link, event.right)) return nullptr;
  // A link that is up may have replaced the password that was checked.
  if (!link->up()) known_password_ = link->password;
  return link;
}

bool Login::IsCertificateRight(const Link& link) const {
  const GatewayOptions& options = core_.options();
  std::vector<base::Url> known;
  for (const RemoteGatewayOptions& remote : options.remotes) {
    for (const std::string& text : remote.urls) {
      if (auto url = base::ParseUrl(base::WithScheme(text))) known.push_back(*std::move(url));
    }
  }
  return cluster::IsCertificateAuthorized(options.tls, link.tls.get(), options.user, known);
}

bool Login::Decide(Link& link, bool is_right) {
  link.check = 0;
  if (!is_right) Violate(link);
  return is_right;
}

void Login::Violate(Link& link) {
  core_.Refuse(link,
               "authentication error" + (link.user.empty() ? "" : " - User " + Quoted(link.user)),
               "Authorization Violation", proto::CloseReason::kAuthenticationFailure);
}

void Login::Choose(const Remote& remote, Link& link) const {
  const GatewayOptions& options = core_.options();
  const auto take = [&](const base::Url& url) {
    link.user = url.user;
    link.password = url.password;
  };
  if (remote.url.has_user) return take(remote.url);
  link.user = options.user;
  if (!options.user.empty() && !core_.settings.password_is_hashed) {
    link.password = options.password;
    return;
  }
  // The reference would send nothing, or the hash. A configured address may have what is needed.
  const auto sibling = std::ranges::find_if(remote.configured_urls, &base::Url::has_user);
  if (sibling != remote.configured_urls.end()) return take(*sibling);
  if (options.user.empty()) return;
  for (const auto& [name, other] : core_.remotes) {
    const auto same = std::ranges::find(other.configured_urls, options.user, &base::Url::user);
    if (same != other.configured_urls.end()) return take(*same);
  }
}

}  // namespace martlet::gateway
