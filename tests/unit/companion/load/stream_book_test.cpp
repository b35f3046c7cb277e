#include "companion/load/stream_book.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::load {
namespace {

std::string SubjectOf(const StreamNames& names, uint32_t client, uint64_t number) {
  std::string out(names.subject_bytes_max(), '\0');
  out.resize(static_cast<size_t>(names.WriteSubject(client, number, out.data()) - out.data()));
  return out;
}

TEST(StreamNames, StreamsHaveOneSubject) {
  Plan plan;
  plan.subject = "orders";
  const StreamNames names(plan);
  EXPECT_EQ(names.stream(), "benchstream");
  EXPECT_EQ(names.filter(), "orders");
  EXPECT_EQ(SubjectOf(names, 3, 4711), "orders");
  EXPECT_TRUE(names.IsSubject("orders", 1, 2));
  EXPECT_FALSE(names.IsSubject("orders.1", 1, 2));
}

TEST(StreamNames, BucketsHaveAKeyForEachMessage) {
  Plan plan;
  plan.bucket = true;
  plan.stream = "B";
  const StreamNames names(plan);
  EXPECT_EQ(names.stream(), "KV_B");
  EXPECT_EQ(names.filter(), "$KV.B.>");
  EXPECT_EQ(SubjectOf(names, 3, 4711), "$KV.B.3.4711");
  EXPECT_EQ(SubjectOf(names, UINT32_MAX, UINT64_MAX), "$KV.B.4294967295.18446744073709551615");
  EXPECT_TRUE(names.IsSubject("$KV.B.3.4711", 3, 4711));
  EXPECT_FALSE(names.IsSubject("$KV.B.3.4712", 3, 4711));
}

TEST(StreamBook, SumsDifferIfTwoMessagesChangePlaces) {
  const uint64_t right = StreamBook::PlaceOf(1, 10) + StreamBook::PlaceOf(2, 11);
  EXPECT_EQ(right, StreamBook::PlaceOf(2, 11) + StreamBook::PlaceOf(1, 10));
  EXPECT_NE(right, StreamBook::PlaceOf(1, 11) + StreamBook::PlaceOf(2, 10));
  EXPECT_NE(right, StreamBook::PlaceOf(1, 10) + StreamBook::PlaceOf(2, 12));
}

}  // namespace
}  // namespace martlet::load
