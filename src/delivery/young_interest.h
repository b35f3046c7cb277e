// Which reply subjects other clusters may not have heard of yet.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

#include "base/hash.h"
#include "subject/account.h"

namespace martlet::delivery {

/// Remembers when filters were made, by a hash of their text up to the first wildcard. It may call
/// an old subject young, which costs its response a detour, but never the reverse.
///
/// Who writes: any shard, when it adds a filter. A later message of that client follows through a
///             ring, which orders the write before the read.
/// Who reads:  the shards of outbound gateways, for each message with a reply subject.
/// Source:     reference shouldMapReplyForGatewaySend.
class YoungInterest {
 public:
  static constexpr uint32_t kYoungMs = 2000;

  void Add(subject::AccountId account, std::string_view filter, uint64_t now_ns) {
    const size_t wildcard = filter.find_first_of("*>");
    if (wildcard != filter.npos) filter = filter.substr(0, filter.rfind('.', wildcard) + 1);
    const uint32_t until = Tick(now_ns) + kYoungMs;
    // Shards differ by a turn in their time, so each slot keeps the later end.
    for (std::atomic<uint32_t>* const slot : {&until_[Slot(account, filter)], &last_until_}) {
      if (!IsBefore(until - 1, *slot)) slot->store(until, std::memory_order_relaxed);
    }
  }

  bool Covers(subject::AccountId account, std::string_view subject, uint64_t now_ns) const {
    const uint32_t now = Tick(now_ns);
    if (!IsBefore(now, last_until_)) return false;
    size_t end = 0;
    do {
      if (IsBefore(now, until_[Slot(account, subject.substr(0, end))])) return true;
      end = subject.find('.', end) + 1;
    } while (end != 0);
    return IsBefore(now, until_[Slot(account, subject)]);
  }

 private:
  static constexpr size_t kSlots = size_t{1} << 16U;

  static uint32_t Tick(uint64_t now_ns) { return static_cast<uint32_t>(now_ns / 1'000'000); }
  // The ticks wrap around, so only an end in the next minute counts.
  static bool IsBefore(uint32_t tick, const std::atomic<uint32_t>& until) {
    constexpr uint32_t kMinute = 60'000;
    return until.load(std::memory_order_relaxed) - tick - 1 < kMinute;
  }
  static size_t Slot(subject::AccountId account, std::string_view text) {
    return base::HashBytes(text, account) % kSlots;
  }

  std::array<std::atomic<uint32_t>, kSlots> until_ = {};
  std::atomic<uint32_t> last_until_ = 0;
};

}  // namespace martlet::delivery
