// Change counters that show whether a remembered match is still valid.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "subject/filter.h"

namespace martlet::subject {

/// Four arrays of counters. A change of a filter bumps exactly one of them, chosen by what the
/// filter can match at all: a literal by its own hash, a wildcard by its literal leading tokens.
/// A subject depends on four, one per array. So a change of one inbox leaves all other remembered
/// matches alone.
///
/// Who writes: the shard that changed the index, after the change (release).
/// Who reads:  every shard, before it walks (acquire): a walk that missed a change was made under
///             the old count, and is stale when the new one shows.
class Generations {
 public:
  using Counter = std::atomic<uint64_t>;

  /// The four counters that a subject's match depends on. They only grow, so their sum stays the
  /// same only while each of them does.
  struct Stamp {
    const Counter* counters = nullptr;  // null: there is no stamp
    std::array<uint32_t, 4> at{};       // which counters; the literal one is first
    uint64_t sum = 0;

    bool IsCurrent() const { return Load(0) + Load(1) + Load(2) + Load(3) == sum; }
    /// The two counters that differ from subject to subject.
    void Prefetch() const {
      __builtin_prefetch(counters + at[0]);
      __builtin_prefetch(counters + at[2]);
    }
    uint64_t Load(size_t i) const { return counters[at[i]].load(std::memory_order_acquire); }
  };

  /// More shards make more changes in the time that one of them keeps a match, so they get more
  /// counters.
  explicit Generations(unsigned shards);

  /// Reads the counters of a subject; `hash` is that of the whole subject, `first_end` and
  /// `second_end` are where its first two tokens end, at most its size.
  Stamp Read(AccountId account, std::string_view subject, uint64_t hash, size_t first_end,
             size_t second_end) const;

  /// Turns a stamp into that of a subject with the same first two tokens. False: it was outdated.
  bool MoveToSibling(uint64_t hash, Stamp& stamp) const {
    const uint64_t wildcards = stamp.Load(1) + stamp.Load(2) + stamp.Load(3);
    if (wildcards + stamp.Load(0) != stamp.sum) return false;
    stamp.at[0] = LiteralAt(static_cast<uint32_t>(hash >> 32U));
    stamp.sum = wildcards + stamp.Load(0);
    return true;
  }

  void BumpLiteral(uint32_t key) { Bump(LiteralAt(key)); }
  void BumpWildcard(AccountId account, std::string_view filter);
  /// Outdates all matches of the account.
  void BumpRoot(AccountId account) { Bump(RootAt(account)); }
  void BumpAll() {
    for (uint32_t root = 0; root < kRoots; ++root) Bump(root);
  }

 private:
  // In this order; the last two arrays have `mask_ + 1` counters each.
  static constexpr uint32_t kRoots = 1024;  // filters without a literal leading token, by account
  static constexpr uint32_t kOneToken = 1024;                   // ... with one
  static constexpr uint32_t kTwoTokensAt = kRoots + kOneToken;  // ... with more; then the literals

  /// `key` is that of the split-ordered list: the upper half of the hash, its lowest bit lost.
  uint32_t LiteralAt(uint32_t key) const { return kTwoTokensAt + mask_ + 1 + (key >> 1U & mask_); }
  static uint32_t RootAt(AccountId account) { return account % kRoots; }
  static uint32_t OneTokenAt(AccountId account, std::string_view token);
  uint32_t TwoTokensAt(AccountId account, std::string_view tokens) const;
  void Bump(uint32_t at) { counters_[at].fetch_add(1, std::memory_order_release); }

  const uint32_t mask_;
  std::vector<Counter> counters_;
};

}  // namespace martlet::subject
