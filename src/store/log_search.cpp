#include "store/log_search.h"

#include <algorithm>

#include "base/fiber.h"
#include "subject/subject.h"

namespace martlet::store {
namespace {

constexpr uint64_t kFirstBudget = 16;
constexpr uint64_t kBudgetGrowth = 4;
// About a millisecond each.
constexpr size_t kMessagesAtOnce = 16384;
constexpr size_t kComparisonsAtOnce = 262144;

}  // namespace

const Subject& LogSearch::SubjectAt(const Place& place) const {
  return index_.subjects()[blocks_[place.block].entries[place.entry].subject >> 1U];
}

bool LogSearch::Scan(const SubjectFilter& filter, Place& place, uint64_t budget,
                     absl::FunctionRef<bool(uint64_t)> visit) const {
  const Subject* previous = nullptr;
  bool matches = true;
  base::YieldEvery pace(kMessagesAtOnce);
  for (; place.block < blocks_.size(); blocks_.Advance(place)) {
    if (budget-- == 0) return false;
    pace.Step();
    ++steps_;
    if (!filter.all() && &SubjectAt(place) != previous) {
      previous = &SubjectAt(place);
      matches = filter.Matches(previous->text());
    }
    if (matches && !visit(blocks_.SequenceAt(place))) break;
  }
  return true;
}

uint64_t LogSearch::NextWithHeaders(uint64_t from, uint64_t end) const {
  for (Place place = blocks_.From(from); place.block < blocks_.size();
       place = {place.block + 1, 0}) {
    const LogBlock& block = blocks_[place.block];
    for (; place.entry < block.entries.size(); ++place.entry) {
      const LogEntry& entry = block.entries[place.entry];
      if (block.first + entry.sequence >= end) return 0;
      if ((entry.subject & LogEntry::kHasHeaders) != 0) return block.first + entry.sequence;
    }
    if (place.block % 16 == 15) base::Fiber::Yield();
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
    const Place place = blocks_.From(std::max(from, index_.state().first_sequence));
    return place.block < blocks_.size() ? blocks_.SequenceAt(place) : 0;
  }
  std::vector<uint64_t> found;
  Collect(filter, from, 1, found);
  return found.empty() ? 0 : found.front();
}

void LogSearch::Collect(const SubjectFilter& filter, uint64_t from, size_t limit,
                        std::vector<uint64_t>& found) const {
  const auto add = [&](uint64_t sequence) {
    found.push_back(sequence);
    return found.size() < limit;
  };
  found.clear();
  from = std::max(from, index_.state().first_sequence);
  if (!filter.literal().empty()) {
    const Subject* const subject = index_.subjects().Find(filter.literal());
    if (subject != nullptr) subject->ForEachFrom(from, add);
    steps_ += found.size() + 1;
    return;
  }
  Place place = blocks_.From(from);
  for (uint64_t budget = kFirstBudget + limit; !Scan(filter, place, budget, add);
       budget *= kBudgetGrowth) {
    if (CollectBySubjects(filter, blocks_.SequenceAt(place), limit, budget, found)) return;
  }
}

// Fills `found` up to the limit, or leaves it alone.
bool LogSearch::CollectBySubjects(const SubjectFilter& filter, uint64_t from, size_t limit,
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
  const bool complete = VisitSubjects(filter, budget, [&](const Subject& subject) {
    subject.ForEachFrom(from, offer);
    return true;
  });
  if (!complete) return false;
  std::sort_heap(lowest.begin(), lowest.end());
  found.insert(found.end(), lowest.begin(), lowest.end());
  return true;
}

uint64_t LogSearch::Last(std::string_view filter, uint64_t up_to) const {
  ++steps_;
  if (!filter.empty() && !subject::HasWildcard(filter)) {
    const Subject* const subject = index_.subjects().Find(filter);
    return subject == nullptr ? 0 : subject->LastUpTo(up_to);
  }
  if (index_.state().messages == 0 || up_to < index_.state().first_sequence) return 0;
  Place place = blocks_.Behind(up_to);
  base::YieldEvery pace(kMessagesAtOnce);
  for (uint64_t budget = kFirstBudget;; budget *= kBudgetGrowth) {
    for (uint64_t step = 0; step < budget; ++step, ++steps_) {
      pace.Step();
      if (!blocks_.Retreat(place)) return 0;
      if (filter.empty() || subject::Matches(filter, SubjectAt(place).text())) {
        return blocks_.SequenceAt(place);
      }
    }
    uint64_t last = 0;
    uint64_t left = budget;
    const bool complete = index_.subjects().ForEachMatching(filter, left, [&](const Subject& one) {
      last = std::max(last, one.LastUpTo(up_to));
      return true;
    });
    steps_ += budget - left;
    if (complete) return last;
  }
}

std::vector<uint64_t> LogSearch::LastOfEach(const SubjectFilter& filter, uint64_t up_to,
                                            size_t limit) const {
  std::vector<uint64_t> found;
  VisitSubjects(filter, UINT64_MAX, [&](const Subject& subject) {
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
  const LogBlock& block = blocks_[at];
  const auto begin = block.entries.begin() + static_cast<ptrdiff_t>(block.EntryFrom(from));
  auto count = static_cast<uint64_t>(
      block.messages == block.entries.size()
          ? block.entries.end() - begin
          : std::count_if(begin, block.entries.end(),
                          [](const LogEntry& entry) { return entry.subject != 0; }));
  for (size_t later = at + 1; later < blocks_.size(); ++later) count += blocks_[later].messages;
  return count;
}

uint64_t LogSearch::Count(const SubjectFilter& filter, uint64_t from) const {
  const LogState& state = index_.state();
  if (state.messages == 0 || from > state.last_sequence) return 0;
  from = std::max(from, state.first_sequence);
  if (filter.all()) return CountAll(from);
  Place place = blocks_.From(from);
  uint64_t scanned = 0;
  const auto add_one = [&](uint64_t /*sequence*/) {
    ++scanned;
    return true;
  };
  // Counting must see all of one kind, so the subjects are known to win if they are fewer.
  const bool few_subjects = index_.subjects().size() <= state.last_sequence - from;
  for (uint64_t budget = few_subjects ? UINT64_MAX : kFirstBudget; place.block < blocks_.size();
       budget *= kBudgetGrowth) {
    uint64_t rest = 0;
    const uint64_t rest_from = blocks_.SequenceAt(place);
    const auto add_subject = [&](const Subject& subject) {
      rest += subject.CountFrom(rest_from);
      return true;
    };
    if (VisitSubjects(filter, budget, add_subject)) return scanned + rest;
    Scan(filter, place, budget, add_one);
  }
  return scanned;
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
