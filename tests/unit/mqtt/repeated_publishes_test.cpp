#include "mqtt/repeated_publishes.h"

#include <gtest/gtest.h>

#include "mqtt/session_record.h"

namespace martlet::mqtt {
namespace {

TEST(RepeatedPublishes, SupersedeOnlyWhatEarlierConnectionsHaveHeld) {
  RepeatedPublishes repeated;
  repeated.Add({7, 2});
  EXPECT_TRUE(repeated.IsSuperseded(7, "q2-a-5.1"));
  EXPECT_FALSE(repeated.IsSuperseded(8, "q2-a-5.1"));
  for (const char* id : {"q2-a-5.2", "q2-a-5.3", "q2-a-1", "", "q2-a.", "q2-a.1-1"})
    EXPECT_FALSE(repeated.IsSuperseded(7, id)) << id;
}

TEST(RepeatedPublishes, TheRecordKeepsTheLatest) {
  SessionRecord record;
  record.client_id = "c";
  record.repeated.connection = 3;
  for (uint16_t id = 1; id <= RepeatedPublishes::kEntriesMax + 1; ++id)
    record.repeated.Add({id, 2});
  const RepeatedPublishes read =
      DecodeSessionRecord(Encode(record)).value_or(SessionRecord()).repeated;
  EXPECT_EQ(read.IdSuffix(), ".3");
  EXPECT_FALSE(read.IsSuperseded(1, "q2-a-5.1"));
  EXPECT_TRUE(read.IsSuperseded(2, "q2-a-5.1"));
}

}  // namespace
}  // namespace martlet::mqtt
