#include "store/log_transfer.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::store {
namespace {

// Short alphabets make long common beginnings, and texts that are beginnings of others.
std::string OddText(base::Random& random, std::string_view alphabet) {
  std::string text = random.Below(2) == 0 ? "a.common.beginning." : "";
  for (uint32_t left = 1 + random.Below(12); left > 0; --left)
    text += alphabet[random.Below(static_cast<uint32_t>(alphabet.size()))];
  return text;
}

TEST(LoadedSubjects, AreThoseOfAMapInItsOrder) {
  using namespace std::string_view_literals;
  for (const uint64_t seed : TestSeeds(Rounds(12U))) {
    base::Random random(seed);
    const std::string_view alphabet = seed % 3 == 0   ? "a\0\xFF"sv
                                      : seed % 3 == 1 ? "ab"
                                                      : "0123456789";
    Subjects subjects;
    std::map<std::string, std::vector<uint64_t>> wanted;
    std::map<std::string, uint32_t> ids;
    subjects.BeginLoad(seed % 4 == 3 ? 8192 : SIZE_MAX);
    for (uint64_t sequence = 1; sequence <= 4000; ++sequence) {
      const std::string text = OddText(random, alphabet);
      ids[text] = subjects.AddMessage(text, sequence);
      wanted[text].push_back(sequence);
      const auto victim = wanted.lower_bound(OddText(random, alphabet));
      if (random.Below(3) != 0 || victim == wanted.end()) continue;
      subjects.RemoveMessage(ids[victim->first], victim->second.back());
      victim->second.pop_back();
      if (victim->second.empty()) wanted.erase(victim);
    }
    subjects.EndLoad();
    ASSERT_EQ(subjects.size(), wanted.size());
    auto next = wanted.begin();
    subjects.ForEachFrom("", [&](const Subject& subject) {
      EXPECT_EQ(subject.text(), next->first);
      EXPECT_EQ(subject.messages(), next->second.size());
      EXPECT_EQ(subjects.Find(next->first), &subject);
      ++next;
      return true;
    });
  }
}

class MovedLog : public testing::Test {
 protected:
  static constexpr uint64_t kMessages = 3000;

  static std::string BodyOf(uint64_t sequence) {
    return std::to_string(sequence) + std::string(1000, 'x');
  }
  static std::string BodyIn(const MessageLog& log, uint64_t sequence) {
    StoredMessage message;
    return log.Read(sequence, message) ? std::string(message.body) : "none";
  }

  void SetUp() override {
    for (uint64_t at = 1; at <= kMessages; ++at) log_.Append("a", "", BodyOf(at), 1);
    for (uint64_t next = 0; next != UINT64_MAX;) LogTransfer(log_).MoveBlock(next, file_);
  }

  uint64_t BytesInUse() const {
    struct stat status = {};
    EXPECT_EQ(::fstat(file_.fd(), &status), 0);
    return static_cast<uint64_t>(status.st_blocks) * 512;
  }

  /// As the next binary opens it.
  MemoryFile Reopened() {
    EXPECT_TRUE(file_.Append("rest"));
    return {base::UniqueFd(::dup(file_.fd())), file_.bytes(), file_.block_bytes()};
  }

  MemoryFile file_;
  MessageLog log_;
};

TEST_F(MovedLog, GoesOnAndFreesTheFileWithItsMessages) {
  EXPECT_GT(BytesInUse(), kMessages * 1000);
  log_.Append("a", "", BodyOf(kMessages + 1), 1);
  for (uint64_t at = 2; at <= kMessages; ++at) {
    if (at % 10 != 0) log_.Remove(at);
  }
  EXPECT_EQ(BytesInUse(), 0U) << "all were compacted";
  for (uint64_t at = 2; at <= kMessages; ++at)
    ASSERT_EQ(BodyIn(log_, at), at % 10 == 0 ? BodyOf(at) : "none");
  EXPECT_EQ(BodyIn(log_, kMessages + 1), BodyOf(kMessages + 1));
}

TEST_F(MovedLog, IsMovedOnlyOnceIntoEachFile) {
  uint64_t next = 0;
  EXPECT_EQ(LogTransfer(log_).MoveBlock(next, file_), 0U);
  MemoryFile second;
  for (next = 0; next != UINT64_MAX;) EXPECT_GT(LogTransfer(log_).MoveBlock(next, second), 0U);
  EXPECT_EQ(BytesInUse(), 0U);
  second = {};
  EXPECT_EQ(BodyIn(log_, 1), BodyOf(1));
}

TEST_F(MovedLog, IsMadeAgainFromTheFile) {
  log_.Remove(7);
  MemoryFile reopened = Reopened();
  MessageLog next;
  LogTransfer(next).BeginLoad();
  for (const auto& block : LogTransfer(log_).TakeBlocks()) {
    std::vector<uint32_t> offsets;
    for (const LogEntry& entry : block->entries) {
      if (entry.subject != 0) offsets.push_back(entry.offset);
    }
    block->mapped->LeaveInFile();
    ASSERT_TRUE(LogTransfer(next).AddBlock(
        reopened.MapBlock(block->mapped->offset(), block->bytes()), offsets));
  }
  LogTransfer(next).EndLoad();
  EXPECT_EQ(next.subjects().Find("a")->messages(), kMessages - 1);
  for (uint64_t at = 1; at <= kMessages; ++at)
    ASSERT_EQ(BodyIn(next, at), at == 7 ? "none" : BodyOf(at));
}

TEST_F(MovedLog, RefusesWrongNumbers) {
  MemoryFile reopened = Reopened();
  EXPECT_EQ(reopened.MapBlock(1, 100), nullptr);
  EXPECT_EQ(reopened.MapBlock(0, 0), nullptr);
  EXPECT_EQ(reopened.MapBlock(0, reopened.bytes()), nullptr);
  EXPECT_EQ(reopened.MapBlock(reopened.block_bytes(), 1), nullptr);
  const auto second = static_cast<uint32_t>(RecordBytes("a", "", BodyOf(1)));
  for (const std::vector<uint32_t>& offsets : std::vector<std::vector<uint32_t>>{
           {}, {1}, {0, 0}, {second, 0}, {2 * second}, {UINT32_MAX}}) {
    std::unique_ptr<MappedBytes> bytes = reopened.MapBlock(0, 2 * second + 100);
    bytes->LeaveInFile();
    MessageLog next;
    LogTransfer(next).BeginLoad();
    EXPECT_FALSE(LogTransfer(next).AddBlock(std::move(bytes), offsets));
    EXPECT_EQ(next.state().messages, 0U);
  }
}

TEST(LogInMemory, FullBlocksHaveNoSpareCapacity) {
  for (const size_t size : {1000U, 16'000U, 100'000U, 500'000U, 1'500'000U}) {
    MessageLog log;
    while (log.state().bytes < 4'000'000) log.Append("a", "", std::string(size, 'x'), 1);
    auto blocks = LogTransfer(log).TakeBlocks();
    blocks.pop_back();
    ASSERT_GE(blocks.size(), 2U);
    for (const auto& block : blocks) {
      EXPECT_LT(block->records.capacity(), block->live_bytes * 21 / 20) << size;
    }
  }
}

}  // namespace
}  // namespace martlet::store
