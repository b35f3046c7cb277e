#include "subject/group_name.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "subject/match_result.h"
#include "subject/subject_index.h"

namespace martlet::subject {
namespace {

std::string WithSeparators(std::string name) {
  std::ranges::replace(name, '/', kGroupSeparator);
  return name;
}

std::string WithSlashes(std::string_view name) {
  std::string text(name);
  std::ranges::replace(text, kGroupSeparator, '/');
  return text;
}

TEST(GroupName, EachImportIsUndoneOnTheWayBack) {
  std::string buffer;
  for (const std::string& name : {std::string("q"), ExactGroup("q"), WithSeparators("q/Y/")}) {
    const std::string imported = ImportedGroup(name, "A");
    EXPECT_NE(imported, ImportedGroup(name, "B"));
    EXPECT_EQ(ChosenGroup(imported), "q");
    EXPECT_EQ(IsExactGroup(imported), IsExactGroup(name));
    EXPECT_TRUE(CoversGroup(ImportedGroup("q", "A"), imported));
    EXPECT_EQ(GroupsInImporter("other " + imported + " last", buffer), "other " + name + " last");
  }
}

TEST(GroupName, MarksAndPlainFiltersKeepTheirNames) {
  for (const std::string_view name : {"", " ", "$JS.TRANSFER", "$JS.TRANSFER.HUB", "$JS.MOVE.x"})
    EXPECT_EQ(ImportedGroup(ExactGroup(name), "A"), name);
}

TEST(GroupName, ASeparatorInFrontDoesNotMakeAFilterPlain) {
  EXPECT_EQ(WithSlashes(ChosenGroup(WithSeparators("/A/"))), "/A");
}

class GroupsOfAccounts : public testing::Test {
 protected:
  ~GroupsOfAccounts() override {
    for (Filter* filter : filters_) index_.RemoveRemote(0, *filter);
  }

  // Each group as "name, name in messages, filters".
  std::vector<std::string> After(std::initializer_list<const char*> announced) {
    for (const char* name : announced) {
      const auto route = static_cast<RouteKey>(filters_.size() + 1);
      filters_.push_back(&index_.AddRemote(0, kGlobalAccount, "a", WithSeparators(name), route, 1));
    }
    index_.Match(kGlobalAccount, "a", match_);
    std::vector<std::string> all;
    for (const MatchResult::Group& group : match_.groups) {
      all.push_back(WithSlashes(group.queue) + " " + WithSlashes(group.told) + " " +
                    std::to_string(group.remote.size()));
    }
    return all;
  }
  std::string Named(const char* name) const {
    std::string all;
    for (const MatchResult::Group& group : match_.GroupsNamed(WithSeparators(name)))
      all += WithSlashes(group.queue) + ";";
    return all;
  }

  using Texts = std::vector<std::string>;
  SubjectIndex index_{1};
  std::vector<Filter*> filters_;
  MatchResult match_;
};

TEST_F(GroupsOfAccounts, WithoutImportsThereIsOneUnderTheChosenName) {
  EXPECT_EQ(After({"q/", "q"}), Texts{"q q 2"});
  EXPECT_FALSE(match_.has_namesakes);
  EXPECT_EQ(Named("q/"), "q;");
}

TEST_F(GroupsOfAccounts, MessagesHaveExactNamesOnlyWhereSeveralShareOne) {
  EXPECT_EQ(After({"q/A/", "q/A/", "r/"}), (Texts{"q/A/ q 2", "r r 1"}));
  EXPECT_EQ(Named("q"), "q/A/;");
  EXPECT_EQ(After({"q/"}), (Texts{"q/ q/ 1", "q/A/ q/A/ 2", "r r 1"}));
  EXPECT_EQ(Named("q"), "q/;q/A/;");
}

TEST_F(GroupsOfAccounts, TheMessageOfOneThatHasLeftGoesToNoOther) {
  After({"q/", "r/A/"});
  EXPECT_EQ(Named("q/A/") + Named("r/") + Named("r/B/"), "");
}

TEST_F(GroupsOfAccounts, ANameThatIsNotExactJoinsOnlyThoseThatItCovers) {
  EXPECT_EQ(After({"q/", "q/A", "q/A/", "q/A/Y/", "q/B/", "qq/A/"}),
            (Texts{"q/ q/ 1", "q/A q/A 3", "q/B/ q/B/ 1", "qq/A/ qq 1"}));
  EXPECT_EQ(Named("q/A/Y/"), "q/A;");
  EXPECT_EQ(After({"q"}), (Texts{"q q 6", "qq/A/ qq 1"}));
  EXPECT_EQ(Named("q/B/"), "q;");
}

}  // namespace
}  // namespace martlet::subject
