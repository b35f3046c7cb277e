#include "delivery/reply_table.h"

#include <algorithm>

namespace martlet::delivery {
namespace {

constexpr std::string_view kIdDigits = "ABCDEFGHIJKLMNOPabcdefghijklmnop";
constexpr size_t kSlotDigits = 4;
constexpr unsigned kDigitBits = 5;
static_assert(ReplyTable::kBytesMax / ReplyTable::kEntryBytes < size_t{1}
                                                                    << (kSlotDigits * kDigitBits));

// REQUIRES: `id` has the size of an id.
size_t SlotOf(std::string_view id) {
  size_t slot = 0;
  for (size_t i = kSlotDigits; i-- > 0;) {
    const auto digit = static_cast<unsigned char>(id[i]);
    slot = slot << kDigitBits | ((digit - 1U) & 15U) | (digit >= 'a' ? 16U : 0U);
  }
  return slot;
}

}  // namespace

ReplyTable::Entry& ReplyTable::Add(subject::AccountId importer, std::string_view reply) {
  if (free_.empty()) {
    free_.push_back(static_cast<uint32_t>(slots_.size()));
    slots_.emplace_back().slot = free_.back();
  }
  Entry& entry = slots_[free_.back()];
  free_.pop_back();
  uint64_t bits = random_.Next() << (kSlotDigits * kDigitBits) | entry.slot;
  for (char& digit : entry.id) {
    digit = kIdDigits[bits % kIdDigits.size()];
    bits >>= kDigitBits;
  }
  Enter(entry, importer, reply);
  return entry;
}

ReplyTable::Entry* ReplyTable::Restore(std::string_view id, subject::AccountId importer,
                                       std::string_view reply) {
  if (id.size() != Id().size() || id.find_first_not_of(kIdDigits) != id.npos) return nullptr;
  const size_t slot = SlotOf(id);
  while (slots_.size() <= slot) {
    const auto next = static_cast<uint32_t>(slots_.size());
    slots_.emplace_back().slot = next;
  }
  Entry& entry = slots_[slot];
  if (entry.linked()) return nullptr;
  id.copy(entry.id.data(), entry.id.size());
  Enter(entry, importer, reply);
  return &entry;
}

void ReplyTable::FinishRestoring() {
  for (const Entry& entry : slots_) {
    if (!entry.linked()) free_.push_back(entry.slot);
  }
}

inline void ReplyTable::Enter(Entry& entry, subject::AccountId importer, std::string_view reply) {
  entry.importer = importer;
  entry.reply = reply;
  entry.inbox = nullptr;
  Share& share = shares_[importer];
  share.entries.PushBack(entry);
  share.bytes += kEntryBytes + reply.size();
  bytes_ += kEntryBytes + reply.size();
  if (largest_ == nullptr || share.bytes > largest_->bytes) largest_ = &share;
}

ReplyTable::Entry* ReplyTable::Find(std::string_view id) {
  if (id.size() != Id().size()) return nullptr;
  const size_t slot = SlotOf(id);
  if (slot >= slots_.size()) return nullptr;
  Entry& entry = slots_[slot];
  return entry.linked() && entry.id_text() == id ? &entry : nullptr;
}

void ReplyTable::Remove(Entry& entry) {
  constexpr size_t kKeptBytes = 64;
  shares_.find(entry.importer)->second.bytes -= kEntryBytes + entry.reply.size();
  bytes_ -= kEntryBytes + entry.reply.size();
  entry.Unlink();
  if (entry.reply.capacity() > kKeptBytes) std::string().swap(entry.reply);
  free_.push_back(entry.slot);
}

ReplyTable::Entry* ReplyTable::Surplus(subject::AccountId importer) {
  if (bytes_ <= kAccountBytesMax) return nullptr;
  Share& share = shares_.find(importer)->second;
  if (share.bytes > kAccountBytesMax) return static_cast<Entry*>(share.entries.First());
  return bytes_ > kBytesMax ? static_cast<Entry*>(largest_->entries.First()) : nullptr;
}

std::vector<ReplyTable::Entry*> ReplyTable::Of(subject::AccountId importer) {
  std::vector<Entry*> entries;
  const auto found = shares_.find(importer);
  if (found == shares_.end()) return entries;
  base::LinkedList& list = found->second.entries;
  for (base::ListNode* node = list.First(); node != nullptr; node = list.Next(*node)) {
    entries.push_back(static_cast<Entry*>(node));
  }
  return entries;
}

std::vector<subject::AccountId> ReplyTable::Importers() const {
  std::vector<subject::AccountId> importers;
  importers.reserve(shares_.size());
  for (const auto& [importer, share] : shares_) importers.push_back(importer);
  return importers;
}

std::vector<ReplyTable::Entry*> ReplyTable::Expired(uint64_t now_ns, size_t slots) {
  std::vector<Entry*> entries;
  for (size_t left = std::min(slots, slots_.size()); left > 0; --left) {
    next_slot_ = (next_slot_ + 1) % slots_.size();
    Entry& entry = slots_[next_slot_];
    if (entry.linked() && entry.deadline_ns < now_ns) entries.push_back(&entry);
  }
  return entries;
}

void ReplyTable::Shrink() {
  std::deque<Entry>().swap(slots_);
  std::vector<uint32_t>().swap(free_);
  shares_.clear();
  largest_ = nullptr;
}

}  // namespace martlet::delivery
