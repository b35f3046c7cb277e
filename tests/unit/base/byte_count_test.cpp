#include "base/byte_count.h"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace martlet::base {
namespace {

TEST(ByteCount, AgreesWithTheStandardLibrary) {
  Random random(1);
  for (int round = 0; round < 10'000; ++round) {
    const auto byte = static_cast<char>(random.Next());
    std::string text(random.Below(40), byte);
    for (char& one : text) one = random.Below(8) == 0 ? static_cast<char>(random.Next()) : one;
    ASSERT_EQ(CountByte(text, byte), static_cast<size_t>(std::ranges::count(text, byte)));
    ASSERT_EQ(CountLeading(text, byte), std::min(text.find_first_not_of(byte), text.size()));
  }
}

}  // namespace
}  // namespace martlet::base
