#include "auth/certificate_users.h"

#include <vector>

#include <gtest/gtest.h>

#include "auth/distinguished_name.h"

namespace martlet::auth {
namespace {

using Certificate = proto::TlsFacts::Certificate;

Certificate WithSubject(const std::string& subject, const std::string& short_subject = "") {
  Certificate certificate;
  certificate.short_subject = short_subject.empty() ? subject : short_subject;
  const auto name = DistinguishedName::Parse(subject);
  if (!name) return certificate;
  int rdn = 0;
  for (auto part = name->parts().rbegin(); part != name->parts().rend(); ++part, ++rdn) {
    for (const auto& [type, value] : *part) {
      certificate.attributes.push_back(
          {type == "DC" ? "0.9.2342.19200300.100.1.25" : type, value, rdn});
    }
  }
  return certificate;
}

struct Found {
  std::string user;
  std::vector<std::string> lines;
};
Found Find(const std::vector<std::string>& names, const Certificate& certificate) {
  CertificateUsers users;
  for (const std::string& name : names) users.Add(name);
  Found found;
  const auto user =
      users.Find(certificate, [&](std::string line) { found.lines.push_back(std::move(line)); });
  found.user = user.value_or("none");
  return found;
}

TEST(CertificateUsers, EmailsThenHostsThenUrisThenTheSubject) {
  Certificate certificate = WithSubject("CN=x");
  certificate.emails = {"no@acme.test", "a@acme.test"};
  certificate.dns_names = {"a.acme.test"};
  certificate.uris = {"spiffe://acme.test/a"};
  std::vector<std::string> names = {"CN=x", "spiffe://acme.test/a", "a.acme.test", "a@acme.test"};
  for (; !names.empty(); names.pop_back()) {
    EXPECT_EQ(Find(names, certificate).user, names.back());
  }
  EXPECT_EQ(Find({"other"}, certificate).user, "none");
}

TEST(CertificateUsers, TheSameOrderWins) {
  const Found found = Find({"O=Acme,CN=alice", "CN=alice,O=Acme"}, WithSubject("CN=alice,O=Acme"));
  EXPECT_EQ(found.user, "CN=alice,O=Acme");
  EXPECT_EQ(found.lines, std::vector<std::string>{
                             "Using DistinguishedNameMatch for auth [\"CN=alice,O=Acme\"]"});
  EXPECT_EQ(Find({"O=Acme,CN=alice"}, WithSubject("CN=alice,O=Acme")).user, "O=Acme,CN=alice");
  EXPECT_EQ(Find({"O=Acme,CN=alice"}, WithSubject("CN=alice,O=Acme,OU=eng")).user, "none");
}

TEST(CertificateUsers, NamesOfOldVersions) {
  const Certificate certificate = WithSubject("CN=dc,OU=b,OU=a,DC=acme,DC=com", "CN=dc,OU=a+OU=b");
  EXPECT_EQ(Find({"CN=dc,OU=a+OU=b"}, certificate).user, "CN=dc,OU=a+OU=b") << "no domain";
  EXPECT_EQ(Find({"CN=dc,OU=a+OU=b,DC=com,DC=acme"}, certificate).user,
            "CN=dc,OU=a+OU=b,DC=com,DC=acme");
  EXPECT_EQ(Find({"CN=dc"}, certificate).user, "none");
}

// With an attribute that the reference does not know, only what it does know counts.
TEST(CertificateUsers, UnknownAttributes) {
  const Certificate certificate = WithSubject("CN=a,1.2.840.113549.1.9.1=a@acme.test", "CN=a");
  EXPECT_EQ(Find({"CN=a,emailAddress=a@acme.test"}, certificate).user, "none");
  EXPECT_EQ(Find({"CN=a"}, certificate).user, "CN=a");
}

TEST(CertificateUsers, ACertificateWithoutNames) {
  EXPECT_EQ(Find({"", "a"}, WithSubject("")).user, "none");
}

}  // namespace
}  // namespace martlet::auth
