// Totals of any size.
#include "jetstream/stream/counter.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>
#include <openssl/bn.h>
#include <openssl/crypto.h>

#include "base/random.h"
#include "fresh_seeds.h"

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
  base::Random random(FreshSeed(1));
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

TEST(Counter, CarriesAndBorrowsThroughAllDigits) {
  // With quadratic cost, the last length would take minutes.
  for (const size_t digits : {1, 19, 20, 255, 256, 257, 512, 513, 4'000'000}) {
    const std::string nines(digits, '9');
    const std::string power = "1" + std::string(digits, '0');
    EXPECT_TRUE(AddIntegers(nines, "1") == power) << digits;
    EXPECT_TRUE(AddIntegers("1", "-" + power) == "-" + nines) << digits;
    EXPECT_EQ(AddIntegers(power, "-" + nines), "1") << digits;
    EXPECT_EQ(AddIntegers("-" + nines, nines), "0") << digits;
  }
}

TEST(Counter, AddsLongNumbersLikeOpenSslInOnePiece) {
  base::Random random(FreshSeed(2));
  const auto number = [&random] {
    const std::string_view digits = random.Below(2) == 0 ? "0123456789" : "09";
    std::string text = random.Below(2) == 0 ? "1" : "-1";
    for (uint32_t left = random.Below(800); left > 0; --left) {
      text += digits[random.Below(static_cast<uint32_t>(digits.size()))];
    }
    return text;
  };
  for (int i = 0; i < 500; ++i) {
    const std::string a = number();
    const std::string b = number();
    BIGNUM* sum = nullptr;
    BIGNUM* other = nullptr;
    ASSERT_TRUE(BN_dec2bn(&sum, a.c_str()) && BN_dec2bn(&other, b.c_str()) &&
                BN_add(sum, sum, other));
    char* expected = BN_bn2dec(sum);
    EXPECT_EQ(AddIntegers(a, b), expected) << a << " + " << b;
    OPENSSL_free(expected);
    BN_free(sum);
    BN_free(other);
  }
}

}  // namespace
}  // namespace martlet::jetstream
