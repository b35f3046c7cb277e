#include "store/subject_pool.h"

#include <algorithm>
#include <bitset>
#include <new>

#include "base/check.h"
#include "base/heap_trim.h"

namespace martlet::store {

void SubjectPool::Open(SizeClass& size_class, uint32_t slab) {
  slabs_[slab].open_at = static_cast<uint32_t>(size_class.open.size());
  size_class.open.push_back(slab);
}

// Slabs grow with their class, so that a stream with a few subjects stays small.
void SubjectPool::AddSlab(SizeClass& size_class, uint32_t slot_bytes) {
  constexpr size_t kSlabBytesMax = size_t{32} << 10;
  if (free_slabs_.empty()) {
    CHECK(slabs_.size() + 1 < size_t{1} << (31 - kSlotBits));
    free_slabs_.push_back(static_cast<uint32_t>(slabs_.size()));
    slabs_.emplace_back();
  }
  const size_t slots =
      std::clamp<size_t>(std::min(size_class.subjects, kSlabBytesMax / slot_bytes), 1, kSlotsMax);
  Slab& slab = slabs_[free_slabs_.back()];
  slab.bytes = std::make_unique_for_overwrite<char[]>(slots * slot_bytes);
  slab.slot_bytes = slot_bytes;
  slab.slots = static_cast<uint32_t>(slots);
  Open(size_class, free_slabs_.back());
  free_slabs_.pop_back();
}

uint32_t SubjectPool::New(std::string_view text) {
  const auto slot_bytes = static_cast<uint32_t>(sizeof(Subject) + text.size());
  SizeClass& size_class = classes_[slot_bytes];
  if (size_class.open.empty()) AddSlab(size_class, slot_bytes);
  ++size_class.subjects;
  Slab& slab = slabs_[size_class.open.back()];
  const bool reuses = slab.live < slab.touched;
  const uint32_t id =
      (size_class.open.back() + 1) << kSlotBits | (reuses ? slab.first_free : slab.touched++);
  if (reuses) slab.first_free = static_cast<uint32_t>(At(id).held_.only);
  if (++slab.live == slab.slots) size_class.open.pop_back();
  auto* const subject = new (&At(id)) Subject;
  subject->text_bytes_ = text.size() & INT32_MAX;
  text.copy(reinterpret_cast<char*>(subject + 1), text.size());
  return id;
}

void SubjectPool::Delete(uint32_t id) {
  const uint32_t number = (id >> kSlotBits) - 1;
  Slab& slab = slabs_[number];
  const auto found = classes_.find(slab.slot_bytes);
  SizeClass& size_class = found->second;
  At(id).held_.only = slab.first_free;
  slab.first_free = id % kSlotsMax;
  if (slab.live-- == slab.slots) Open(size_class, number);
  --size_class.subjects;
  if (slab.live > 0) return;
  size_class.open[slab.open_at] = size_class.open.back();
  slabs_[size_class.open.back()].open_at = slab.open_at;
  size_class.open.pop_back();
  slab = {};
  free_slabs_.push_back(number);
  if (size_class.subjects == 0) classes_.erase(found);
}

void SubjectPool::FreeLastSlab() {
  for (uint32_t slot = 0; slot < slabs_.back().touched && sets_ > 0; ++slot) {
    const Subject& subject = At(static_cast<uint32_t>(slabs_.size()) << kSlotBits | slot);
    if (subject.many_ == 0) continue;
    delete subject.held_.set;
    --sets_;
  }
  slabs_.pop_back();
}

bool SubjectPool::Discarded::FreeSome() {
  if (pools_.empty()) return false;
  const base::ReturnPagesAtOnce at_once;
  for (size_t left = kSlabsAtOnce; left > 0 && !pools_.empty(); --left)
    pools_.back()->slabs_.empty() ? pools_.pop_back() : pools_.back()->FreeLastSlab();
  return !pools_.empty();
}

void SubjectPool::Clear() {
  if (const auto discarded = slabs_.size() > kSlabsAtOnce ? discarded_.lock() : nullptr) {
    SubjectPool& later = *discarded->pools_.emplace_back(std::make_unique<SubjectPool>());
    later.slabs_.swap(slabs_);
    later.sets_ = std::exchange(sets_, 0);
  }
  while (!slabs_.empty()) FreeLastSlab();
  std::vector<Slab>().swap(slabs_);
  std::vector<uint32_t>().swap(free_slabs_);
  classes_.clear();
}

void SubjectPool::ForEach(absl::FunctionRef<void(uint32_t id)> visit) const {
  for (uint32_t number = 0; number < slabs_.size(); ++number) {
    const Slab& slab = slabs_[number];
    const uint32_t first = (number + 1) << kSlotBits;
    std::bitset<kSlotsMax> is_free;
    for (uint32_t left = slab.touched - slab.live, slot = slab.first_free; left > 0; --left) {
      is_free[slot] = true;
      slot = static_cast<uint32_t>(At(first | slot).held_.only);
    }
    for (uint32_t slot = 0; slot < slab.touched; ++slot) {
      if (!is_free[slot]) visit(first | slot);
    }
  }
}

SequenceSet& SubjectPool::SetOf(uint32_t id) {
  Subject& subject = At(id);
  if (subject.many_ == 0) {
    const uint64_t only = subject.held_.only;
    subject.held_.set = new SequenceSet;
    subject.many_ = 1;
    if (only != 0) subject.held_.set->Append(only);
    ++sets_;
  }
  return *subject.held_.set;
}

void SubjectPool::AddMessage(uint32_t id, uint64_t sequence) {
  Subject& subject = At(id);
  if (subject.many_ != 0) {
    subject.held_.set->Append(sequence);
  } else if (subject.held_.only == 0) {
    subject.held_.only = sequence;
  } else {
    SetOf(id).Append(sequence);
  }
}

void SubjectPool::RemoveMessage(uint32_t id, uint64_t sequence) {
  Subject& subject = At(id);
  SequenceSet* const set = subject.held_.set;
  set->Erase(sequence);
  if (set->size() > 1) return;
  subject.held_.only = set->first();
  subject.many_ = 0;
  delete set;
  --sets_;
}

}  // namespace martlet::store
