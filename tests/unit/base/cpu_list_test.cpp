#include "base/cpu_list.h"

#include <gtest/gtest.h>

namespace martlet::base {
namespace {

TEST(CpuList, KeepsTheOrderOfTheText) {
  EXPECT_EQ(*ParseCpuList("8, 2-4,0\n"), (std::vector<int>{8, 2, 3, 4, 0}));
  EXPECT_EQ(FormatCpuList(std::vector<int>{8, 2, 3, 4, 0}), "8,2-4,0");
}

TEST(CpuList, ABlankTextIsTheEmptyList) {
  EXPECT_TRUE(ParseCpuList("\n")->empty());
  EXPECT_EQ(FormatCpuList({}), "");
}

TEST(CpuList, RefusesWhatIsNoList) {
  for (const char* text : {"a", "1,", ",1", "-1", "1-", "3-2", "1-2-3", "1 2", "99999999999"}) {
    EXPECT_EQ(ParseCpuList(text).status().message(), "expected a list of CPUs such as \"2-5,8\"")
        << text;
  }
}

TEST(CpuList, NamesTheCpuThatIsWrong) {
  EXPECT_EQ(ParseCpuList("0-3,2").status().message(), "CPU 2 is named twice");
  EXPECT_EQ(ParseCpuList("0-8192").status().message(), "there is no CPU 8192");
  EXPECT_EQ(ParseCpuList("0-8191")->size(), 8192U);
}

}  // namespace
}  // namespace martlet::base
