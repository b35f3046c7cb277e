#include "cluster/certificate_login.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::cluster {
namespace {

bool AdmitsByUrl(const std::string& dns_name, const std::string& url) {
  const proto::TlsFacts facts = {.certificates = {{.dns_names = {dns_name}}}};
  return IsCertificateAuthorized({.checks_known_urls = true}, &facts, dns_name,
                                 {*base::ParseUrl(url)});
}

TEST(CertificateLogin, AWildcardIsOneWholeFirstLabel) {
  EXPECT_TRUE(AdmitsByUrl("A.example.com", "nats://u:p@a.EXAMPLE.com:6222"));
  EXPECT_TRUE(AdmitsByUrl("*.example.com", "nats://a.example.com"));
  for (const char* name : {"*", "*.com", "*.a.example.com", "a*.example.com", "a.*.com", ""}) {
    EXPECT_FALSE(AdmitsByUrl(name, "nats://a.example.com")) << name;
  }
  EXPECT_FALSE(AdmitsByUrl("*", "nats://:6222"));
}

TEST(CertificateLogin, MapsOnlyTheNamesOfThePeersOwnCertificate) {
  const proto::TlsFacts facts = {
      .certificates = {{.short_subject = "CN=a",
                        .attributes = {{"0.9.2342.19200300.100.1.25", "org"}},
                        .emails = {"a@b"},
                        .dns_names = {"", "a.b"},
                        .uris = {"spiffe://a"}},
                       {.short_subject = "CN=authority"}}};
  const TlsOptions tls = {.maps_to_user = true};
  for (const char* user : {"CN=a", "CN=a,DC=org", "a@b", "a.b", "spiffe://a"}) {
    EXPECT_TRUE(IsCertificateAuthorized(tls, &facts, user, {})) << user;
    EXPECT_FALSE(IsCertificateAuthorized({}, &facts, user, {})) << user;
  }
  for (const char* user : {"", "a", "A.b", "CN=authority"}) {
    EXPECT_FALSE(IsCertificateAuthorized(tls, &facts, user, {*base::ParseUrl("nats://a.b")}))
        << user;
  }
}

TEST(CertificateLogin, FailsWithoutACertificate) {
  const TlsOptions tls = {.maps_to_user = true, .checks_known_urls = true};
  const proto::TlsFacts none;
  EXPECT_FALSE(IsCertificateAuthorized(tls, nullptr, "a", {}));
  EXPECT_FALSE(IsCertificateAuthorized(tls, &none, "a", {}));
}

}  // namespace
}  // namespace martlet::cluster
