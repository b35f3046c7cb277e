// One shard's memory of recent matches.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "subject/find_tag.h"
#include "subject/match_result.h"
#include "subject/subject.h"
#include "subject/subject_index.h"

namespace martlet::subject {

struct AccountRules;

struct MatchCacheStats {
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t steps = 0;  // that these took: see MatchResult
};

/// Remembers the matches of subjects, and asks the index only for unknown or outdated ones.
///
/// A subject belongs to one of kSets sets of kWays entries. A set's tags are in one cache line, the
/// key and its text in a second, stamp and summary in a third, the rest of the answer in a fourth:
/// a hit looks at no more, and at the four generations. A full set evicts an entry that was not
/// used recently.
///
/// A subject is remembered when it is asked for a second time: reply subjects that are used once
/// leave no trace but a tag.
///
/// Thread:   its shard's, always.
/// Bound:    kSets * kWays results; and where thousands match a subject, some kFiltersMax of them
/// in
///           all: then everything is forgotten.
/// Lifetime: the result is valid until the next call of Match or Clear.
class MatchCache {
 private:
  struct alignas(64) Entry {
    static constexpr size_t kNearBytes = 40;

    uint64_t hash = 0;
    uint64_t serial = 0;  // of when it took the subject, given once only; 0: it has none
    AccountId account = 0;
    uint32_t subject_bytes = 0;
    union {
      char near[kNearBytes];
      char* far;
    };
    MatchResult result;

    Entry() : near{} {}
    ~Entry() { Forget(); }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    bool Is(AccountId of, std::string_view subject) const {
      return account == of && subject_bytes == subject.size() &&
             EqualBytes(subject_bytes <= kNearBytes ? near : far, subject.data(), subject_bytes);
    }
    void Take(uint64_t its_serial, uint64_t its_hash, AccountId its_account,
              std::string_view subject);
    void Forget();
  };

 public:
  /// The location of an answer, for a caller that will soon repeat the question. A value; it may
  /// become outdated at any time, which Match detects.
  struct Memo {
    const Entry* entry = nullptr;
    uint64_t serial = 0;
  };

  /// Of this shard; `index` outlives it.
  MatchCache(const SubjectIndex& index, unsigned shard);
  ~MatchCache();

  const MatchResult& Match(AccountId account, std::string_view subject) {
    Memo memo;
    return Match(account, subject, memo);
  }
  /// The same, and records the location of the answer in `memo`.
  const MatchResult& Match(AccountId account, std::string_view subject, Memo& memo) {
    return Match(account, subject, SubjectIndex::HashOf(account, subject), memo);
  }
  /// For a caller that has the hash, see SubjectIndex::HashOf.
  const MatchResult& Match(AccountId account, std::string_view subject, uint64_t hash, Memo& memo) {
    Set& set = sets_[hash % kSets];
    const uint16_t tag = TagOf(hash);
    for (uint32_t ways = set.tags.Find(tag); ways != 0; ways &= ways - 1) {
      const auto way = static_cast<unsigned>(__builtin_ctz(ways));
      Entry& entry = entries_[set.entries[way]];
      if (entry.hash != hash || !entry.Is(account, subject)) continue;
      set.Use(way);
      memo = {&entry, entry.serial};
      if (entry.result.stamp.IsCurrent()) [[likely]] {
        ++stats_.hits;
      } else {
        Ask(account, subject, hash, entry.result);
      }
      return entry.result;
    }
    return Miss(account, subject, hash, set, memo);
  }
  /// For a subject that will hardly come again, such as that of a response. It does not touch the
  /// sets, which would cost a cache miss. A sibling of the last one (see SubjectIndex) costs less.
  const MatchResult& MatchOnce(AccountId account, std::string_view subject, uint64_t hash);
  const MatchResult& MatchOnce(AccountId account, std::string_view subject) {
    return MatchOnce(account, subject, SubjectIndex::HashOf(account, subject));
  }
  /// For a caller that knows that account and subject are those of the memo.
  const MatchResult& MatchAgain(AccountId account, std::string_view subject, Memo& memo) {
    if (memo.entry != nullptr && memo.entry->serial == memo.serial &&
        memo.entry->result.stamp.IsCurrent()) [[likely]] {
      ++stats_.hits;
      return memo.entry->result;
    }
    return Match(account, subject, memo);
  }
  /// Prefetches the memory that Match reads first, for a caller with several subjects. Call
  /// PrefetchAnswers next, then Match.
  void Prefetch(uint64_t hash) const { __builtin_prefetch(&sets_[hash % kSets]); }
  /// The same for at most kAheadMax answers and their first subscribers.
  void PrefetchAnswers(std::span<const uint64_t> hashes) const;
  static constexpr size_t kAheadMax = 16;
  /// Null: it has none. The caller keeps them alive, and calls SubjectIndex::Invalidate().
  void SetRules(AccountId account, const AccountRules* rules);
  /// Subjects that begin so are MatchResult::kOwnReply. Before any of them is matched.
  void set_reply_prefix(std::string prefix) { reply_prefix_ = std::move(prefix); }

  const MatchCacheStats& stats() const { return stats_; }

  /// Forgets everything, and gives its memory back to the system. Memos of before are out of date.
  void Clear();
  /// Subjects remembered.
  size_t size() const { return entries_used_; }

 private:
  static constexpr size_t kSets = 4096;
  static constexpr size_t kWays = 8;
  static constexpr size_t kSeen = 7;
  static constexpr size_t kManyFilters = 64;  // fewer have their place in the bound of the entries
  static constexpr size_t kFiltersMax = size_t{1} << 20U;
  // Pages', so that Clear may give them back: all of them belong to the entries alone.
  static constexpr size_t kEntriesAlignment = 4096;

  /// Eight tags; 0 means empty.
  struct alignas(16) Tags {
    std::array<uint16_t, kWays> at{};

    /// A bit for each way that has this tag.
    uint32_t Find(uint16_t tag) const { return FindTag(at, tag); }
  };

  struct alignas(64) Set {
    Tags tags;
    std::array<uint32_t, kWays> entries{};  // places in entries_
    std::array<uint16_t, kSeen> seen{};     // tags of subjects last asked for in vain
    uint8_t used = 0;                       // a bit for each way asked for since it was cleared

    void Use(unsigned way) {
      const auto bit = static_cast<uint8_t>(1U << way);
      if ((used & bit) != 0) [[likely]]
        return;
      used = static_cast<uint8_t>(used | bit);
      if (used == UINT8_MAX) used = bit;
    }
  };
  static_assert(sizeof(Set) == 64);

  static uint16_t TagOf(uint64_t hash) {
    const auto tag = static_cast<uint16_t>(hash >> 48);
    return tag != 0 ? tag : uint16_t{1};
  }
  const MatchResult* Guess(uint64_t hash) const;
  void Ask(AccountId account, std::string_view subject, uint64_t hash, MatchResult& result);
  void AddCrossings(AccountId account, std::string_view subject, MatchResult& result);
  bool IsSibling(AccountId account, std::string_view subject) const;
  void AddRules(const AccountRules& rules, std::string_view subject, MatchResult& result);
  const MatchResult& Miss(AccountId account, std::string_view subject, uint64_t hash, Set& set,
                          Memo& memo);
  bool WasSeen(Set& set, uint16_t tag);
  unsigned WayFor(Set& set, uint16_t tag);

  struct FreeEntries {
    void operator()(Entry* entries) const;
  };

  const SubjectIndex& index_;
  const unsigned shard_;
  std::vector<Set> sets_;
  // Room for all; those below entries_used_ are built. So memory is touched as it is needed, and
  // densely.
  std::unique_ptr<Entry[], FreeEntries> entries_;
  uint32_t entries_used_ = 0;
  uint32_t random_ = 1;
  uint64_t serials_ = 0;  // given so far
  size_t filters_ = 0;    // of results that have many, since all was forgotten
  MatchResult scratch_;
  MatchResult once_;
  std::string once_parent_;  // with its last dot; empty: once_ does not hold for siblings
  AccountId once_account_ = 0;
  MatchCacheStats stats_;
  std::vector<const AccountRules*> rules_;  // by account
  std::string reply_prefix_;
};

}  // namespace martlet::subject
