// Totals of any size.
#include "jetstream/stream/counter.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace martlet::jetstream {
namespace {

TEST(Counter, ReadsWhatIsAnInteger) {
  EXPECT_EQ(ReadInteger("+0012"), "12");
  EXPECT_EQ(ReadInteger("-000"), "0");
  EXPECT_EQ(ReadInteger("-7"), "-7");
  for (const char* const wrong : {"", "-", "+", "1.5", "1e3", "--1", " 1", "0x1"}) {
    EXPECT_FALSE(ReadInteger(wrong)) << wrong;
  }
}

TEST(Counter, AddsLikeAMachine) {
  base::Random random(1);
  for (int i = 0; i < 20000; ++i) {
    const uint32_t span = i % 2 == 0 ? 30 : 1'000'000'000;
    const int64_t a = static_cast<int64_t>(random.Below(span)) - span / 2;
    const int64_t b = static_cast<int64_t>(random.Below(span)) - span / 2;
    ASSERT_EQ(AddIntegers(std::to_string(a), std::to_string(b)), std::to_string(a + b))
        << a << " + " << b;
  }
  EXPECT_EQ(AddIntegers("99999999999999999999999", "-4"), "99999999999999999999995");
  EXPECT_EQ(AddIntegers("99999999999999999999999", "1"), "100000000000000000000000");
}

}  // namespace
}  // namespace martlet::jetstream
