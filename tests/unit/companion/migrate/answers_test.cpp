#include "companion/migrate/answers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace martlet::migrate {
namespace {

absl::StatusOr<StreamFacts> StreamWithState(const std::string& state) {
  return ReadStream(ReadAnswer(R"({"config":{"name":"S"},"state":{)" + state + "}}"));
}

TEST(MigrateAnswers, UnknownSettingsAreKeptAndThoseOfServersDropped) {
  const auto stream = ReadStream(ReadAnswer(
      R"({"config":{"name":"S","x":[{"y":1}],"max_age":9007199254740993,"metadata":)"
      R"({"_nats.ver":"2","a":"\""}},"state":{"messages":0,"bytes":0,"first_seq":0,"last_seq":0}})"));
  ASSERT_TRUE(stream.ok());
  EXPECT_EQ(stream->config.Write(),
            R"({"max_age":9007199254740993,"metadata":{"a":"\""},"name":"S","x":[{"y":1}]})");
}

TEST(MigrateAnswers, NoErrorReadsAsEmpty) {
  for (const char* text : {"", "[]", "{}", R"({"error":{"err_code":10051}})", R"({"error":1})"}) {
    EXPECT_FALSE(ReadStream(ReadAnswer(text)).ok()) << text;
    EXPECT_FALSE(ReadConsumer(ReadAnswer(text)).ok()) << text;
    EXPECT_FALSE(ReadMessage(ReadAnswer(text), 1).ok()) << text;
  }
  EXPECT_EQ(ReadMessage(ReadAnswer(R"({"error":{"err_code":10037}})"), 1)->sequence, 0U);
  EXPECT_FALSE(StreamWithState(R"("bytes":0,"first_seq":1,"last_seq":5)").ok());
  EXPECT_FALSE(StreamWithState(R"("messages":6,"bytes":0,"first_seq":1,"last_seq":5)").ok());
}

TEST(MigrateAnswers, AMessageBeforeTheRequestedOneIsAnError) {
  const Answer answer = ReadAnswer(R"({"message":{"seq":4,"time":"t","hdrs":"YQ=="}})");
  EXPECT_EQ(ReadMessage(answer, 4)->headers, "a");
  EXPECT_FALSE(ReadMessage(answer, 5).ok());
}

TEST(MigrateAnswers, WithoutALeaderItIsAskedAgain) {
  const std::string info = R"({"type":"v1.stream_info_response","cluster":{"replicas":[{}])";
  EXPECT_TRUE(absl::IsUnavailable(ReadAnswer(info + "}}").status));
  EXPECT_TRUE(ReadAnswer(info + R"(,"leader":"a"}})").status.ok());
  EXPECT_TRUE(absl::IsUnavailable(ReadAnswer(R"({"error":{"err_code":10008}})").status));
}

TEST(MigrateAnswers, OnlyACompleteListOfGapsCounts) {
  const std::string state = R"("messages":3,"bytes":9,"first_seq":2,"last_seq":6,"deleted":)";
  EXPECT_THAT(*StreamWithState(state + "[5,1,3]")->deleted, testing::ElementsAre(3, 5));
  EXPECT_FALSE(StreamWithState(state + "[3,3]")->deleted);
}

}  // namespace
}  // namespace martlet::migrate
