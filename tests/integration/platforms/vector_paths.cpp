// Compares the code that uses vector instructions with plain loops. It needs no library, so that
// a cross compiler alone can build it.
#include <array>
#include <cstdio>
#include <string_view>

#include "base/contains_byte.h"
#include "base/random.h"
#include "proto/line_marks.h"
#include "subject/find_tag.h"

namespace martlet {
namespace {

bool MarksAgree(const char* bytes) {
  const proto::LineMarks fast = proto::MarksOf(bytes);
  const proto::LineMarks plain = proto::ScalarMarksOf(bytes);
  return fast.blanks == plain.blanks && fast.returns == plain.returns &&
         fast.line_ends == plain.line_ends;
}

bool TagsAgree(base::Random& random) {
  constexpr std::array<uint16_t, 4> kTags = {0, 1, 0x100, 0xFFFF};
  const uint16_t wanted = kTags[random.Below(4)];
  alignas(16) std::array<uint16_t, 8> tags{};
  uint32_t places = 0;
  for (size_t at = 0; at < tags.size(); ++at) {
    tags[at] = kTags[random.Below(4)];
    if (tags[at] == wanted) places |= 1U << at;
  }
  return subject::FindTag(tags, wanted) == places;
}

const char* FirstDifference() {
  base::Random random(1);
  for (int round = 0; round < 100'000; ++round) {
    std::array<char, 80> bytes{};
    for (char& byte : bytes)
      byte = random.Below(2) == 0 ? " \t\r\n"[random.Below(4)] : static_cast<char>(random.Next());
    const char* const begin = &bytes[random.Below(16)];
    const std::string_view text(begin, random.Below(40));
    const char wanted = bytes[random.Below(56)];
    if (!MarksAgree(begin)) return "MarksOf";
    if (base::ContainsByte(text, wanted) != (text.find(wanted) != text.npos)) return "ContainsByte";
    if (!TagsAgree(random)) return "FindTag";
  }
  return "none";
}

}  // namespace
}  // namespace martlet

int main() { std::puts(martlet::FirstDifference()); }
