#include "s2/crc32c.h"

#include <string>
#include <sys/mman.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "sample_data.h"

namespace martlet::s2 {
namespace {

// The definition, bit by bit.
uint32_t ExtendByBits(uint32_t crc, std::string_view bytes) {
  crc = ~crc;
  for (const char c : bytes) {
    crc ^= static_cast<uint8_t>(c);
    for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ (crc & 1 ? 0x82F63B78 : 0);
  }
  return ~crc;
}

// RFC 3720, section B.4.
TEST(Crc32c, GivesTheKnownSums) {
  std::string ascending;
  for (char c = 0; c < 32; ++c) ascending += c;
  EXPECT_EQ(ExtendCrc32c(0, ""), 0u);
  EXPECT_EQ(ExtendCrc32c(0, "123456789"), 0xE3069283u);
  EXPECT_EQ(ExtendCrc32c(0, std::string(32, '\0')), 0x8A9136AAu);
  EXPECT_EQ(ExtendCrc32c(0, std::string(32, '\xFF')), 0x62A8AB43u);
  EXPECT_EQ(ExtendCrc32c(0, ascending), 0x46DD794Eu);
}

TEST(Crc32c, FollowsTheDefinition) {
  const std::string data = RandomData(300);
  for (size_t from = 0; from < 16; ++from) {
    for (size_t bytes = 0; from + bytes <= data.size(); ++bytes) {
      const std::string_view part = std::string_view(data).substr(from, bytes);
      ASSERT_EQ(ExtendCrc32c(0, part), ExtendByBits(0, part)) << from << "+" << bytes;
    }
  }
}

TEST(Crc32c, FollowsTheDefinitionForLongTexts) {
  const std::string data = RandomData(20000);
  for (size_t from = 0; from < 8; ++from) {
    for (size_t bytes = 3000; from + bytes <= data.size(); bytes += 331) {
      const std::string_view part = std::string_view(data).substr(from, bytes);
      ASSERT_EQ(ExtendCrc32c(7, part), ExtendByBits(7, part)) << from << "+" << bytes;
    }
  }
}

TEST(Crc32c, IsTheSameInParts) {
  const std::string data = RandomData(100);
  const std::string_view view = data;
  for (size_t cut = 0; cut <= data.size(); ++cut) {
    const uint32_t front = ExtendCrc32c(0, view.substr(0, cut));
    EXPECT_EQ(ExtendCrc32c(front, view.substr(cut)), ExtendCrc32c(0, data));
  }
}

// The sanitizers do not see into the library's assembly code. Unreadable pages do.
TEST(Crc32c, ReadsOnlyItsBytes) {
  const auto page = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  void* pages = ::mmap(nullptr, 3 * page, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(pages, MAP_FAILED);
  char* readable = static_cast<char*>(pages) + page;
  ASSERT_EQ(::mprotect(readable, page, PROT_READ), 0);
  const std::string_view all(readable, page);
  for (size_t bytes = 0; bytes <= page; ++bytes) {
    EXPECT_EQ(ExtendCrc32c(7, all.substr(0, bytes)), ExtendCrc32c(7, all.substr(page - bytes)));
  }
  ::munmap(pages, 3 * page);
}

TEST(Crc32c, IsMaskedAsInSnappy) {
  EXPECT_EQ(MaskCrc32c(0), 0xA282EAD8u);
  EXPECT_EQ(MaskCrc32c(0x00008000), 0xA282EAD9u);
  EXPECT_EQ(MaskCrc32c(0x00000001), 0xA284EAD8u);
}

}  // namespace
}  // namespace martlet::s2
