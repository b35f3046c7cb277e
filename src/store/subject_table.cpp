#include "store/subject_table.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <span>
#include <sys/mman.h>
#include <utility>

#include "base/fiber.h"
#include "base/hash.h"

namespace martlet::store {
namespace {

constexpr uint64_t kUpperHalf = ~uint64_t{UINT32_MAX};
constexpr size_t kSubjectsAhead = 24;

// A radix sort by four bytes at a time, so that a text is read once for each four bytes that are
// needed to tell it apart. An item has those bytes in its upper half, and the id in the lower one.
class TextSort {
 public:
  TextSort(const SubjectPool& pool, std::span<uint64_t> items, std::span<uint64_t> scratch)
      : pool_(pool), items_(items), scratch_(scratch) {}

  void Run() {
    if (items_.size() > 1) open_.push_back({items_, 0});
    while (!open_.empty()) {
      const Range range = open_.back();
      open_.pop_back();
      Split(range.items, range.depth + CommonBytes(range));
    }
  }

 private:
  struct Range {
    std::span<uint64_t> items;
    size_t depth;  // their texts are equal up to here
  };

  std::string_view TextOf(uint64_t item) const { return pool_[static_cast<uint32_t>(item)].text(); }
  // It looks ahead beyond `items`, into those that are sorted next.
  std::string_view RestOf(std::span<const uint64_t> items, size_t at, size_t depth) {
    pace_.Step();
    if (const size_t ahead = static_cast<size_t>(&items[at] - items_.data()) + kSubjectsAhead;
        ahead < items_.size()) {
      const Subject* const subject = &pool_[static_cast<uint32_t>(items_[ahead])];
      __builtin_prefetch(reinterpret_cast<const char*>(subject) + sizeof(Subject) - 1);
      __builtin_prefetch(reinterpret_cast<const char*>(subject + 1) + depth);
    }
    return TextOf(items[at]).substr(depth);
  }

  size_t CommonBytes(const Range& range) {
    std::string_view common = RestOf(range.items, 0, range.depth);
    for (size_t at = 1; at < range.items.size() && !common.empty(); ++at) {
      const std::string_view text = RestOf(range.items, at, range.depth);
      if (text.starts_with(common)) continue;
      common.remove_suffix(
          static_cast<size_t>(common.end() - std::ranges::mismatch(common, text).in1));
    }
    return common.size();
  }

  static uint64_t KeyOf(std::string_view rest) {
    if (uint32_t word = 0; rest.size() >= sizeof word) {
      std::memcpy(&word, rest.data(), sizeof word);
      return uint64_t{__builtin_bswap32(word)} << 32U;
    }
    const auto byte = [&](size_t at) {
      return at < rest.size() ? uint64_t{static_cast<uint8_t>(rest[at])} << (56 - 8 * at) : 0;
    };
    return byte(0) | byte(1) | byte(2) | byte(3);
  }

  void Split(std::span<uint64_t> items, size_t depth) {
    for (size_t at = 0; at < items.size(); ++at) {
      items[at] = KeyOf(RestOf(items, at, depth)) | static_cast<uint32_t>(items[at]);
    }
    SortByKeys(items);
    const auto open_before = std::ssize(open_);
    for (size_t begin = 0, end = 0; begin < items.size(); begin = end) {
      while (end < items.size() && ((items[end] ^ items[begin]) & kUpperHalf) == 0) ++end;
      const std::span<uint64_t> equal = items.subspan(begin, end - begin);
      if (equal.size() == 1) continue;
      if ((equal[0] >> 32U & 0xFFU) != 0) {
        open_.push_back({equal, depth + 4});
      } else {  // a key does not tell the end of a text from a zero byte
        std::ranges::sort(equal, {}, [&](uint64_t item) { return TextOf(item); });
      }
    }
    std::reverse(open_.begin() + open_before, open_.end());
  }

  // In place, by the highest bit in which their keys differ.
  void Halve(std::span<uint64_t> items) {
    uint64_t differing = 0;
    for (const uint64_t item : items) differing |= item ^ items[0];
    const uint64_t bit = std::bit_floor(differing & kUpperHalf);
    if (bit == 0) return;
    size_t lower = 0;
    for (uint64_t& item : items) {
      const bool is_lower = (item & bit) == 0;
      std::swap(item, items[lower]);
      lower += is_lower;
    }
    SortByKeys(items.first(lower));
    SortByKeys(items.subspan(lower));
  }

  void SortByKeys(std::span<uint64_t> items) {
    constexpr size_t kFewItems = 64;
    if (std::ranges::is_sorted(items)) return;  // as keys with a counter or a time are
    if (items.size() <= kFewItems) return std::sort(items.begin(), items.end());
    if (items.size() > scratch_.size()) return Halve(items);
    std::span<uint64_t> from = items;
    std::span<uint64_t> to = scratch_.first(items.size());
    std::array<std::array<uint32_t, 256>, 4> counts{};
    for (const uint64_t item : items) {
      for (unsigned byte = 0; byte < 4; ++byte) ++counts[byte][item >> (32 + 8 * byte) & 0xFFU];
    }
    for (unsigned byte = 0; byte < 4; ++byte) {
      const unsigned shift = 32 + 8 * byte;
      std::array<uint32_t, 256>& places = counts[byte];
      if (places[items[0] >> shift & 0xFFU] == items.size()) continue;
      uint32_t sum = 0;
      for (uint32_t& place : places) sum += std::exchange(place, sum);
      for (const uint64_t item : from) to[places[item >> shift & 0xFFU]++] = item;
      std::swap(from, to);
    }
    if (from.data() != items.data()) std::ranges::copy(from, items.begin());
  }

  const SubjectPool& pool_;
  const std::span<uint64_t> items_;
  const std::span<uint64_t> scratch_;
  std::vector<Range> open_;
  base::YieldEvery pace_{65536};
};

}  // namespace

uint64_t SubjectTable::HashOf(std::string_view text) {
  return base::TableHash(text, 0) & kUpperHalf;
}

void SubjectTable::Prefetch(std::string_view text) const {
  constexpr size_t kCachedSlots = 16384;
  if (slots_.size() <= kCachedSlots) return;
  __builtin_prefetch(&slots_[HomeOf(HashOf(text))]);
  asm volatile("");  // or GCC removes the calls of this function, as if it had no effect
}

uint32_t SubjectTable::FindOrAdd(std::string_view text) {
  const uint64_t hash = HashOf(text);
  size_t at = HomeOf(hash);
  for (; slots_[at] != 0; at = After(at)) {
    const auto id = static_cast<uint32_t>(slots_[at]);
    if ((slots_[at] & kUpperHalf) == hash && pool_[id].text() == text) return id;
  }
  const uint32_t id = pool_.New(text);
  slots_[at] = hash | id;
  if (4 * ++size_ > 3 * slots_.size()) Grow();
  return id;
}

[[gnu::noinline]] void SubjectTable::Grow() {
  const std::span<const uint64_t> before = slots_;
  const auto memory_before = std::pair(std::exchange(small_, {}), std::exchange(large_, {}));
  const size_t bytes = 2 * before.size_bytes();
  // With small pages, faults and misses of the TLB would take most of the time.
  if (bytes >= base::kHugePageBytes) large_ = base::Pages(bytes, HugePages::kTry);
  if (large_.data() == nullptr) small_.resize(2 * before.size());
  slots_ = {small_.empty() ? reinterpret_cast<uint64_t*>(large_.data()) : small_.data(),
            2 * before.size()};
  --shift_;
  for (const uint64_t slot : before) {
    if (slot == 0) continue;
    size_t at = HomeOf(slot);
    while (slots_[at] != 0) at = After(at);
    slots_[at] = slot;
  }
}

// A later slot moves into the gap unless its home lies behind that.
void SubjectTable::Erase(uint32_t id) {
  size_t gap = HomeOf(HashOf(pool_[id].text()));
  while (static_cast<uint32_t>(slots_[gap]) != id) gap = After(gap);
  const size_t mask = slots_.size() - 1;
  for (size_t at = After(gap); slots_[at] != 0; at = After(at)) {
    if (((at - HomeOf(slots_[at])) & mask) >= ((at - gap) & mask))
      slots_[std::exchange(gap, at)] = slots_[at];
  }
  slots_[gap] = 0;
  --size_;
}

[[gnu::noinline]] void SubjectTable::Drain(absl::FunctionRef<void(uint32_t id)> visit) && {
  size_t count = 0;
  pool_.ForEach([&](uint32_t id) { slots_[count++] = id; });  // as they lie in memory
  const std::span<uint64_t> items = slots_.first(count);
  TextSort(pool_, items, slots_.subspan(count)).Run();
  // The tree that is built next takes the place of the scratch.
  const size_t used = (items.size_bytes() / base::kHugePageBytes + 1) * base::kHugePageBytes;
  if (large_.data() != nullptr && used < slots_.size_bytes())
    (void)::madvise(large_.data() + used, slots_.size_bytes() - used, MADV_DONTNEED);
  base::YieldEvery pace(32768);
  for (const uint64_t item : items) {
    pace.Step();
    visit(static_cast<uint32_t>(item));
  }
}

}  // namespace martlet::store
