#include "store/block_summary.h"

#include <cstdint>
#include <cstring>
#include <string>

#include <gtest/gtest.h>

#include "encodings.h"
#include "s2/crc32c.h"
#include "simulated_disk.h"

namespace martlet::store {
namespace {

TEST(BlockSummary, KeepsGapsAndFramesAndRefusesACutWithARightChecksum) {
  const std::string begin(BlockSummary::kBeginBytes, 'b');
  BlockSummary summary = {.begin = begin,
                          .entries = {{0, 34, 40, 0},
                                      {1, 74, 900, 3},
                                      {7, 74, 50, 1},
                                      {UINT32_MAX - 1, 4'000'000, 1 << 25, 2}},
                          .subjects = {"a", "bc"}};
  const std::string plain = summary.Write(7);
  summary.is_compact = true;
  const std::string compact = summary.Write(7);
  summary = BlockSummary::Read(compact, 7).value_or(BlockSummary());
  summary.is_compact = false;
  EXPECT_EQ(summary.Write(7), plain);

  for (size_t size = 4; size <= compact.size(); ++size) {
    std::string cut = compact.substr(0, size);
    const uint32_t checksum = s2::ExtendCrc32c(7, cut.substr(4)) ^ 0x5A5A5A5AU;
    std::memcpy(cut.data(), &checksum, 4);
    EXPECT_EQ(BlockSummary::Read(cut, 7).has_value(), size == compact.size()) << size;
  }
}

TEST(BlockSummary, AStartReadsNoFullBlockOfSmallMessages) {
  SimulatedDisk disk(1);
  const auto log = kPlainLog.Open(disk, 16384);
  for (int i = 0; i < 3000; ++i) log->Append("s." + std::to_string(i % 10), "", "x", 1);
  ASSERT_TRUE(log->Commit(true));
  // Only a start that reads the block notices this.
  ASSERT_TRUE(disk.Open(disk.Files().front(), Disk::Mode::kExisting)->Write(1000, "damage"));
  EXPECT_EQ(kPlainLog.Open(disk, 16384)->Count(SubjectFilter({"s.*"}), 1), 3000U);
  EXPECT_LT(disk.bytes(), 3000 * RecordBytes("s.0", "", "x") * 9 / 8);
}

}  // namespace
}  // namespace martlet::store
