#include "jetstream/fields.h"

#include <gtest/gtest.h>

#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {
namespace {

std::string ErrorOfConfig(std::string_view text, bool strict = true) {
  StreamConfig config;
  return ReadFields(text, {.strict = strict}, config);
}

TEST(Fields, AnIntegerMustFitItsField) {
  StreamConfig config;
  EXPECT_EQ(ReadFields(R"({"max_msg_size":-2147483648,"max_msgs":-9223372036854775808,
                           "first_seq":18446744073709551615})",
                       {}, config),
            "");
  EXPECT_EQ(config.max_message_bytes, INT32_MIN);
  EXPECT_EQ(config.max_messages, INT64_MIN);
  EXPECT_EQ(config.first_sequence, UINT64_MAX);
  for (const std::string member :
       {R"("max_msg_size":2147483648)", R"("max_msg_size":-2147483649)", R"("first_seq":-1)",
        R"("max_msgs":9223372036854775808)", R"("max_msgs":1.0)"}) {
    EXPECT_TRUE(ErrorOfConfig("{" + member + "}").starts_with("json: cannot unmarshal number into"))
        << member;
  }
}

TEST(Fields, TheFirstAndInnermostErrorIsReported) {
  EXPECT_EQ(ErrorOfConfig(R"({"sources":[{"name":"A"},{"name":5},{"name":true}],"other":1})"),
            "json: cannot unmarshal number into Go struct field name");
  EXPECT_EQ(ErrorOfConfig(R"({"subjects":["a",5]})"),
            "json: cannot unmarshal array into Go struct field subjects");
  EXPECT_EQ(ErrorOfConfig(R"({"storage":"tape"})"), R"(json: can not unmarshal "tape")");
  EXPECT_EQ(ErrorOfConfig("[]"), "json: cannot unmarshal array into Go value");
}

TEST(Fields, UnknownMembersAreErrorsOnlyIfStrict) {
  EXPECT_EQ(ErrorOfConfig(R"({"mirror":{"x":1}})"), R"(json: unknown field "x")");
  EXPECT_EQ(ErrorOfConfig(R"({"mirror":{"x":1}})", false), "");
}

TEST(Fields, NullKeepsAValueAndOnlySomeEnumerationsHaveAnEmptyName) {
  StreamConfig config;
  config.name = "S";
  config.persist_mode = PersistMode::kAsync;
  EXPECT_EQ(ReadFields(R"({"name":null,"subjects":[null,"a"],"persist_mode":""})", {}, config), "");
  EXPECT_EQ(config.name, "S");
  EXPECT_EQ(config.subjects, (std::vector<std::string>{"", "a"}));
  EXPECT_EQ(config.persist_mode, PersistMode::kDefault);
  EXPECT_NE(ErrorOfConfig(R"({"storage":""})"), "");
}

TEST(Fields, NullInMetadataIsAnEmptyText) {
  StreamConfig config;
  EXPECT_EQ(ReadFields(R"({"metadata":{"a":null}})", {}, config), "");
  EXPECT_EQ(config.metadata, (std::map<std::string, std::string>{{"a", ""}}));
  EXPECT_NE(ErrorOfConfig(R"({"metadata":{"a":1}})"), "");
}

TEST(Fields, WhatIsWrittenIsReadAgain) {
  StreamConfig config;
  config.max_bytes = INT64_MIN;
  config.first_sequence = UINT64_MAX;
  config.metadata = {{"a", "<b>"}};
  config.sources.emplace_back().transforms = {{"a", "b"}};
  std::string text;
  json::Writer json(text);
  WriteFields(config, json);
  StreamConfig read;
  EXPECT_EQ(ReadFields(text, {}, read), "");
  EXPECT_EQ(read, config);
}

}  // namespace
}  // namespace martlet::jetstream
