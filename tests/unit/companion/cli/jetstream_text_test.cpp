#include "companion/cli/jetstream_text.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace martlet::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

client::Members Info(std::string_view json) {
  auto members = client::Members::Read(json);
  EXPECT_TRUE(members.ok()) << members.status();
  return *std::move(members);
}

constexpr std::string_view kStream =
    R"({"type":"io.nats.jetstream.api.v1.stream_info_response","total":0,"offset":0,"limit":0,)"
    R"("config":{"name":"ORDERS","subjects":["orders.>","returns"],"retention":"workqueue",)"
    R"("max_consumers":-1,"max_msgs":1000000,"max_bytes":-1,"max_age":3600000000000,)"
    R"("storage":"file","num_replicas":1,"duplicate_window":120000000000},)"
    R"("state":{"messages":12345,"bytes":1536,"first_seq":7,"first_ts":"2026-12-23T21:43:00Z",)"
    R"("last_seq":12351,"last_ts":"2026-12-23T21:44:00Z","consumer_count":2},)"
    R"("ts":"2026-12-23T21:44:01.5Z"})";

TEST(StreamText, ShowsLimitsAndState) {
  const std::string text = StreamText(Info(kStream), false);
  for (const char* line :
       {"Information for Stream ORDERS\n", "Subjects: orders.>, returns\n", "Storage: File\n",
        "Retention: Workqueue\n", "Maximum Messages: 1,000,000\n", "Maximum Bytes: unlimited\n",
        "Maximum Age: 1h0m0s\n", "Duplicate Window: 2m0s\n", "Messages: 12,345\n",
        "First Sequence: 7 @ 2026-12-2", "Last Sequence: 12,351 @ 2026-12-2",
        "Active Consumers: 2\n"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
  EXPECT_THAT(StreamText(Info(kStream), true), Not(HasSubstr("Subjects")));
}

TEST(StreamText, TakesWhatIsMissingForNothing) {
  const std::string text = StreamText(Info("{}"), false);
  EXPECT_THAT(text, HasSubstr("Messages: 0\n"));
  EXPECT_THAT(text, HasSubstr("Last Sequence: 0\n"));
}

TEST(StreamText, LetsNoServerMoveTheCursor) {
  const std::string text =
      StreamText(Info(R"({"config":{"name":"\u001b[2J","description":"a\nb"}})"), false);
  EXPECT_THAT(text, HasSubstr("Stream ?[2J\n"));
  EXPECT_THAT(text, HasSubstr("Description: a?b\n"));
}

TEST(ConsumerText, ShowsWhatIsPending) {
  const std::string text = ConsumerText(
      Info(R"({"stream_name":"S","name":"C","config":{"ack_policy":"explicit",)"
           R"("max_ack_pending":1000,"max_waiting":512,"ack_wait":30000000000},)"
           R"("delivered":{"consumer_seq":9,"stream_seq":8,"last_active":"2026-12-23T21:44:00Z"},)"
           R"("ack_floor":{"consumer_seq":5,"stream_seq":4},"num_ack_pending":4,)"
           R"("num_redelivered":1,"num_waiting":2,"num_pending":1038,)"
           R"("ts":"2026-12-23T21:44:00.25Z"})"),
      false);
  for (const char* line :
       {"Information for Consumer S > C\n", "Ack Wait: 30s\n",
        "Consumer sequence: 9 Stream sequence: 8 Last delivery: 250ms ago\n",
        "Acknowledgment Floor: Consumer sequence: 5 Stream sequence: 4\n",
        "Outstanding Acks: 4 out of maximum 1,000\n", "Redelivered Messages: 1\n",
        "Unprocessed Messages: 1,038\n", "Waiting Pulls: 2 out of maximum 512\n"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
}

TEST(StreamRow, SaysHowLongAgoTheLastMessageCame) {
  EXPECT_THAT(StreamRow(Info(kStream)), ElementsAre("ORDERS", "", "", "12,345", "1,536 B", "1.5s"));
  EXPECT_EQ(StreamRow(Info("{}")).back(), "never");
}

TEST(TableText, MakesColumnsAsWideAsTheyHaveToBe) {
  EXPECT_EQ(TableText("T", {"Name", "N"}, {{"a", "1"}, {"longer\x1b", "1,234"}}, 1),
            "T\n\n"
            "Name         N\n"
            "a            1\n"
            "longer?  1,234\n");
}

}  // namespace
}  // namespace martlet::cli
