#include "jetstream/consumer_cursor.h"

#include <algorithm>
#include <string>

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
      break;
    case DeliverPolicy::kLastPerSubject:
      selected_ = log_.LastOfEach(config.AllFilters());
      first = selected_.empty() ? state.last_sequence + 1 : selected_.front();
      resume_ = state.last_sequence + 1;
      std::reverse(selected_.begin(), selected_.end());
      break;
  }
  if (config.deliver_policy != DeliverPolicy::kByStartSequence) {
    first = std::min(first, state.last_sequence + 1);
  }
  next_ = std::max<uint64_t>({first, state.first_sequence, 1});
  undelivered_ = selected_.empty() ? log_.Count(filter_, next_) : selected_.size();
}

// Its stream may have lost messages that a machine had not synced when it went down: those to come
// have their sequences, and are new to the consumer.
void ConsumerCursor::Restore(const ConsumerRecord& record) {
  const store::LogState& log = log_.state();
  next_ = std::min(record.next, std::max(log.last_sequence + 1, record.config.start_sequence));
  resume_ = std::min(record.resume, log.last_sequence + 1);
  selected_ = record.selected;
  Recount();
}

void ConsumerCursor::Record(ConsumerRecord& record) const {
  record.next = next_;
  record.resume = resume_;
  record.selected = selected_;
}

void ConsumerCursor::Reset(const ConsumerConfig& config, uint64_t sequence) {
  next_ = sequence;
  selected_.clear();
  resume_ = 0;
  if (config.deliver_policy == DeliverPolicy::kLastPerSubject) {
    selected_ = log_.LastOfEach(config.AllFilters());
    std::erase_if(selected_, [&](uint64_t one) { return one < sequence; });
    std::reverse(selected_.begin(), selected_.end());
    resume_ = log_.state().last_sequence + 1;
  }
  Recount();
}

void ConsumerCursor::SetFilter(const ConsumerConfig& config) {
  filter_ = store::SubjectFilter(config.AllFilters());
  Recount();
}

void ConsumerCursor::OnRemoved(uint64_t sequence, const store::Subject& subject) {
  if (!selected_.empty()) {
    const auto found = std::find(selected_.begin(), selected_.end(), sequence);
    if (found != selected_.end()) {
      selected_.erase(found);
      --undelivered_;
      if (selected_.empty()) next_ = resume_;
    } else if (sequence >= resume_ && filter_.Matches(subject)) {
      --undelivered_;
    }
  } else if (sequence >= next_ && filter_.Matches(subject)) {
    --undelivered_;
  }
}

void ConsumerCursor::OnPurged(uint64_t first) {
  next_ = std::max(next_, first);
  Recount();
}

// Finds what is left to deliver after the stream or the filters have changed.
void ConsumerCursor::Recount() {
  std::erase_if(selected_, [&](uint64_t sequence) {
    const store::Subject* const subject = log_.SubjectOf(sequence);
    return subject == nullptr || !filter_.Matches(*subject);
  });
  if (selected_.empty()) next_ = std::max(next_, resume_);
  undelivered_ = selected_.size() + log_.Count(filter_, selected_.empty() ? next_ : resume_);
}

}  // namespace martlet::jetstream
