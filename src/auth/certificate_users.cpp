#include "auth/certificate_users.h"

#include <string_view>
#include <utility>
#include <vector>

#include "auth/distinguished_name.h"
#include "base/go_text.h"

namespace martlet::auth {
namespace {

using base::GoQuote;

constexpr std::string_view kDomainComponent = "0.9.2342.19200300.100.1.25";

// Nothing: the subject has an attribute that the reference cannot compare.
std::optional<DistinguishedName> SubjectName(const proto::TlsFacts::Certificate& certificate) {
  std::vector<DistinguishedName::Part> parts;
  int rdn = 0;
  // A name is written with its last part first.
  for (auto one = certificate.attributes.rbegin(); one != certificate.attributes.rend(); ++one) {
    if (!one->is_named() && one->type != kDomainComponent) return std::nullopt;
    if (parts.empty() || one->rdn != rdn) parts.emplace_back();
    rdn = one->rdn;
    parts.back().push_back({one->is_named() ? one->type : "DC", one->value});
  }
  return DistinguishedName(std::move(parts));
}

}  // namespace

void CertificateUsers::Add(const std::string& user) {
  users_.emplace(user, user);
  const auto name = DistinguishedName::Parse(user);
  if (!name) return;
  in_order_.emplace(name->Key(), user);
  any_order_.emplace(name->KeyOfAnyOrder(), user);
}

std::optional<std::string> CertificateUsers::Find(const proto::TlsFacts::Certificate& certificate,
                                                  Say say) const {
  const auto look = [&](const Names& names, const std::string& key,
                        std::string_view what) -> std::optional<std::string> {
    const auto found = names.find(key);
    if (key.empty() || found == names.end()) return std::nullopt;
    say("Using " + std::string(what) + " for auth [" + GoQuote(found->second) + "]");
    return found->second;
  };
  const struct {
    const std::vector<std::string>& names;
    std::string_view what;
  } alternatives[] = {{certificate.emails, "email found in cert"},
                      {certificate.dns_names, "SAN found in cert"},
                      {certificate.uris, "URI found in cert"}};
  for (const auto& [names, what] : alternatives) {
    for (const std::string& name : names) {
      if (auto user = look(users_, name, what)) return user;
    }
  }
  const std::string& text = certificate.short_subject;
  if (const auto name = SubjectName(certificate)) {
    if (auto user = look(in_order_, name->Key(), "DistinguishedNameMatch")) return user;
    if (auto user = look(any_order_, name->KeyOfAnyOrder(), "DistinguishedNameMatch")) return user;
    say("DistinguishedNameMatch could not be used for auth [" + GoQuote(text) + "]");
  }
  std::string with_domain = text;
  for (const proto::TlsFacts::Attribute& attribute : certificate.attributes) {
    if (attribute.type == kDomainComponent) with_domain += ",DC=" + attribute.value;
  }
  if (with_domain != text) {
    if (auto user = look(users_, with_domain, "RDNSequence")) return user;
    say("RDNSequence could not be used for auth [" + GoQuote(with_domain) + "]");
  }
  if (auto user = look(users_, text, "certificate subject")) return user;
  say("User in cert [" + GoQuote(text) + "], not found");
  return std::nullopt;
}

}  // namespace martlet::auth
