#include "store/sequence_bitmap.h"

#include <algorithm>
#include <bit>

namespace martlet::store {

void SequenceBitmap::Append(uint32_t sequence) {
  const auto word = static_cast<uint32_t>(sequence / kWordBits);
  if (runs.empty() || runs.back().begin != word) {
    // Only now is the last word complete.
    if (runs.size() > 1) {
      Run& before = runs[runs.size() - 2];
      if (before.end == runs.back().begin && before.bits == runs.back().bits) {
        ++before.end;
        runs.pop_back();
      }
    }
    runs.push_back({word, word + 1, 0});
  }
  runs.back().bits |= uint64_t{1} << sequence % kWordBits;
}

void SequenceBitmap::Erase(uint32_t sequence) {
  const auto word = static_cast<uint32_t>(sequence / kWordBits);
  auto at = std::ranges::upper_bound(runs, word, {}, &Run::end);
  const Run whole = *at;
  const uint64_t left = whole.bits & ~(uint64_t{1} << sequence % kWordBits);
  at = runs.erase(at);
  for (const Run part : {Run{word + 1, whole.end, whole.bits}, Run{word, word + 1, left},
                         Run{whole.begin, word, whole.bits}}) {
    if (part.begin < part.end && part.bits != 0) at = runs.insert(at, part);
  }
}

bool SequenceBitmap::Has(uint64_t sequence) const {
  const uint64_t word = sequence / kWordBits;
  const auto run = std::ranges::upper_bound(runs, word, {}, &Run::end);
  return run != runs.end() && run->begin <= word && (run->bits >> sequence % kWordBits & 1U) != 0;
}

std::optional<uint64_t> SequenceBitmap::Next(uint64_t from) const {
  for (;; from += kWordBits - from % kWordBits) {
    const auto run = std::ranges::upper_bound(runs, from / kWordBits, {}, &Run::end);
    if (run == runs.end()) return std::nullopt;
    from = std::max(from, run->begin * kWordBits);
    if (const uint64_t bits = run->bits >> from % kWordBits; bits != 0)
      return from + static_cast<uint64_t>(std::countr_zero(bits));
  }
}

std::optional<uint64_t> SequenceBitmap::Previous(uint64_t up_to) const {
  for (;; up_to -= up_to % kWordBits + 1) {
    const auto behind = std::ranges::upper_bound(runs, up_to / kWordBits, {}, &Run::begin);
    if (behind == runs.begin()) return std::nullopt;
    up_to = std::min(up_to, behind[-1].end * kWordBits - 1);
    if (const uint64_t bits = behind[-1].bits << (kWordBits - 1 - up_to % kWordBits); bits != 0)
      return up_to - static_cast<uint64_t>(std::countl_zero(bits));
    if (up_to < kWordBits) return std::nullopt;
  }
}

uint64_t SequenceBitmap::CountFrom(uint64_t from) const {
  const auto ones = [](uint64_t bits) { return static_cast<uint64_t>(std::popcount(bits)); };
  uint64_t count = 0;
  for (const Run& run : runs) {
    const uint64_t at = std::max(from, run.begin * kWordBits);
    if (at / kWordBits >= run.end) continue;
    count += ones(run.bits >> at % kWordBits) + (run.end - 1 - at / kWordBits) * ones(run.bits);
  }
  return count;
}

}  // namespace martlet::store
