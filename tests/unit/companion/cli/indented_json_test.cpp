#include "companion/cli/indented_json.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::cli {
namespace {

TEST(IndentedJson, LeavesOutWhatBelongsToTheAnswer) {
  EXPECT_EQ(IndentedJson(R"( {"type":"t", "total": 1, "a" : {"type":[1, {"x":"{,}\"\\"}]},)"
                         R"("b":{ },"c":[],"d":true,"e":null,"f":-1.50} )"),
            "{\n"
            "  \"a\": {\n"
            "    \"type\": [\n"
            "      1,\n"
            "      {\n"
            "        \"x\": \"{,}\\\"\\\\\"\n"
            "      }\n"
            "    ]\n"
            "  },\n"
            "  \"b\": {},\n"
            "  \"c\": [],\n"
            "  \"d\": true,\n"
            "  \"e\": null,\n"
            "  \"f\": -1.50\n"
            "}\n");
}

TEST(IndentedJson, IsBoundedForDeepTexts) {
  constexpr size_t kLevels = 9000;
  const std::string deep = R"({"a":)" + std::string(kLevels, '[') + std::string(kLevels, ']') + "}";
  EXPECT_LT(IndentedJson(deep).size(), size_t{300} * kLevels);
}

}  // namespace
}  // namespace martlet::cli
