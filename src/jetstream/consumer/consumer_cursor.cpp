#include "jetstream/consumer/consumer_cursor.h"

#include <algorithm>
#include <functional>
#include <string>

#include "base/shrink.h"
#include "base/simulator_hooks.h"
#include "jetstream/rfc3339.h"

namespace martlet::jetstream {

// Source: reference selectStartingSeqNo.
void ConsumerCursor::Start(const ConsumerConfig& config) {
  const store::LogState& state = log_.state();
  uint64_t first = 0;
  switch (config.deliver_policy) {
    case DeliverPolicy::kAll:
    case DeliverPolicy::kUndefined:
      first = state.first_sequence;
      break;
    case DeliverPolicy::kLast:
      first = state.last_sequence;
      if (!filter_.all()) {
        first = 0;
        for (const std::string& one : filter_.filters()) first = std::max(first, log_.Last(one));
      }
      break;
    case DeliverPolicy::kNew:
      first = state.last_sequence + 1;
      break;
    case DeliverPolicy::kByStartSequence:
      first = config.start_sequence;
      break;
    case DeliverPolicy::kByStartTime:
      first = log_.FromTime(ParseTime(config.start_time).value_or(0));
      // As the reference, it skips to the very first match, unless that is the last message.
      if (const uint64_t match = log_.Next(filter_, 1); match < state.last_sequence)
        first = std::max(first, match);
      break;
    case DeliverPolicy::kLastPerSubject:
      Select(1);
      first = has_selected() ? next_selected() : resume_ == 0 ? log_.Next(filter_, 1) : 0;
      if (first == 0) first = state.last_sequence + 1;
      break;
  }
  if (config.deliver_policy != DeliverPolicy::kByStartSequence) {
    first = std::min(first, state.last_sequence + 1);
  }
  next_ = std::max<uint64_t>({first, state.first_sequence, 1});
  undelivered_ = selected_.empty() ? log_.Count(filter_, next_) : selected_.size();
}

// No selection is needed where each subject has one message, as in most buckets.
void ConsumerCursor::Select(uint64_t from) {
  if (log_.state().messages == log_.subjects().size()) return;
  selected_ = log_.LastOfEach(filter_);
  std::erase_if(selected_, [&](uint64_t one) { return one < from; });
  std::reverse(selected_.begin(), selected_.end());
  resume_ = log_.state().last_sequence + 1;
}

void ConsumerCursor::PopSelected() {
  do {
    selected_.pop_back();
  } while (!selected_.empty() && !log_.Has(selected_.back()));
  if (!selected_.empty()) return;
  base::ShrinkToFit(selected_);
  next_ = std::max(next_, resume_);
}

uint64_t ConsumerCursor::NextMatch() {
  constexpr uint64_t kAheadMax = 64;
  if (undelivered_ == 0) return 0;
  if (filter_.all()) return log_.Next(filter_, next_);
  while (!ahead_.empty() && (ahead_.back() < next_ || !log_.Has(ahead_.back()))) ahead_.pop_back();
  if (ahead_.empty()) {
    log_.Collect(filter_, next_, std::min(undelivered_, kAheadMax), ahead_);
    std::reverse(ahead_.begin(), ahead_.end());
  }
  return ahead_.empty() ? 0 : ahead_.back();
}

store::CountRequest ConsumerCursor::BacklogOf(const ConsumerRecord& record) {
  return {.filter = store::SubjectFilter(record.config.AllFilters()),
          .from = std::max(record.position(), record.resume),
          .count = record.backlog.value_or(0),
          .is_known = record.backlog.has_value()};
}

// Its stream may have lost messages that a machine had not synced when it went down: those to come
// have their sequences, and are new to the consumer.
void ConsumerCursor::Restore(const ConsumerRecord& record, const store::CountRequest* backlog) {
  const store::LogState& log = log_.state();
  next_ =
      std::min(record.position(), std::max(log.last_sequence + 1, record.config.start_sequence));
  resume_ = std::min(record.resume, log.last_sequence + 1);
  selected_ = record.selected;
  Recount(backlog);
}

void ConsumerCursor::Record(ConsumerRecord& record) const {
  record.set_position(next_);
  record.resume = resume_;
  record.selected = selected_;
}

void ConsumerCursor::Reset(uint64_t sequence, bool selects) {
  next_ = sequence;
  selected_.clear();
  resume_ = 0;
  if (selects) Select(sequence);
  Recount();
}

void ConsumerCursor::SetFilter(const ConsumerConfig& config) {
  filter_ = store::SubjectFilter(config.AllFilters());
  Recount();
}

void ConsumerCursor::OnRemoved(uint64_t sequence, std::string_view subject) {
  if (sequence >= (selected_.empty() ? next_ : resume_)) {
    if (filter_.Matches(subject)) --undelivered_;
  } else if (std::binary_search(selected_.begin(), selected_.end(), sequence, std::greater())) {
    --undelivered_;
    if (sequence == selected_.back()) PopSelected();
  }
}

void ConsumerCursor::OnEmptied() {
  selected_ = std::vector<uint64_t>();
  Recount();
}

bool ConsumerCursor::MayWant(uint64_t sequence) const {
  const store::Subject* const subject = filter_.all() ? nullptr : log_.SubjectOf(sequence);
  return subject == nullptr ? log_.Has(sequence) : filter_.Matches(subject->text());
}

// Finds what is left to deliver after the stream or the filters have changed.
void ConsumerCursor::Recount(const store::CountRequest* known) {
  ahead_.clear();
  const store::ReadCheck reads(log_);
  repairs_ = log_.pager().repairs();
  // MayWant() pages in the block of each message, which the subjects spare most of them.
  const bool may_page = has_selected() && !filter_.all() && log_.pager().is_enabled();
  const std::vector<uint64_t> wanted =
      may_page ? log_.LastOfEach(filter_, resume_ - 1) : std::vector<uint64_t>();
  std::erase_if(selected_, [&](uint64_t sequence) {
    return !std::ranges::binary_search(wanted, sequence) && !MayWant(sequence);
  });
  if (selected_.empty()) next_ = std::max(next_, resume_);
  const uint64_t from = selected_.empty() ? next_ : resume_;
  const bool is_known = known != nullptr && known->from == from;
  undelivered_ = selected_.size() + (is_known ? known->count : log_.Count(filter_, from));
  is_estimate_ = reads.failed();
}

// A count with a filter may read or yield, so it is repeated only for a short backlog in memory.
void ConsumerCursor::CheckInvariants(bool is_in_memory) const {
  constexpr uint64_t kScannedMax = 256;
  if (!is_exact()) return;
  const uint64_t from = selected_.empty() ? next_ : resume_;
  const uint64_t last = log_.state().last_sequence;
  auto wanted = static_cast<uint64_t>(
      std::ranges::count_if(selected_, [&](uint64_t one) { return log_.Has(one); }));
  const uint64_t most = wanted + log_.Count(store::SubjectFilter(), from);
  SIMULATOR_CHECK(filter_.all() ? undelivered_ == most : undelivered_ <= most);
  if (filter_.all() || !is_in_memory || last > from + kScannedMax) return;
  for (uint64_t sequence = from; sequence <= last; ++sequence) {
    if (MayWant(sequence)) ++wanted;
  }
  SIMULATOR_CHECK(undelivered_ == wanted);
}

}  // namespace martlet::jetstream
