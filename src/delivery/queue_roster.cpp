#include "delivery/queue_roster.h"

#include <string>

#include "subject/group_name.h"

namespace martlet::delivery {
namespace {

uint32_t CountIfOpenToCore(const MemberConditions& member) {
  const ReceiveChecks checks = member.rules.load(std::memory_order_relaxed)->checks;
  return member.id == 0 && checks != ReceiveChecks::kBothSubjects ? 1 : 0;
}

}  // namespace

bool MemberConditions::Rules::Permit(const Message& message, std::string_view queue) const {
  if (import != nullptr && message.is_private) return false;
  if (!NeedsCheck(checks, message)) return true;
  queue = subject::ChosenGroup(queue);
  if (import == nullptr) return MayReceive(user->permissions, message, queue);
  thread_local std::string renamed;
  Message imported = message;
  imported.subject = import->ToLocal(message.subject, renamed);
  return MayReceive(user->permissions, imported, queue);
}

template <class Takes>
bool QueueRoster::Any(uint32_t draw, bool or_changing, Takes takes) const {
  // Read first, and its counterpart last, so that they differ if any change overlaps the search.
  const uint32_t ended = changes_ended_.load(std::memory_order_acquire);
  if (has_unconditional()) return true;
  if (const uint32_t size = size_.load(std::memory_order_acquire); size != 0) {
    const Table& table = *table_.load(std::memory_order_acquire);
    if (takes(*table[draw % size].load(std::memory_order_acquire))) return true;
    for (uint32_t i = size; i-- > 0;) {
      if (takes(*table[i].load(std::memory_order_acquire))) return true;
    }
  }
  return or_changing && changes_begun_.load(std::memory_order_acquire) != ended;
}

std::optional<uint32_t> QueueRoster::Find(const Message& message, std::string_view queue,
                                          Search search, uint32_t draw) const {
  uint32_t reserved = 0;
  const bool found = Any(draw, search == Search::kLastResort, [&](MemberConditions& member) {
    const MemberConditions::Rules& rules = *member.rules.load(std::memory_order_acquire);
    if (!rules.Permit(message, queue)) return false;
    if (member.id != 0 && (search == Search::kUnlimited || !member.TakeCredit())) return false;
    reserved = member.id;
    return true;
  });
  return found ? std::optional(reserved) : std::nullopt;
}

bool QueueRoster::Refuses(const Message& message, std::string_view queue) const {
  return !has_unconditional() && Any(0, false, [&](const MemberConditions& member) {
    const MemberConditions::Rules& rules = *member.rules.load(std::memory_order_acquire);
    return !rules.Permit(message, queue);
  });
}

bool QueueRoster::IsOpen() const {
  return Any(0, true, [](const MemberConditions& member) {
    return member.id == 0 || member.counted->credit.load(std::memory_order_relaxed) > 0;
  });
}

void QueueRoster::Insert(MemberConditions* member, subject::Reclaimer& reclaimer, unsigned shard) {
  if (member == nullptr) {
    unconditional_.fetch_add(1, std::memory_order_release);
    return;
  }
  const uint32_t size = size_.load(std::memory_order_relaxed);
  Table* table = table_.load(std::memory_order_relaxed);
  if (table == nullptr || size == table->size()) {
    auto* const grown = new Table(size_t{size} * 2 + 1);
    for (uint32_t i = 0; table != nullptr && i < size; ++i) {
      (*grown)[i].store((*table)[i].load(std::memory_order_relaxed), std::memory_order_relaxed);
    }
    table_.store(grown, std::memory_order_release);
    if (table != nullptr) reclaimer.Retire(shard, table);
    table = grown;
  }
  member->position = size;
  (*table)[size].store(member, std::memory_order_release);
  size_.store(size + 1, std::memory_order_release);
  open_to_core_.fetch_add(CountIfOpenToCore(*member), std::memory_order_release);
}

MemberConditions::Rules* QueueRoster::ReplaceRules(MemberConditions& member,
                                                   MemberConditions::Rules* rules) {
  open_to_core_.fetch_sub(CountIfOpenToCore(member), std::memory_order_release);
  MemberConditions::Rules* const old = member.rules.exchange(rules, std::memory_order_release);
  open_to_core_.fetch_add(CountIfOpenToCore(member), std::memory_order_release);
  return old;
}

void QueueRoster::Erase(MemberConditions* member) {
  if (member == nullptr) {
    unconditional_.fetch_sub(1, std::memory_order_release);
    return;
  }
  open_to_core_.fetch_sub(CountIfOpenToCore(*member), std::memory_order_release);
  Table& table = *table_.load(std::memory_order_relaxed);
  const uint32_t last = size_.load(std::memory_order_relaxed) - 1;
  MemberConditions* const moved = table[last].load(std::memory_order_relaxed);
  moved->position = member->position;
  table[moved->position].store(moved, std::memory_order_release);
  size_.store(last, std::memory_order_release);
}

}  // namespace martlet::delivery
