#include "accounts/link.h"

#include <gtest/gtest.h>

#include "subject/subject.h"

namespace martlet::accounts {
namespace {

absl::StatusOr<LinkPointer> Renaming(std::string subject, std::string to) {
  return Link::Make({.account = "A", .subject = std::move(subject), .to = std::move(to)}, {});
}

TEST(Link, RefusesWhatCannotBeReversed) {
  const std::pair<const char*, const char*> cases[] = {{"a.*", "b"},
                                                       {"a.*", "b.$2"},
                                                       {"a.*.*", "b.$1.$1"},
                                                       {"a.>", "b.*"},
                                                       {"a.*", "b.$0"},
                                                       {"a.$1.*", "b.*"},
                                                       {"a.*", "b.{{partition(2,1)}}"},
                                                       {"a.*", "b c.*"},
                                                       {"a..b", ""},
                                                       {"a.*", "b.*.>"}};
  for (const auto& [subject, to] : cases)
    EXPECT_FALSE(Renaming(subject, to).ok()) << subject << " " << to;
}

// All filters and subjects of up to four tokens.
std::vector<std::string> AllOf(const std::vector<std::string>& tokens) {
  std::vector<std::string> all = tokens;
  for (size_t i = 0; i < all.size() && subject::CountTokens(all[i]) < 4; ++i) {
    for (const std::string& token : tokens) all.push_back(all[i] + "." + token);
  }
  std::erase_if(all, [](const std::string& one) { return !subject::IsValidFilter(one); });
  return all;
}

TEST(Link, TheRemoteFilterMatchesExactlyWhatTheLocalOneWouldGet) {
  const std::pair<const char*, const char*> cases[] = {
      {"a.*", ""}, {">", "b.>"}, {"a.*.*", "$2.b.$1"}, {"*.a.>", "*.>"}, {"a.b", "b"}};
  const std::vector<std::string> subjects = AllOf({"a", "b"});
  for (const auto& [remote, to] : cases) {
    const LinkPointer link = *Renaming(remote, to);
    for (const std::string& filter : AllOf({"a", "b", "*", ">"})) {
      const std::string shadow = link->RemoteFilter(filter);
      for (const std::string& published : subjects) {
        std::string buffer;
        const bool wanted = subject::Matches(remote, published) &&
                            subject::Matches(filter, link->ToLocal(published, buffer));
        ASSERT_EQ(!shadow.empty() && subject::Matches(shadow, published), wanted)
            << remote << " to " << to << ": " << filter << " became " << shadow << " for "
            << published;
      }
    }
  }
}

}  // namespace
}  // namespace martlet::accounts
