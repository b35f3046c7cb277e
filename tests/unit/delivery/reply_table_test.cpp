#include "delivery/reply_table.h"

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

TEST(ReplyTable, AnIdFindsOnlyItsOwnRequest) {
  ReplyTable table(1);
  std::vector<std::string> ids;
  for (int i = 0; i < 2000; ++i) ids.emplace_back(table.Add(1, std::to_string(i)).id_text());
  for (size_t i = 0; i < ids.size(); ++i) ASSERT_EQ(table.Find(ids[i])->reply, std::to_string(i));
  table.Remove(*table.Find(ids[5]));
  table.Add(1, "in the same slot");
  for (const std::string& wrong : {ids[5], std::string(), std::string(12, '\xff'), ids[6] + "x"}) {
    EXPECT_EQ(table.Find(wrong), nullptr);
  }
}

TEST(ReplyTable, ManyAccountsTogetherStayWithinTheBoundAndSpareASmallOne) {
  ReplyTable table(1);
  const std::string small(table.Add(0, "in").id_text());
  const std::string reply((size_t{1} << 20) - ReplyTable::kEntryBytes, 'r');
  size_t entries = 0;
  for (subject::AccountId i = 0; i < 200; ++i) {
    const subject::AccountId account = 1 + i % 10;
    table.Add(account, reply);
    for (++entries; ReplyTable::Entry* const oldest = table.Surplus(account); --entries)
      table.Remove(*oldest);
  }
  EXPECT_EQ(entries, (ReplyTable::kBytesMax >> 20) - 1);
  EXPECT_NE(table.Find(small), nullptr);
}

TEST(ReplyTable, RestoredEntriesKeepTheirIdsAndNewOnesFillTheGaps) {
  ReplyTable before(1);
  std::vector<std::string> ids(4);
  for (std::string& id : ids) id = before.Add(1, "in").id_text();

  ReplyTable table(2);
  ASSERT_NE(table.Restore(ids[3], 7, "three"), nullptr);
  ASSERT_NE(table.Restore(ids[1], 8, "one"), nullptr);
  table.FinishRestoring();
  EXPECT_EQ(table.Find(ids[0]), nullptr);
  EXPECT_EQ(table.Add(9, "new").slot + table.Add(9, "new").slot, 0U + 2U);
  EXPECT_EQ(table.Add(9, "new").slot, 4U);
  EXPECT_EQ(table.Find(ids[3])->reply, "three");
  EXPECT_EQ(table.Find(ids[1])->importer, 8U);
  for (const subject::AccountId importer : table.Importers()) {
    for (ReplyTable::Entry* const entry : table.Of(importer)) table.Remove(*entry);
  }
  EXPECT_TRUE(table.empty());
}

TEST(ReplyTable, RestoreRefusesAnInvalidIdAndASlotInUse) {
  ReplyTable table(1);
  ASSERT_NE(table.Restore("BAAAaaaaaaaa", 1, "first"), nullptr);
  for (const char* id : {"BAAAaaaaaaaa", "BAAAbbbbbbbb", "", "CAAAaaaaaaa", "CAAAaaaaaaa."})
    EXPECT_EQ(table.Restore(id, 1, "second"), nullptr) << id;
  table.FinishRestoring();
  EXPECT_EQ(table.Find("BAAAaaaaaaaa")->reply, "first");
}

TEST(ReplyTable, SweepsGoOnWhereTheyEnded) {
  ReplyTable table(1);
  for (uint64_t i = 0; i < 10; ++i) table.Add(1, "in").deadline_ns = i;
  for (int round = 0; round < 4; ++round) {
    for (ReplyTable::Entry* const entry : table.Expired(7, 3)) table.Remove(*entry);
  }
  EXPECT_EQ(table.Of(1).size(), 3);
}

}  // namespace
}  // namespace martlet::delivery
