#include "archive/stream_state.h"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "archive/highway_hash.h"
#include "archive/varint.h"

namespace martlet::archive {
namespace {

std::string Varints(std::initializer_list<uint64_t> numbers) {
  std::string text;
  for (const uint64_t number : numbers) AppendUvarint(number, text);
  return text;
}

std::string Fixed(uint64_t value, size_t bytes = 8) {
  return {reinterpret_cast<const char*>(&value), bytes};
}

// Sequences 1, 4 and 6.
std::string DeleteMap(uint64_t version) {
  return Varints({22, version}) + Fixed(1, 4) + Fixed(3, 4) + Fixed(0) + Fixed(0b1010010) +
         std::string(size_t{8} * (version == 1 ? 63 : 31) + 2, '\0');
}

// One block with the sequences 3 to 7.
std::string IndexFile(uint64_t version, uint64_t messages) {
  std::string text = Varints({11, version, messages, 99, 3, 0, 7, 0, 1, 1, 's', 1, 1});
  if (version >= 4) text += Varints({1});
  text += Varints({1, 1, 99, 3, 0, 7, 0, 3});
  if (version >= 2) text += Varints({0});
  if (version >= 3) text += Varints({0});
  return text + DeleteMap(2) + Varints({1}) + Fixed(0);
}

std::optional<StreamState> ReadSigned(const std::string& text) {
  HighwayHash hash(KeyFromName("S"));
  hash.Add(text);
  return ReadStreamState("S", text + Fixed(hash.Finish()));
}

void ExpectOddSequences(const std::optional<StreamState>& state) {
  ASSERT_TRUE(state);
  std::vector<uint64_t> removed;
  for (uint64_t at = 1; at < 10; ++at) {
    if (state->IsRemoved(at)) removed.push_back(at);
  }
  EXPECT_EQ(removed, std::vector<uint64_t>({1, 2, 4, 6}));
  EXPECT_EQ(state->CountUpTo(6), 2U);
}

TEST(StreamIndex, IsReadInEachVersion) {
  for (uint64_t version = 1; version <= 4; ++version)
    ExpectOddSequences(ReadSigned(IndexFile(version, 3)));
}

TEST(StreamIndex, IsRefusedIfUnknownMiscountedOrShort) {
  EXPECT_FALSE(ReadSigned(IndexFile(5, 3)));
  EXPECT_FALSE(ReadSigned(IndexFile(4, 4)));
  const std::string whole = IndexFile(4, 3);
  EXPECT_FALSE(ReadStreamState("S", whole + Fixed(0)));
  for (size_t bytes = 0; bytes < whole.size(); ++bytes)
    EXPECT_FALSE(ReadSigned(whole.substr(0, bytes))) << bytes;
}

TEST(BlockIndex, IsReadInEachVersion) {
  const std::string totals = Varints({3, 99, 3, 0, 7, 0, 3}) + Fixed(0);
  ExpectOddSequences(ReadBlockState(Varints({22, 1}) + totals + Varints({3, 1})));
  ExpectOddSequences(ReadBlockState(Varints({22, 2}) + totals + DeleteMap(1)));
  ExpectOddSequences(ReadBlockState(Varints({22, 2}) + totals + DeleteMap(2)));
  const StreamState cut =
      ReadBlockState(Varints({22, 1}) + totals + Varints({3})).value_or(StreamState());
  EXPECT_EQ(cut.messages, 3U);
  EXPECT_EQ(cut.CountUpTo(7), 4U);
}

}  // namespace
}  // namespace martlet::archive
