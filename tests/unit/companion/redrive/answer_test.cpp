#include "companion/redrive/answer.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::redrive {
namespace {

Answer ErrorAnswer(int number, const std::string& text) {
  return ReadAnswer(R"({"error":{"code":500,"err_code":)" + std::to_string(number) +
                    R"(,"description":")" + text + R"("}})")
      .value_or(Answer{absl::UnknownError("unread")});
}

TEST(RedriveAnswer, RepliesOfOtherSubscribersAreNoAnswers) {
  for (const char* reply : {"", "ok", "{}", R"({"error":"no"})", R"({"stream":"S"})"}) {
    EXPECT_FALSE(ReadAnswer(reply).has_value()) << reply;
  }
  EXPECT_TRUE(ReadAnswer(R"({"stream":"S","seq":1})").has_value());
}

TEST(RedriveAnswer, OnlyTheAbsenceOfALeaderIsTemporary) {
  EXPECT_TRUE(absl::IsUnavailable(ErrorAnswer(10008, "").status));
  EXPECT_TRUE(absl::IsUnavailable(ErrorAnswer(10158, "").status));
  EXPECT_EQ(ErrorAnswer(10077, "full").status, absl::FailedPreconditionError("full (10077)"));
}

TEST(RedriveAnswer, AnInfoWithoutALeaderIsAskedForAgain) {
  const auto info = ReadAnswer(R"({"type":"io.nats.jetstream.x","cluster":{"replicas":[]}})");
  EXPECT_TRUE(info && absl::IsUnavailable(info->status));
}

TEST(RedriveAnswer, AMissingMessageCountsAsDeletedAndADeniedDeleteDoesNot) {
  EXPECT_TRUE(IsDeleted(ErrorAnswer(10043, "sequence 1 not found")));
  EXPECT_TRUE(IsDeleted(ErrorAnswer(10057, "no message found")));
  EXPECT_FALSE(IsDeleted(ErrorAnswer(10057, "message delete not permitted")));
  EXPECT_FALSE(IsDeleted({absl::UnavailableError("no answer")}));
}

}  // namespace
}  // namespace martlet::redrive
