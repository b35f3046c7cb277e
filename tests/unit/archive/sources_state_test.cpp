#include "archive/sources_state.h"

#include <cstddef>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace martlet::archive {
namespace {

using std::string_view_literals::operator""sv;

// The version, the count, the next sequence; then name, sequence and identity of each source.
constexpr std::string_view kTwoSources =
    "\1"
    "\2\0\0\0\0\0\0\0"
    "\6\0\0\0\0\0\0\0"
    "\5O > >\xac\2\10identity"
    "\5P a >\0\0"sv;

TEST(SourcesState, HasAPositionForEachSource) {
  const SourcesState state = ReadSourcesState(kTwoSources).value_or(SourcesState());
  EXPECT_EQ(state.last_sequence, 5U);
  ASSERT_EQ(state.positions.size(), 2U);
  EXPECT_EQ(state.positions.at("O > >").sequence, 300U);
  EXPECT_EQ(state.positions.at("O > >").identity, "identity");
  EXPECT_EQ(state.positions.at("P a >").sequence, 0U);
  EXPECT_EQ(state.positions.at("P a >").identity, "");
}

TEST(SourcesState, RefusesATruncatedFile) {
  for (size_t bytes = 0; bytes < kTwoSources.size(); ++bytes) {
    EXPECT_FALSE(ReadSourcesState(kTwoSources.substr(0, bytes))) << bytes;
  }
}

TEST(SourcesState, RefusesAWrongHead) {
  const auto with = [](size_t at, char byte) {
    std::string text(kTwoSources);
    text[at] = byte;
    return ReadSourcesState(text);
  };
  EXPECT_FALSE(with(0, 2));     // the version
  EXPECT_FALSE(with(1, 1));     // too few sources
  EXPECT_FALSE(with(8, 127));   // too many
  EXPECT_FALSE(with(9, 0));     // no next sequence
  EXPECT_FALSE(with(16, 127));  // an impossible one
}

}  // namespace
}  // namespace martlet::archive
