// The credentials file of a remote: what is accepted has a user's seed, and an error has no secret.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "auth/nkey.h"
#include "base/check.h"
#include "leaf/remotes/credentials.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  const leaf::CredentialsRead read =
      leaf::ParseCredentials(std::string_view(reinterpret_cast<const char*>(data), size));
  if (!read.error.empty()) {
    CHECK(read.jwt.empty() && read.seed.empty());
    return 0;
  }
  const auto seed = auth::DecodeSeed(read.seed);
  CHECK(seed && seed->kind == auth::NkeyKind::kUser);
  CHECK(!read.jwt.empty() && read.jwt.find_first_of("\"\\ \r\n") == read.jwt.npos);
  return 0;
}
