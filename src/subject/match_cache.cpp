#include "subject/match_cache.h"

#include <algorithm>
#include <array>
#include <memory>
#include <new>
#include <sys/mman.h>
#include <unistd.h>
#include <utility>

#include "subject/account_rules.h"
#include "subject/move_mark.h"
#include "subject/reserved.h"

namespace martlet::subject {

void MatchCache::Entry::Take(uint64_t its_serial, uint64_t its_hash, AccountId its_account,
                             std::string_view subject) {
  Forget();
  serial = its_serial;
  hash = its_hash;
  account = its_account;
  subject_bytes = static_cast<uint32_t>(subject.size());
  if (subject_bytes > kNearBytes) far = new char[subject_bytes];
  std::copy(subject.begin(), subject.end(), subject_bytes > kNearBytes ? far : near);
}

void MatchCache::Entry::Forget() {
  if (subject_bytes > kNearBytes) delete[] far;
  subject_bytes = 0;
}

/// Where the answer stands, if it does; may be that of another subject.
const MatchResult* MatchCache::Guess(uint64_t hash) const {
  const Set& set = sets_[hash % kSets];
  const uint32_t ways = set.tags.Find(TagOf(hash));
  if (ways == 0) return nullptr;
  const Entry& entry = entries_[set.entries[static_cast<size_t>(__builtin_ctz(ways))]];
  const char* const lines = reinterpret_cast<const char*>(&entry);
  for (size_t line = 0; line < 3; ++line) __builtin_prefetch(lines + line * 64);
  return &entry.result;
}

/// One stage after the other: in each, nothing waits for the one before it.
void MatchCache::PrefetchAnswers(std::span<const uint64_t> hashes) const {
  std::array<const MatchResult*, kAheadMax> answers;
  for (size_t i = 0; i < hashes.size(); ++i) answers[i] = Guess(hashes[i]);
  for (size_t i = 0; i < hashes.size(); ++i) {
    if (answers[i] == nullptr) continue;
    answers[i]->stamp.Prefetch();
    __builtin_prefetch(answers[i]->first_local);
  }
  // The subscribers of so few stay in the processor's cache: a look ahead costs more than it saves.
  constexpr uint32_t kFewEntries = 2048;
  if (entries_used_ <= kFewEntries) return;
  for (size_t i = 0; i < hashes.size(); ++i) {
    const MatchResult* const answer = answers[i];
    // Only what is current points to lists that are there.
    if (answer == nullptr || answer->first_local == nullptr || !answer->stamp.IsCurrent()) continue;
    __builtin_prefetch(answer->first_local->members().data()[0]);
  }
}

// Entries end up as they are when built, so that those behind entries_used_ may be built anew;
// their serial is none that any memo has, whether or not the system takes the pages.
void MatchCache::Clear() {
  for (uint32_t i = 0; i < entries_used_; ++i) {
    std::destroy_at(&entries_[i]);
    std::construct_at(&entries_[i]);
  }
  const size_t used_bytes = std::exchange(entries_used_, 0) * sizeof(Entry);
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  if (page <= kEntriesAlignment && used_bytes > 0) {
    (void)madvise(entries_.get(), (used_bytes + page - 1) / page * page, MADV_DONTNEED);
  }
  std::fill(sets_.begin(), sets_.end(), Set());
  filters_ = 0;
  std::destroy_at(&scratch_);
  std::construct_at(&scratch_);
  std::destroy_at(&once_);
  std::construct_at(&once_);
  once_parent_.clear();
}

void MatchCache::FreeEntries::operator()(Entry* entries) const {
  ::operator delete (entries, std::align_val_t{kEntriesAlignment});
}

MatchCache::MatchCache(const SubjectIndex& index, unsigned shard)
    : index_(index),
      shard_(shard),
      sets_(kSets),
      entries_(static_cast<Entry*>(
          ::operator new (kSets* kWays * sizeof(Entry), std::align_val_t{kEntriesAlignment}))) {}

MatchCache::~MatchCache() {
  for (uint32_t i = 0; i < entries_used_; ++i) entries_[i].~Entry();
}

const MatchResult& MatchCache::Miss(AccountId account, std::string_view subject, uint64_t hash,
                                    Set& set, Memo& memo) {
  if (filters_ > kFiltersMax) Clear();
  const uint16_t tag = TagOf(hash);
  if (!WasSeen(set, tag)) {
    memo = {};
    Ask(account, subject, hash, scratch_);
    return scratch_;
  }
  const unsigned way = WayFor(set, tag);
  Entry& entry = entries_[set.entries[way]];
  entry.Take(++serials_, hash, account, subject);
  set.Use(way);
  Ask(account, subject, hash, entry.result);
  memo = {&entry, entry.serial};
  return entry.result;
}

bool MatchCache::IsSibling(AccountId account, std::string_view subject) const {
  const size_t bytes = once_parent_.size();
  return bytes > 0 && account == once_account_ && subject.size() > bytes &&
         EqualBytes(once_parent_.data(), subject.data(), bytes) &&
         std::ranges::count(subject.substr(bytes), '.') == 0;
}

const MatchResult& MatchCache::MatchOnce(AccountId account, std::string_view subject,
                                         uint64_t hash) {
  if (IsSibling(account, subject) && index_.MatchSibling(hash, once_)) {
    ++stats_.hits;
    once_.ClearCrossings();
    AddCrossings(account, subject, once_);
    return once_;
  }
  Ask(account, subject, hash, once_);
  once_parent_.clear();
  if (subject.empty() || !index_.HoldsForSiblings(account, subject, once_)) return once_;
  const size_t last_dot = subject.rfind('.');
  if (last_dot != subject.find('.') && last_dot + 1 < subject.size())
    once_parent_ = subject.substr(0, last_dot + 1);
  once_account_ = account;
  return once_;
}

inline void MatchCache::AddCrossings(AccountId account, std::string_view subject,
                                     MatchResult& result) {
  if (account < rules_.size() && rules_[account] != nullptr) [[unlikely]]
    AddRules(*rules_[account], subject, result);
  if (subject.starts_with("_R_.")) [[unlikely]] {
    if (!reply_prefix_.empty() && subject.starts_with(reply_prefix_))
      result.crossings |= MatchResult::kOwnReply;
    if (IsTrackedReply(subject)) result.crossings |= MatchResult::kTrackedReply;
  }
}

void MatchCache::Ask(AccountId account, std::string_view subject, uint64_t hash,
                     MatchResult& result) {
  ++stats_.misses;
  index_.Match(account, subject, hash, shard_, result);
  AddCrossings(account, subject, result);
  result.marks = 0;
  for (const MatchResult::Group& group : result.groups) {
    if (group.queue == kTransferGroup) result.marks |= MatchResult::kTransfer;
    if (group.queue.starts_with(kMoveGroup)) result.marks |= MatchResult::kMove;
  }
  stats_.steps += result.steps;
  const size_t filters =
      result.plain.size() + result.groups.size() + result.remote.size() + result.leaves.size();
  if (filters > kManyFilters) filters_ += filters;
}

void MatchCache::SetRules(AccountId account, const AccountRules* rules) {
  if (account >= rules_.size()) rules_.resize(account + size_t{1});
  rules_[account] = rules;
}

[[gnu::noinline]] void MatchCache::AddRules(const AccountRules& rules, std::string_view subject,
                                            MatchResult& result) {
  if (!HasNoEmptyToken(subject)) return;
  rules.mappings.ForEachMatching(subject, [&](uint32_t place) {
    result.mapping = std::min(result.mapping, place);
    ++result.steps;
    return true;
  });
  rules.imports.ForEachMatching(subject, [&](uint32_t place) {
    result.imports.push_back(place);
    result.crossings |= MatchResult::kImports;
    ++result.steps;
    return true;
  });
}

// Whether the subject was asked for of late; notes that it is now.
bool MatchCache::WasSeen(Set& set, uint16_t tag) {
  for (uint16_t& seen : set.seen) {
    if (seen != tag) continue;
    seen = 0;
    return true;
  }
  for (uint16_t& seen : set.seen) {
    if (seen != 0) continue;
    seen = tag;
    return false;
  }
  // At random: in turn, subjects that take turns would push each other out for ever.
  random_ = random_ * 1664525 + 1013904223;
  set.seen[(random_ >> 16U) % kSeen] = tag;
  return false;
}

// A free way, or the first that was not asked for since the others were.
unsigned MatchCache::WayFor(Set& set, uint16_t tag) {
  unsigned way = 0;
  if (const uint32_t free = set.tags.Find(0); free != 0) {
    way = static_cast<unsigned>(__builtin_ctz(free));
    new (&entries_[entries_used_]) Entry();
    set.entries[way] = entries_used_++;
  } else {
    way = static_cast<unsigned>(__builtin_ctz(~uint32_t{set.used}));
  }
  set.tags.at[way] = tag;
  return way;
}

}  // namespace martlet::subject
