// The memory of the subjects in a log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "store/subject.h"

namespace martlet::store {

/// Keeps subjects of equal length together in slabs, so that they need neither padding nor a
/// pointer: an id of 31 bits is the address. A slab is freed with its last subject.
///
/// Thread: one.
class SubjectPool {
 public:
  SubjectPool() = default;
  ~SubjectPool() { Clear(); }
  SubjectPool(const SubjectPool&) = delete;
  SubjectPool& operator=(const SubjectPool&) = delete;

  /// Pools that were cleared, and would have taken too long to free at once.
  class Discarded {
   public:
    /// For about a millisecond. Returns whether more is left.
    bool FreeSome();

   private:
    friend SubjectPool;
    std::vector<std::unique_ptr<SubjectPool>> pools_;
  };
  void set_discarded(std::weak_ptr<Discarded> discarded) { discarded_ = std::move(discarded); }

  const Subject& operator[](uint32_t id) const { return At(id); }
  /// A subject without messages. Its id is never 0, and may have been that of an erased one.
  uint32_t New(std::string_view text);
  /// REQUIRES: it has at most one message.
  void Delete(uint32_t id);
  void Clear();
  void ForEach(absl::FunctionRef<void(uint32_t id)> visit) const;

  /// Makes one if needed. It must have two messages afterwards.
  SequenceSet& SetOf(uint32_t id);
  void AddMessage(uint32_t id, uint64_t sequence);
  /// REQUIRES: it has another message.
  void RemoveMessage(uint32_t id, uint64_t sequence);

 private:
  static constexpr unsigned kSlotBits = 10;
  static constexpr uint32_t kSlotsMax = 1U << kSlotBits;

  static constexpr size_t kSlabsAtOnce = 32;

  struct Slab {
    std::unique_ptr<char[]> bytes;
    uint32_t slot_bytes = 0;
    uint32_t slots = 0;
    uint32_t touched = 0;  // the slots behind were never used
    uint32_t live = 0;
    uint32_t first_free = 0;  // only while live < touched
    uint32_t open_at = 0;     // its place in SizeClass::open, unless it is full
  };
  struct SizeClass {
    std::vector<uint32_t> open;  // slabs with room
    size_t subjects = 0;
  };

  Subject& At(uint32_t id) const {
    const Slab& slab = slabs_[(id >> kSlotBits) - 1];
    return *reinterpret_cast<Subject*>(&slab.bytes[size_t{id % kSlotsMax} * slab.slot_bytes]);
  }
  void FreeLastSlab();
  void AddSlab(SizeClass& size_class, uint32_t slot_bytes);
  void Open(SizeClass& size_class, uint32_t slab);

  std::vector<Slab> slabs_;
  std::vector<uint32_t> free_slabs_;
  absl::flat_hash_map<uint32_t, SizeClass> classes_;  // by the bytes of a slot
  size_t sets_ = 0;
  std::weak_ptr<Discarded> discarded_;
};

}  // namespace martlet::store
