#include "subject/transform.h"

#include <set>
#include <string>

#include <gtest/gtest.h>

#include "subject/subject.h"
#include "subject/transform_check.h"

namespace martlet::subject {
namespace {

TEST(CheckMapping, AcceptsWhatTheReferenceDoes) {
  for (const auto& [source, destination] :
       std::initializer_list<std::pair<const char*, const char*>>{
           {"a", "b"},
           {"a.*", "b.$1"},
           {"a.*.*", "b.{{wildcard(2)}}.{{Wildcard( 1 )}}"},
           {"a.>", "b.>"},
           {"a.*", "b.{{partition(10,1)}}.$1"},
           {"a", "b.{{partition(3)}}"},
           {"a", "b.{{random(4)}}"},
           {"a.*", "b.{{split(1,-)}}"},
           {"a.*", "b.{{splitFromLeft(1,2)}}"},
           {"a.*", "b.$x"},
       }) {
    EXPECT_EQ(CheckMapping(source, destination), "") << source << " -> " << destination;
  }
}

TEST(CheckMapping, TellsWhatIsWrong) {
  EXPECT_EQ(CheckMapping("a.*", "b.$2"),
            "invalid mapping destination: wildcard index out of range in $2: [2]");
  EXPECT_EQ(CheckMapping("a", "b.$1"),
            "invalid mapping destination: wildcard index out of range in $1");
  EXPECT_EQ(CheckMapping("a.*", "b.{{wild(1)}}"),
            "invalid mapping destination: unknown function in {{wild(1)}}");
  EXPECT_EQ(CheckMapping("a.*", "b.{{wildcard()}}"),
            "invalid mapping destination: not enough arguments passed to the function in "
            "{{wildcard()}}");
  EXPECT_EQ(CheckMapping("a.>", "b"), "invalid subject");
  EXPECT_EQ(CheckMapping("a.*", "b.*"), "invalid subject");
}

TEST(CheckTransform, StrictOnesCanBeReversed) {
  EXPECT_EQ(CheckTransform("a.*.*", "b.$1.$2", true), "");
  EXPECT_EQ(CheckTransform("a.*.*", "b.$1", true),
            "invalid mapping destination: not using all of the token wildcard(s) in b.$1");
}

std::string Mapped(const std::string& source, const std::string& destination,
                   const std::string& subject) {
  EXPECT_EQ(CheckTransform(source, destination, false), "") << destination;
  base::Random random(1);
  return Transform(source, destination).Apply(subject, random).value_or("no match");
}

TEST(Transform, MovesWildcardsAndKeepsTheTail) {
  EXPECT_EQ(Mapped("a.*.*.>", "x.y.$2.{{ wildcard(1) }}.z.>", "a.b.c.d.e"), "x.y.c.b.z.d.e");
  EXPECT_EQ(Mapped("", "p.>", "a.b"), "p.a.b");
  EXPECT_EQ(Mapped("a", "$x.{{}}", "a"), "$x.{{}}");
  EXPECT_EQ(Mapped("a.*", "$1", "b.c"), "no match");
}

TEST(Transform, FindsTokensFarIntoASubject) {
  std::string source;
  std::string subject;
  for (int i = 1; i <= 40; ++i) {
    source += "*.";
    subject += std::to_string(i) + ".";
  }
  EXPECT_EQ(Mapped(source + ">", "$40.$2.$33.$32.$31.>", subject + "y.z"), "40.2.33.32.31.y.z");
}

TEST(Transform, AnIndexBelowOneIsTheFirstToken) {
  EXPECT_EQ(Mapped("first.*", "$0.$-1.{{left(0,2)}}", "first.x"), "first.first.fi");
}

TEST(Transform, CutsTokens) {
  const std::pair<std::string, std::string> cases[] = {{"splitFromLeft(1,2)", "12.345"},
                                                       {"splitFromRight(1,2)", "123.45"},
                                                       {"sliceFromLeft(1,2)", "12.34.5"},
                                                       {"sliceFromRight(1,2)", "1.23.45"},
                                                       {"sliceFromRight(1,1)", "1.2.3.4.5"},
                                                       {"left(1,2)", "12"},
                                                       {"right(1, 2)", "45"},
                                                       {"left(1,5)", "12345"},
                                                       {"sliceFromLeft(1,0)", "12345"},
                                                       {"splitFromRight(1,-1)", "12345"},
                                                       {"split(1,3)", "12.45"},
                                                       {"split(1,34)", "12.5"}};
  for (const auto& [call, expected] : cases) {
    EXPECT_EQ(Mapped("*", "{{" + call + "}}", "12345"), expected) << call;
  }
}

TEST(Transform, SplitGivesNoEmptyToken) {
  EXPECT_EQ(Mapped("*", "x.{{split(1,-)}}.y", "--a--b-"), "x.a.b.y");
  EXPECT_EQ(Mapped("*", "x.{{split(1,-)}}.y", "--"), "x.--.y");
  EXPECT_EQ(Mapped("*", "{{split(1,)}}", "a\u00e4b"), "a.\u00e4.b");
}

// FNV-1a of "foobar" is 0xbf9cf968.
TEST(Transform, PartitionsByTheJoinedTokensOrTheWholeSubject) {
  EXPECT_EQ(Mapped("*.*", "{{partition(1000,2,1)}}", "bar.foo"), "720");
  EXPECT_EQ(Mapped("*", "{{partition(1000)}}", "foobar"), "720");
  EXPECT_EQ(Mapped("foobar", "{{partition(1000,7)}}", "foobar"), "720");
  EXPECT_EQ(Mapped("*", "{{partition(0,1)}}.{{partition(-1,1)}}", "foobar"), "0.3214735720");
}

TEST(Transform, DrawsEachNumberBelowTheBound) {
  const Transform transform("a", "{{random(3)}}");
  base::Random random(1);
  std::set<std::string> seen;
  for (int i = 0; i < 100; ++i) seen.insert(transform.Apply("a", random).value_or(""));
  EXPECT_EQ(seen, (std::set<std::string>{"0", "1", "2"}));
  EXPECT_TRUE(transform.is_random());
  EXPECT_EQ(Mapped("a", "{{random(0)}}", "a"), "0");
}

TEST(ExpandPlaceholders, ReplacesWholeTokensOrNothing) {
  std::string subject = "a.{{ Account-Hash( ) }}.{{account-hash-import()}}.{{wildcard(1)}}";
  const std::string before = subject;
  EXPECT_EQ(ExpandPlaceholders(subject, "OWN"),
            "invalid mapping destination: function is not available in this context in "
            "{{account-hash-import()}}");
  EXPECT_EQ(subject, before);
  EXPECT_EQ(ExpandPlaceholders(subject, "OWN", "OTHER"), "");
  EXPECT_EQ(subject, "a.OWN.OTHER.{{wildcard(1)}}");
  subject = "{{account-hash(1)}}";
  EXPECT_EQ(ExpandPlaceholders(subject, "OWN"),
            "invalid mapping destination: too many arguments passed to the function in " + subject);
}

TEST(Filters, CollideWhereASubjectMatchesBoth) {
  EXPECT_TRUE(Overlap("a.*", "a.b"));
  EXPECT_TRUE(Overlap("a.>", "a.b.c"));
  EXPECT_TRUE(Overlap("*.b", "a.*"));
  EXPECT_FALSE(Overlap("a.b", "a.c"));
  EXPECT_FALSE(Overlap("a", "a.b"));
}

TEST(Filters, CoverWhatIsNarrower) {
  EXPECT_TRUE(Covers("a.>", "a.b.*"));
  EXPECT_TRUE(Covers("a.*", "a.*"));
  EXPECT_FALSE(Covers("a.*", "a.>"));
  EXPECT_FALSE(Covers("a.b", "a.*"));
  EXPECT_EQ(WithPlaceholders("a.*.b.*"), "a.$1.b.$2");
}

}  // namespace
}  // namespace martlet::subject
