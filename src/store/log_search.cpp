#include "store/log_search.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/fiber.h"
#include "subject/subject.h"

namespace martlet::store {
namespace {

constexpr uint64_t kFirstBudget = 16;
constexpr uint64_t kBudgetGrowth = 4;
// About a millisecond each.
constexpr size_t kMessagesAtOnce = 16384;
constexpr size_t kComparisonsAtOnce = 262144;

bool DividesSpan(const Subject& subject, uint64_t from) {
  const SequenceSpan* const span = subject.SpanFrom(from);
  return span != nullptr && span->first < from;
}

}  // namespace

bool LogSearch::Resolve(const Subject& subject, uint64_t from) const {
  if (!DividesSpan(subject, from)) return true;
  return index_.pager().Unfold(subject, from) &&
         (!DividesSpan(subject, from) || index_.pager().PageIn(blocks_[blocks_.BlockOf(from)]));
}

uint64_t LogSearch::CountOf(const Subject& subject, uint64_t from, bool& is_readable) const {
  if (is_readable && DividesSpan(subject, from)) {
    SectionPager* const sections = index_.pager().sections();
    if (const auto count = sections == nullptr ? std::nullopt : sections->CountFrom(subject, from))
      return *count;
    is_readable = Resolve(subject, from);
  }
  return subject.CountFrom(from);
}

bool LogSearch::OpenForScan(LogBlock& block, uint64_t budget) const {
  constexpr uint64_t kColdBudget = 512;
  return (block.cold == nullptr || budget >= kColdBudget) && index_.pager().PageIn(block);
}

bool LogSearch::Scan(const SubjectFilter& filter, uint64_t& from, uint64_t budget,
                     absl::FunctionRef<bool(uint64_t)> visit) const {
  uint32_t previous = 0;
  bool matches = true;
  base::YieldEvery pace(kMessagesAtOnce);
  for (size_t at = blocks_.BlockOf(from); at < blocks_.size(); ++at) {
    LogBlock& block = blocks_[at];
    from = std::max(from, block.first);
    if (block.cold != nullptr && block.Next(from) == 0) continue;
    if (!OpenForScan(block, budget)) return false;
    for (const LogEntry& entry : std::span(block.entries).subspan(block.EntryFrom(from))) {
      if (entry.subject == 0) continue;
      from = block.first + entry.sequence;
      if (budget-- == 0) return false;
      pace.Step();
      ++steps_;
      if (std::exchange(previous, entry.subject) != entry.subject)
        matches = filter.Matches(index_.subjects()[entry.subject >> 1U].text());
      if (matches && !visit(from)) return true;
    }
  }
  return true;
}

uint64_t LogSearch::NextWithHeaders(uint64_t from, uint64_t end) const {
  for (size_t at = blocks_.BlockOf(from); at < blocks_.size(); ++at) {
    LogBlock& block = blocks_[at];
    if (block.cold != nullptr) {
      const uint64_t next = block.Next(from);
      if (next >= end) return 0;
      if (next == 0 || block.cold->with_headers == 0) continue;
      if (block.cold->with_headers == block.messages || !index_.pager().PageIn(block)) return next;
    }
    for (const LogEntry& entry : std::span(block.entries).subspan(block.EntryFrom(from))) {
      if (block.first + entry.sequence >= end) return 0;
      if ((entry.subject & LogEntry::kHasHeaders) != 0) return block.first + entry.sequence;
    }
    if (at % 16 == 15) base::Fiber::Yield();
  }
  return 0;
}

bool LogSearch::VisitSubjects(const SubjectFilter& filter, uint64_t budget,
                              Subjects::Visit visit) const {
  const uint64_t granted = budget;
  const std::vector<std::string>& filters = filter.filters();
  bool complete = !filter.all() || index_.subjects().ForEachMatching({}, budget, visit);
  bool goes_on = true;
  for (size_t i = 0; i < filters.size() && complete && goes_on; ++i) {
    complete = index_.subjects().ForEachMatching(filters[i], budget, [&](const Subject& subject) {
      const bool is_repeated = i > 0 && filter.FirstMatch(subject.text()) < i;
      return goes_on = is_repeated || visit(subject);
    });
  }
  steps_ += granted - budget;
  return complete;
}

uint64_t LogSearch::Next(const SubjectFilter& filter, uint64_t from) const {
  if (filter.all()) {
    ++steps_;
    return blocks_.Next(std::max(from, index_.state().first_sequence));
  }
  std::vector<uint64_t> found;
  Collect(filter, from, 1, found);
  return found.empty() ? 0 : found.front();
}

void LogSearch::Collect(const SubjectFilter& filter, uint64_t from, size_t limit,
                        std::vector<uint64_t>& found, uint64_t loads_max) const {
  const uint64_t loads_before = index_.pager().loads();
  const auto may_load = [&] { return index_.pager().loads() - loads_before < loads_max; };
  const auto add = [&](uint64_t sequence) {
    found.push_back(sequence);
    return found.size() < limit && may_load();
  };
  found.clear();
  from = std::max(from, index_.state().first_sequence);
  if (filter.all()) {
    for (uint64_t at = Next(filter, from); at != 0 && add(at);) at = Next(filter, at + 1);
    return;
  }
  if (!filter.literal().empty()) {
    const Subject* const subject = index_.subjects().Find(filter.literal());
    while (subject != nullptr && Resolve(*subject, from)) {
      const uint64_t stopped = subject->ForEachFrom(from, add);
      if (stopped == 0) break;
      from = stopped + 1;
    }
    steps_ += found.size() + 1;
    return;
  }
  for (uint64_t budget = kFirstBudget + limit; !Scan(filter, from, budget, add);
       budget *= kBudgetGrowth) {
    while (CollectBySubjects(filter, from, limit, budget, found)) {
      if (from == 0 || (!found.empty() && !may_load())) return;
    }
  }
}

// Adds to `found` up to the limit or the first span, or returns false and leaves it alone. `from`
// becomes the place to go on, or 0.
bool LogSearch::CollectBySubjects(const SubjectFilter& filter, uint64_t& from, size_t limit,
                                  uint64_t budget, std::vector<uint64_t>& found) const {
  std::vector<uint64_t> lowest;  // a heap
  const auto offer = [&](uint64_t sequence) {
    ++steps_;
    if (found.size() + lowest.size() == limit) {
      if (sequence > lowest.front()) return false;
      std::pop_heap(lowest.begin(), lowest.end());
      lowest.pop_back();
    }
    lowest.push_back(sequence);
    std::push_heap(lowest.begin(), lowest.end());
    return true;
  };
  uint64_t known_up_to = UINT64_MAX;
  const bool complete = VisitSubjects(filter, budget, [&](const Subject& subject) {
    // Also a wide span that lies ahead, or each would end a pass of its own.
    if (!index_.pager().Unfold(subject, from) || !Resolve(subject, from)) {
      known_up_to = 0;
    } else if (const uint64_t stopped = subject.ForEachFrom(from, offer); stopped != 0) {
      known_up_to = std::min(known_up_to, stopped);
    }
    return known_up_to != 0;
  });
  if (!complete) return false;
  std::sort_heap(lowest.begin(), lowest.end());
  found.insert(found.end(), lowest.begin(), std::ranges::upper_bound(lowest, known_up_to));
  const bool goes_on = found.size() < limit && known_up_to != 0 && known_up_to != UINT64_MAX;
  from = goes_on ? known_up_to + 1 : 0;
  return true;
}

uint64_t LogSearch::Last(std::string_view filter, uint64_t up_to) const {
  ++steps_;
  if (index_.state().messages == 0 || up_to < index_.state().first_sequence) return 0;
  up_to = std::min(up_to, index_.state().last_sequence);
  if (filter.empty()) return blocks_.Previous(up_to);
  uint64_t last = 0;
  const auto offer = [&](const Subject& subject) {
    const bool is_read = Resolve(subject, up_to + 1);
    last = is_read ? std::max(last, subject.LastUpTo(up_to)) : 0;
    return is_read;
  };
  if (!subject::HasWildcard(filter)) {
    if (const Subject* const subject = index_.subjects().Find(filter)) offer(*subject);
    return last;
  }
  base::YieldEvery pace(kMessagesAtOnce);
  for (uint64_t budget = kFirstBudget, at = up_to;; budget *= kBudgetGrowth) {
    for (uint64_t step = 0; step < budget; ++step, ++steps_, --at) {
      pace.Step();
      at = blocks_.Previous(at);
      if (at == 0) return 0;
      if (!OpenForScan(blocks_[blocks_.BlockOf(at)], budget)) break;
      if (subject::Matches(filter, index_.SubjectOf(at)->text())) return at;
    }
    uint64_t left = budget;
    const bool complete = index_.subjects().ForEachMatching(filter, left, offer);
    steps_ += budget - left;
    if (complete) return last;
  }
}

std::vector<uint64_t> LogSearch::LastOfEach(const SubjectFilter& filter, uint64_t up_to,
                                            size_t limit) const {
  std::vector<uint64_t> found;
  up_to = std::min(up_to, index_.state().last_sequence);
  VisitSubjects(filter, UINT64_MAX, [&](const Subject& subject) {
    if (!Resolve(subject, up_to + 1)) return false;
    // Moving millions would be one long pause.
    if (found.size() == kComparisonsAtOnce)
      found.reserve(std::min(limit, index_.subjects().size()));
    if (const uint64_t last = subject.LastUpTo(up_to); last != 0) found.push_back(last);
    return found.size() < limit;
  });
  base::YieldEvery pace(kComparisonsAtOnce);
  std::sort(found.begin(), found.end(), [&](uint64_t a, uint64_t b) {
    pace.Step();
    return a < b;
  });
  return found;
}

uint64_t LogSearch::CountAll(uint64_t from) const {
  if (from == index_.state().first_sequence) return index_.state().messages;
  const size_t at = blocks_.BlockOf(from);
  uint64_t count = blocks_[at].CountFrom(from);
  for (size_t later = at + 1; later < blocks_.size(); ++later) count += blocks_[later].messages;
  return count;
}

uint64_t LogSearch::Count(const SubjectFilter& filter, uint64_t from) const {
  const LogState& state = index_.state();
  if (state.messages == 0 || from > state.last_sequence) return 0;
  from = std::max(from, state.first_sequence);
  if (filter.all()) return CountAll(from);
  uint64_t scanned = 0;
  const auto add_one = [&](uint64_t /*sequence*/) {
    ++scanned;
    return true;
  };
  // Counting must see all of one kind, so the subjects are known to win if they are fewer.
  const bool few_subjects = index_.subjects().size() <= state.last_sequence - from;
  for (uint64_t budget = few_subjects ? UINT64_MAX : kFirstBudget;; budget *= kBudgetGrowth) {
    uint64_t rest = 0;
    bool is_readable = true;
    const auto add_subject = [&](const Subject& subject) {
      rest += CountOf(subject, from, is_readable);
      return true;
    };
    if (VisitSubjects(filter, budget, add_subject)) return scanned + rest;
    if (Scan(filter, from, budget, add_one)) return scanned;
  }
}

uint64_t LogSearch::CountPaged(const SubjectFilter& filter, uint64_t& from) const {
  if (blocks_.empty() || from <= index_.state().first_sequence) return 0;
  LogBlock& block = blocks_[blocks_.BlockOf(from)];
  if (!index_.pager().IsPaged(block) || !index_.pager().PageIn(block)) return 0;
  uint64_t count = 0;
  const bool is_at_end = Scan(filter, from, block.CountFrom(from), [&](uint64_t /*sequence*/) {
    ++count;
    return true;
  });
  if (is_at_end) from = index_.state().last_sequence + 1;
  return count;
}

uint64_t LogSearch::FromTime(int64_t time_ns) const {
  const LogState& state = index_.state();
  uint64_t low = state.first_sequence;
  uint64_t high = state.last_sequence + 1;
  StoredMessage message;
  const SubjectFilter all;
  while (low < high) {
    const uint64_t middle = low + (high - low) / 2;
    const uint64_t at = Next(all, middle);
    if (at == 0 || at >= high) {
      high = middle;
      continue;
    }
    if (!index_.Read(at, message)) break;
    if (message.time_ns >= time_ns) {
      high = middle;
    } else {
      low = at + 1;
    }
  }
  const uint64_t found = Next(all, low);
  return found == 0 ? state.last_sequence + 1 : found;
}

}  // namespace martlet::store
