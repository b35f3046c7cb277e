#include "transport/ocsp_cache.h"

#include <gtest/gtest.h>

namespace martlet::transport {
namespace {

TEST(OcspCache, DropsTheOldestOfEachKindAtItsBound) {
  OcspCache cache(/*preserves_revoked=*/false, 2);
  cache.Put("revoked", {.kind = OcspStatus::Kind::kRevoked});
  for (const char* key : {"a", "b", "a", "c"}) cache.Put(key, {.kind = OcspStatus::Kind::kGood});
  EXPECT_TRUE(cache.Find("revoked") && cache.Find("a") && cache.Find("c"));
  EXPECT_FALSE(cache.Find("b"));
  for (const char* key : {"a", "c"}) cache.Put(key, {.kind = OcspStatus::Kind::kRevoked});
  EXPECT_FALSE(cache.Find("revoked"));
}

TEST(OcspCache, AnOlderResponseDoesNotUndoARevocation) {
  OcspCache cache(/*preserves_revoked=*/false);
  cache.Put("a", {.kind = OcspStatus::Kind::kRevoked, .this_update = 5});
  cache.Put("a", {.kind = OcspStatus::Kind::kGood, .this_update = 4});
  EXPECT_STREQ(cache.Find("a").value_or(OcspStatus()).name(), "revoked");
  cache.Put("a", {.kind = OcspStatus::Kind::kGood, .this_update = 6});
  EXPECT_STREQ(cache.Find("a").value_or(OcspStatus()).name(), "good");
}

}  // namespace
}  // namespace martlet::transport
