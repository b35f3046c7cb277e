// The claims of an account behind the signature.
//
// Input: one byte: odd for version 1; then the member `nats`. The same text is read as the turn of
// a deletion. Held to be true: a catalog takes every valid account, with one place for the token of
// each import.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "accounts/catalog.h"
#include "base/check.h"
#include "input.h"
#include "resolver/account_jwt.h"
#include "resolver/store.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;  // NOLINT(google-build-using-namespace)
  // Seeds import from this account too, so that their imports meet their exports.
  constexpr char kAccount[] = "ADSAGCMYZ7K22FZDYFU7SVVKBOPLQYM3LGJL2YJMFL2CR26HT6G7BC73";
  fuzz::Input input(data, size);
  const int64_t version = input.Byte() % 2 == 1 ? 1 : 2;
  const std::string text(input.Rest());
  if (const auto turn = resolver::Turn::Parse(text))
    CHECK(resolver::Turn::Parse(turn->Text()) == turn);

  resolver::AccountJwt jwt = resolver::ReadAccount(
      {.claims = "{}", .nats = text, .version = version, .subject = kAccount});
  CHECK(jwt.ok() == jwt.error.empty());
  if (!jwt.ok()) return 0;
  CHECK(jwt.claims().activations.size() == jwt.definition.options.imports.size());
  accounts::Catalog catalog([](std::string_view) { return std::optional<subject::AccountId>(1); });
  CHECK(catalog.Put(std::move(jwt.definition)).ok());
  CHECK(catalog.TakeChanges(1).size() == 1);
  return 0;
}
