// Changes a log with small blocks, and compares it with one that keeps all in memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "encodings.h"
#include "simulated_disk.h"
#include "store/log_counts.h"
#include "store/message_log.h"

namespace martlet::store {

inline constexpr size_t kPagedBlockBytes = 4096;
inline constexpr std::string_view kSomeHeaders = "NATS/1.0\r\nA: b\r\n\r\n";

inline std::vector<std::string> FilesEndingIn(const SimulatedDisk& disk, std::string_view suffix) {
  std::vector<std::string> paths = disk.Files();
  std::erase_if(paths, [&](const std::string& path) { return !path.ends_with(suffix); });
  return paths;
}

inline void Settle(MessageLog& log) {
  ASSERT_TRUE(log.Commit(true));
  for (log.FindWaste(true); log.is_untidy(); log.FindWaste(true)) {
    while (log.is_untidy()) ASSERT_TRUE(log.Commit(true));
  }
  ASSERT_TRUE(log.Commit(true));
  log.DropCache();
}

inline void FillEvenly(MessageLog& log, uint64_t count, size_t body_bytes = 60) {
  for (uint64_t at = 0; at < count; ++at) {
    log.Append("s." + std::to_string(at % 3), "", std::string(body_bytes, 'x'), 1);
  }
  Settle(log);
}

inline std::map<std::string, std::tuple<uint64_t, uint64_t, uint64_t>> SubjectTotals(
    const MessageLog& log) {
  std::map<std::string, std::tuple<uint64_t, uint64_t, uint64_t>> totals;
  log.subjects().ForEachMatching({}, [&](const Subject& one) {
    totals[std::string(one.text())] = {one.messages(), one.first(), one.last()};
    return true;
  });
  return totals;
}

// Frequent subjects, rare ones, and some that come in bursts.
inline std::string SkewedSubject(base::Random& random, uint64_t sequence) {
  if (random.Below(5) == 0) return "rare." + std::to_string(random.Below(60));
  if (random.Below(3) == 0) return "burst." + std::to_string(sequence / 150 % 7);
  return "hot." + std::to_string(random.Below(2));
}

inline SubjectFilter SkewedFilter(base::Random& random) {
  const std::vector<std::string> wide = {"hot.*", "rare.>", "*.1", "*.3", "*.*", "none.*", ""};
  std::vector<std::string> filters(random.Below(4) == 0 ? 3 : 1);
  for (std::string& filter : filters)
    filter = random.Below(2) == 0 ? wide[random.Below(7)] : SkewedSubject(random, random.Next());
  return SubjectFilter(filters);
}

// One query at a time, so that each meets cold blocks. After a read error it may know less.
inline void CompareQuery(const MessageLog& log, const MessageLog& model, base::Random& random) {
  const uint64_t at = 1 + random.Next() % (model.state().last_sequence + 2);
  const SubjectFilter filter = SkewedFilter(random);
  const std::string text = filter.all() ? "" : filter.filters().front();
  const uint32_t kind = random.Below(8);
  SCOPED_TRACE(testing::Message() << kind << " " << text << " at " << at);
  const ReadCheck reads(log);
  ASSERT_EQ(log.Has(at), model.Has(at));
  const auto ask = [&, limit = 1 + random.Below(600)](const MessageLog& one) {
    std::vector<uint64_t> found;
    if (kind == 0) one.Collect(filter, at, limit, found);
    if (kind == 1) found = {one.Count(filter, at)};
    if (kind == 2) found = {one.Last(text, at), one.Last(text)};
    if (kind == 3) found = one.LastOfEach(filter, at);
    if (kind == 4) found = {one.NextWithHeaders(at, at + limit), one.HasHeaders(at)};
    if (kind == 5) found = {one.FromTime(static_cast<int64_t>(at)), one.Next(filter, at)};
    StoredMessage message;
    for (uint64_t next = at; kind == 6 && next < at + 20; ++next) {
      if (one.Read(next, message))
        found.insert(found.end(), message.body.begin(), message.body.end());
    }
    if (kind == 7) {
      std::vector<CountRequest> requests;
      for (uint64_t from = at; from > 0; from = from * 3 / 4) requests.push_back({filter, from});
      CountEach(one, requests);
      for (const CountRequest& request : requests) found.push_back(request.count);
    }
    return found;
  };
  const std::vector<uint64_t> found = ask(log);
  std::vector<uint64_t> right = ask(model);
  if (reads.failed() && kind == 0) right.resize(found.size());
  if (!reads.failed() || kind == 0) {
    ASSERT_EQ(found, right);
  } else if (kind == 1) {
    ASSERT_GE(found, right);
  }
}

inline void CompareLogs(const MessageLog& log, const MessageLog& model, base::Random& random) {
  const auto totals = [](const LogState& state) {
    return std::tuple(state.messages, state.bytes, state.first_sequence, state.last_sequence);
  };
  ASSERT_EQ(totals(log.state()), totals(model.state()));
  ASSERT_EQ(SubjectTotals(log), SubjectTotals(model));
  ASSERT_EQ(log.RemovedSequences(), model.RemovedSequences());
  for (int query = 0; query < 12; ++query)
    ASSERT_NO_FATAL_FAILURE(CompareQuery(log, model, random));
}

inline void ChangeAtRandom(MessageLog& log, uint64_t seed) {
  base::Random random(seed);
  const uint32_t headers = random.Below(3);
  for (uint32_t left = 1 + random.Below(200); left > 0; --left) {
    const uint64_t next = log.state().last_sequence + 1;
    const std::string subject = SkewedSubject(random, next);
    const std::string body = std::to_string(next) + std::string(random.Below(120), 'x');
    log.Append(subject, random.Below(2) < headers ? kSomeHeaders : "", body,
               static_cast<int64_t>(next));
    if (random.Below(200) == 0) log.Skip(static_cast<int64_t>(next), 1 + random.Below(200));
  }
  const uint64_t at = 1 + random.Next() % log.state().last_sequence;
  std::vector<uint64_t> found;
  const SubjectFilter filter = SkewedFilter(random);
  log.Collect(filter, at, 1 + random.Below(60), found);
  if (random.Below(8) == 0 && !found.empty()) log.PlanErasure(found.front());
  for (const uint64_t sequence : found) ASSERT_TRUE(log.Remove(sequence, random.Below(2) == 0));
  if (random.Below(8) == 0) log.RemoveBelow(random.Below(12) == 0 ? UINT64_MAX : at / 4);
}

class Paging : public testing::TestWithParam<Encoding> {
 protected:
  static std::unique_ptr<MessageLog> Open(Disk& disk) {
    return GetParam().Open(disk, kPagedBlockBytes);
  }
  // As a release without a manifest.
  static std::unique_ptr<MessageLog> OpenUnpaged(Disk& disk) {
    GetParam().Unlock(disk);
    auto log = std::make_unique<MessageLog>(
        std::make_unique<BlockFiles>(disk, "d", 7, kPagedBlockBytes), uint64_t{1});
    log->set_pages(false);
    EXPECT_FALSE(log->Load().unreadable);
    return log;
  }
};

// Indexes go missing, get damaged, or are replaced by earlier ones.
inline void SpoilIndexes(SimulatedDisk& disk, std::map<std::string, std::string>& earlier,
                         base::Random& random) {
  for (const std::string& path : FilesEndingIn(disk, ".sum")) {
    const uint32_t kind = random.Below(12);
    if (kind == 0) disk.Remove(path);
    if (kind == 1) disk.Flip(path);
    if (kind < 6 || (!path.ends_with(".manifest.sum") && !path.ends_with(".section.sum"))) continue;
    if (kind < 9) {
      ASSERT_TRUE(disk.ReadIfPresent(path, SIZE_MAX, earlier[path]));
    } else {
      ASSERT_TRUE(disk.Open(path, Disk::Mode::kNew)->Write(0, earlier[path]));
    }
  }
}

// Returns the removed messages, in order.
inline std::vector<uint64_t> ChangeUncommitted(MessageLog& log, base::Random& random) {
  std::vector<uint64_t> removed;
  for (uint32_t left = random.Below(60); left > 0; --left) {
    log.Append(SkewedSubject(random, random.Next()), "", std::string(random.Below(200), 'u'), -1);
    const uint64_t at = random.Below(2) == 0 ? log.state().first_sequence
                                             : 1 + random.Next() % log.state().last_sequence;
    if (random.Below(4) == 0 && log.Remove(at)) removed.push_back(at);
  }
  std::ranges::sort(removed);
  return removed;
}

}  // namespace martlet::store
