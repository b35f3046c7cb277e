#include "jetstream/stream/recent_ids.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <deque>
#include <iterator>
#include <utility>

#include <absl/container/flat_hash_set.h>

#include "base/fiber.h"
#include "base/hash.h"
#include "base/varint.h"

namespace martlet::jetstream {
namespace {

struct IdChunkHead {
  uint64_t sequence = 0;
  uint64_t time_ns = 0;
};

// No id begins behind it.
constexpr size_t kIdChunkBytes = (size_t{32} << 10) - 256;

IdChunkHead HeadOfIds(std::string_view chunk) {
  IdChunkHead head;
  std::memcpy(&head, chunk.data(), sizeof head);
  return head;
}

// Moves `offset` to the next one. False: the chunk has ended, or is malformed.
[[gnu::always_inline]] inline bool ReadRecentId(std::string_view chunk, size_t& offset,
                                                RecentIds::Id& id) {
  std::string_view rest = chunk.substr(offset);
  uint64_t sequence = 0;
  uint64_t time_ns = 0;
  uint64_t bytes = 0;
  if (offset >= kIdChunkBytes || !base::TakeUvarint(rest, sequence) ||
      !base::TakeUvarint(rest, time_ns) || !base::TakeUvarint(rest, bytes) || bytes > rest.size())
    return false;
  if (constexpr size_t kAhead = 1024; rest.size() > kAhead) __builtin_prefetch(&rest[kAhead]);
  const IdChunkHead head = HeadOfIds(chunk);
  id = {rest.substr(0, bytes), head.sequence + sequence,
        static_cast<int64_t>(head.time_ns + time_ns)};
  offset = chunk.size() - rest.size() + bytes;
  return true;
}

}  // namespace

// A slot has 24 bits of the hash, so that a table grows without reading a text; then the number of
// a chunk, which wraps around at 24 bits, and the offset there.
struct RecentIds::Ids {
  static constexpr uint64_t kMask = 0xFFFFFF;
  static constexpr size_t kParts = 256;
  static constexpr size_t kWholeMax = 14'000;

  struct Slot {
    mutable uint64_t bits = 0;
  };
  struct Key {
    uint64_t bits = 0;  // of a slot
    size_t part = 0;
    std::string_view text;  // null: the one that the bits lead to
    const Ids* ids = nullptr;
  };
  struct Hash {
    using is_transparent = void;
    size_t operator()(const auto& one) const {
      return (one.bits >> 40U) * 0x9E3779B97F4A7C15U >> 24U;
    }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const Slot& a, const Slot& b) const { return a.bits == b.bits; }
    bool operator()(const Slot& slot, const Key& key) const {
      return (slot.bits ^ key.bits) >> 40U == 0 &&
             key.ids->At(slot).text ==
                 (key.text.data() != nullptr ? key.text : key.ids->At(Slot{key.bits}).text);
    }
  };
  using Part = absl::flat_hash_set<Slot, Hash, Equal>;

  Id At(size_t chunk, size_t offset) const {
    Id id;
    ReadRecentId(chunks[chunk], offset, id);
    return id;
  }
  Id At(const Slot& slot) const {
    return At(((slot.bits >> 16U) - first_chunk) & kMask, slot.bits & 0xFFFFU);
  }

  // The shares of the parts differ by up to a factor of two, so that they grow at different times:
  // (2x + x²) / 3 maps 0 to 1 onto itself with a slope that doubles.
  Key KeyOf(std::string_view text, size_t chunk = 0, size_t offset = 0) const {
    const uint64_t hash = base::TextHash()(text);
    const uint64_t x = hash >> 48U;
    return {hash << 40U | ((first_chunk + chunk) & kMask) << 16U | offset,
            ((2 * x + (x * x >> 16U)) / 3 * parts.size()) >> 16U, text, this};
  }
  const Slot& Insert(const Key& key) {
    return *parts[key.part].lazy_emplace(
        key, [&](const Part::constructor& make) { make(Slot{key.bits}); });
  }
  void SplitIfLarge() {
    if (parts.size() > 1 || parts.front().size() + unindexed < kWholeMax) return;
    const std::vector<Part> whole = std::exchange(parts, std::vector<Part>(kParts));
    for (size_t at = 0; at < kParts; ++at) parts[at].reserve(3 * unindexed / (2 * (kParts + at)));
    for (const Slot& slot : whole.front()) parts[KeyOf(At(slot).text).part].insert(slot);
  }

  std::deque<std::string> chunks;
  uint64_t first_chunk = 0;
  size_t oldest = sizeof(IdChunkHead);  // in the first chunk
  size_t newest = 0;                    // in the last one
  // Where indexing goes on, which may be the end of a chunk.
  size_t next_chunk = 0;
  size_t next_offset = sizeof(IdChunkHead);
  size_t unindexed = 0;
  std::vector<Part> parts = std::vector<Part>(1);
};

RecentIds::RecentIds() = default;
RecentIds::~RecentIds() = default;

void RecentIds::Add(std::string_view text, uint64_t sequence, int64_t time_ns) {
  if (ids_ == nullptr) ids_ = std::make_unique<Ids>();
  std::deque<std::string>& chunks = ids_->chunks;
  // A slow stream forgets in the chunk that it fills, which should not keep all that.
  const bool is_slow = chunks.size() == 1 && ids_->oldest > 512;
  if (chunks.empty() || chunks.back().size() >= kIdChunkBytes || is_slow) {
    const IdChunkHead head = {sequence, static_cast<uint64_t>(time_ns)};
    chunks.emplace_back().reserve(chunks.size() > 2 ? kIdChunkBytes + 255 : 0);
    chunks.back().append(reinterpret_cast<const char*>(&head), sizeof head);
  }
  std::string& chunk = chunks.back();
  const IdChunkHead head = HeadOfIds(chunk);
  ids_->newest = chunk.size();
  base::AppendUvarint(sequence - head.sequence, chunk);
  base::AppendUvarint(static_cast<uint64_t>(time_ns) - head.time_ns, chunk);
  base::AppendUvarint(text.size(), chunk);
  chunk += text;
  ++ids_->unindexed;
}

void RecentIds::AddOlder(RecentIds& older) {
  if (ids_ == nullptr) {
    ids_.swap(older.ids_);
    return Index(SIZE_MAX);
  }
  Ids& ids = *ids_;
  if (ids.oldest > sizeof(IdChunkHead)) return;  // even later ones are forgotten
  for (std::vector<std::string> added = older.TakeChunks(); !added.empty(); added.pop_back()) {
    ids.SplitIfLarge();
    const std::string& chunk = ids.chunks.emplace_front(std::move(added.back()));
    --ids.first_chunk;
    ++ids.next_chunk;
    std::vector<Ids::Key> keys;
    Id id;
    for (size_t at = ids.oldest, next = at; ReadRecentId(chunk, next, id); at = next)
      keys.push_back(ids.KeyOf(id.text, 0, at));
    for (; !keys.empty(); keys.pop_back()) ids.Insert(keys.back());
  }
}

bool RecentIds::is_indexed() const { return ids_ == nullptr || ids_->unindexed == 0; }

[[gnu::flatten]] void RecentIds::Index(size_t limit) {
  if (is_indexed()) return;
  Ids& ids = *ids_;
  ids.SplitIfLarge();
  const auto take = [&] {
    if (ids.next_offset == ids.chunks[ids.next_chunk].size()) {
      ++ids.next_chunk;
      ids.next_offset = sizeof(IdChunkHead);
    }
    const size_t offset = ids.next_offset;
    Id id;
    ReadRecentId(ids.chunks[ids.next_chunk], ids.next_offset, id);
    --ids.unindexed;
    --limit;
    return ids.KeyOf(id.text, ids.next_chunk, offset);
  };
  const auto put = [&](const Ids::Key& key) { ids.Insert(key).bits = key.bits; };
  // A part at a time stays in the cache and the TLB. Equal ids keep their order.
  if (const size_t count = std::min(limit, ids.unindexed); count >= Ids::kWholeMax) {
    std::vector<std::vector<uint64_t>> by_part(ids.parts.size());
    for (auto& slots : by_part) slots.reserve(2 * count / by_part.size());
    for (size_t left = count; left > 0; --left) {
      const Ids::Key key = take();
      by_part[key.part].push_back(key.bits);
    }
    for (size_t part = 0; part < by_part.size(); ++part) {
      const std::vector<uint64_t>& slots = by_part[part];
      for (size_t at = 0; at < slots.size(); ++at) {
        if (const size_t ahead = at + 8; ahead < slots.size())
          ids.parts[part].prefetch(Ids::Slot{slots[ahead]});
        put({slots[at], part, {}, &ids});
      }
    }
  }
  // Each misses the cache, so many are fetched together.
  for (constexpr size_t kTogether = 16; limit >= kTogether && ids.unindexed >= kTogether;) {
    std::array<Ids::Key, kTogether> keys;
    for (Ids::Key& key : keys) {
      key = take();
      ids.parts[key.part].prefetch(key);
    }
    for (const Ids::Key& key : keys) put(key);
  }
  while (limit > 0 && ids.unindexed > 0) put(take());
}

void RecentIds::IndexAll() {
  constexpr size_t kAtOnce = 131072;
  for (Index(kAtOnce); !is_indexed(); Index(kAtOnce)) base::Fiber::Yield();
}

std::optional<RecentIds::Id> RecentIds::Find(std::string_view text) const {
  if (ids_ == nullptr) return std::nullopt;
  const Ids::Key key = ids_->KeyOf(text);
  const Ids::Part& part = ids_->parts[key.part];
  const auto found = part.find(key);
  return found == part.end() ? std::nullopt : std::optional(ids_->At(*found));
}

void RecentIds::ForgetUpTo(int64_t time_ns, size_t limit) {
  for (Id id; limit > 0 && ids_ != nullptr; --limit) {
    Ids& ids = *ids_;
    size_t next = ids.oldest;
    ReadRecentId(ids.chunks.front(), next, id);
    if (id.time_ns > time_ns) return;
    if (ids.next_chunk == 0 && ids.next_offset == ids.oldest) {
      ids.next_offset = next;
      --ids.unindexed;
    } else {
      const Ids::Key key = ids.KeyOf(id.text, 0, ids.oldest);
      ids.parts[key.part].erase(Ids::Slot{key.bits});
    }
    ids.oldest = next;
    if (next < ids.chunks.front().size()) continue;
    if (ids.chunks.size() == 1) return ids_.reset();
    ids.chunks.pop_front();
    ++ids.first_chunk;
    ids.oldest = sizeof(IdChunkHead);
    if (ids.next_chunk == 0) {
      ids.next_offset = ids.oldest;
    } else {
      --ids.next_chunk;
    }
  }
}

RecentIds::Id RecentIds::oldest() const { return ids_->At(0, ids_->oldest); }

RecentIds::Id RecentIds::newest() const { return ids_->At(ids_->chunks.size() - 1, ids_->newest); }

void RecentIds::ForEach(absl::FunctionRef<void(const Id&)> visit) const {
  if (ids_ == nullptr) return;
  size_t offset = ids_->oldest;
  for (const std::string& chunk : ids_->chunks) {
    for (Id id; ReadRecentId(chunk, offset, id);) visit(id);
    offset = sizeof(IdChunkHead);
  }
}

void RecentIds::ForEachAfter(uint64_t sequence, absl::FunctionRef<bool(const Id&)> visit) const {
  if (ids_ == nullptr) return;
  const std::deque<std::string>& chunks = ids_->chunks;
  const auto behind = std::partition_point(
      chunks.begin() + 1, chunks.end(),
      [&](const std::string& chunk) { return HeadOfIds(chunk).sequence <= sequence; });
  for (auto at = static_cast<size_t>(behind - chunks.begin()) - 1; at < chunks.size(); ++at) {
    size_t offset = at == 0 ? ids_->oldest : sizeof(IdChunkHead);
    for (Id id; ReadRecentId(chunks[at], offset, id);) {
      if (id.sequence > sequence && !visit(id)) return;
    }
  }
}

size_t RecentIds::capacity() const {
  size_t slots = 0;
  for (size_t at = 0; ids_ != nullptr && at < ids_->parts.size(); ++at)
    slots += ids_->parts[at].capacity();
  return slots;
}

std::vector<std::string> RecentIds::TakeChunks() {
  const std::unique_ptr<Ids> ids = std::move(ids_);
  if (ids == nullptr) return {};
  ids->chunks.front().erase(sizeof(IdChunkHead), ids->oldest - sizeof(IdChunkHead));
  return {std::make_move_iterator(ids->chunks.begin()), std::make_move_iterator(ids->chunks.end())};
}

[[gnu::flatten]] bool RecentIds::IsChunk(std::string_view chunk) {
  size_t offset = sizeof(IdChunkHead);
  if (chunk.size() <= offset) return false;
  for (Id id; ReadRecentId(chunk, offset, id);) continue;
  return offset == chunk.size();
}

[[gnu::flatten]] void RecentIds::AddChunks(std::vector<std::string> chunks) {
  for (std::string& chunk : chunks) {
    if (ids_ == nullptr) ids_ = std::make_unique<Ids>();
    Id id;
    for (size_t at = sizeof(IdChunkHead), next = at; ReadRecentId(chunk, next, id); at = next) {
      ids_->newest = at;
      ++ids_->unindexed;
    }
    ids_->chunks.push_back(std::move(chunk));
  }
}

}  // namespace martlet::jetstream
