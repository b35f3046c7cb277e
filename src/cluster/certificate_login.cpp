#include "cluster/certificate_login.h"

#include <algorithm>
#include <string_view>

#include <absl/strings/ascii.h>

namespace martlet::cluster {
namespace {

// Unlike for clients, a subject must be spelt exactly as Go prints it.
bool CertificateNames(const proto::TlsFacts::Certificate& certificate, const std::string& user) {
  constexpr std::string_view kDomainComponent = "0.9.2342.19200300.100.1.25";
  if (user.empty()) return false;
  for (const auto* names : {&certificate.emails, &certificate.dns_names, &certificate.uris}) {
    if (std::ranges::find(*names, user) != names->end()) return true;
  }
  std::string with_domain = certificate.short_subject;
  for (const proto::TlsFacts::Attribute& attribute : certificate.attributes) {
    if (attribute.type == kDomainComponent) with_domain += ",DC=" + attribute.value;
  }
  return user == certificate.short_subject || user == with_domain;
}

// A wildcard stands for the whole first label, and for nothing else (RFC 6125, 6.4.3).
bool DnsNameCovers(std::string_view name, std::string_view host) {
  if (host.empty()) return false;
  if (name == "*" || name.starts_with("*.")) {
    name.remove_prefix(1);
    host.remove_prefix(std::min(host.find('.'), host.size()));
  }
  return std::ranges::equal(name, host, {}, absl::ascii_tolower, absl::ascii_tolower);
}

}  // namespace

bool LogsInByCertificate(const TlsOptions& tls) {
  return tls.maps_to_user || tls.checks_known_urls;
}

bool IsCertificateAuthorized(const TlsOptions& tls, const proto::TlsFacts* facts,
                             const std::string& user, const std::vector<base::Url>& known_urls) {
  if (facts == nullptr || facts->certificates.empty()) return false;
  const proto::TlsFacts::Certificate& certificate = facts->certificates.front();
  if (tls.maps_to_user && CertificateNames(certificate, user)) return true;
  if (!tls.checks_known_urls) return false;
  for (const base::Url& url : known_urls) {
    const std::string host = url.hostname();
    for (const std::string& name : certificate.dns_names) {
      if (DnsNameCovers(name, host)) return true;
    }
  }
  return false;
}

}  // namespace martlet::cluster
