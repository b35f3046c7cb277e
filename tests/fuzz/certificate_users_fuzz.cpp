// The names in a client's certificate, and users that are named like certificates.
//
// Input: one byte: how long the user's name is; then that name and the certificate's subject.
// Held to be true: a user is found by its own name; equal names are equal in any order, too.
#include <cstdint>
#include <string>
#include <string_view>

#include "auth/certificate_users.h"
#include "auth/distinguished_name.h"
#include "base/check.h"
#include "input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using martlet::auth::DistinguishedName;
  martlet::fuzz::Input input(data, size);
  const std::string user(input.Take(input.Byte()));
  const std::string subject(input.Rest());
  martlet::auth::CertificateUsers users;
  users.Add(user);
  const auto found = users.Find({.short_subject = subject, .attributes = {{"CN", subject}}},
                                [](const std::string&) {});
  CHECK(!found || *found == user);
  const auto of_user = DistinguishedName::Parse(user);
  const auto of_subject = DistinguishedName::Parse(subject);
  if (!of_user || !of_subject || of_user->Key() != of_subject->Key()) return 0;
  CHECK(of_user->KeyOfAnyOrder() == of_subject->KeyOfAnyOrder());
  return 0;
}
