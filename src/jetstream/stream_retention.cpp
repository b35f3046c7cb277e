#include "jetstream/stream_retention.h"

#include <algorithm>
#include <vector>

#include "jetstream/stream.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

StreamRetention::StreamRetention(Stream& stream)
    : stream_(stream),
      config_(stream.config()),
      log_(stream.log()),
      consumers_(stream.consumers()) {}

void StreamRetention::OnStored(std::string_view subject) {
  if (config_.max_messages_per_subject > 0) EnforceSubjectLimit(std::string(subject));
  EnforceLimits();
}

void StreamRetention::EnforceAllLimits() {
  if (config_.max_messages_per_subject > 0) {
    std::vector<std::string> subjects;
    log_.subjects().ForEachMatching("", [&](const store::Subject& subject) {
      if (subject.messages > config_.max_messages_per_subject) {
        subjects.emplace_back(subject.text());
      }
      return true;
    });
    for (const std::string& subject : subjects) EnforceSubjectLimit(subject);
  }
  EnforceLimits();
}

void StreamRetention::EnforceSubjectLimit(const std::string& subject) {
  for (;;) {
    const store::Subject* const known = log_.subjects().Find(subject);
    if (known == nullptr || known->messages <= config_.max_messages_per_subject) return;
    stream_.Remove(known->first, false);
  }
}

void StreamRetention::EnforceLimits() {
  // Such a stream refuses messages instead, even if an update has lowered its limits.
  if (config_.discard == Discard::kNew) return;
  const store::LogState& state = log_.state();
  while (
      state.messages > 0 &&
      ((config_.max_messages > 0 && state.messages > static_cast<uint64_t>(config_.max_messages)) ||
       (config_.max_bytes > 0 && state.bytes > static_cast<uint64_t>(config_.max_bytes)))) {
    stream_.Remove(state.first_sequence, false);
  }
}

void StreamRetention::OnAcknowledged(uint64_t sequence) {
  if (config_.retention == Retention::kLimits) return;
  const store::Subject* const subject = log_.SubjectOf(sequence);
  if (subject == nullptr) return;
  const bool needed = std::any_of(consumers_.begin(), consumers_.end(), [&](const auto& consumer) {
    return consumer.second->Needs(sequence, subject->text());
  });
  if (!needed) stream_.Remove(sequence, false);
}

// After a consumer has gone or wants less, or a start. A work queue keeps what nobody wants yet.
void StreamRetention::DropUnneeded() {
  if (config_.retention == Retention::kLimits) return;
  const store::SubjectFilter all;
  for (uint64_t at = log_.Next(all, log_.state().first_sequence); at != 0;
       at = log_.Next(all, at + 1)) {
    if (config_.retention == Retention::kInterest ||
        consumers_.HasInterest(log_.SubjectOf(at)->text())) {
      OnAcknowledged(at);
    }
  }
}

}  // namespace martlet::jetstream
