#include "jetstream/stream/stream_retention.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "jetstream/stream/stream.h"
#include "jetstream/stream/stream_purge.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

class StreamRetention::LimitsJob final : public StreamJob {
 public:
  LimitsJob(StreamRetention& owner, bool per_subject) : owner_(owner), per_subject_(per_subject) {}

  bool Continue(const Slice& slice) override {
    const store::ReadCheck reads(owner_.log_);
    while (slice.has_room()) {
      if (per_subject_) {
        if (!owner_.RemoveExcessOf(subject_)) per_subject_ = !reads.failed() && FindSubject(slice);
      } else if (!owner_.RemoveExcess()) {
        --owner_.limits_jobs_;
        return true;
      }
    }
    return false;
  }

 private:
  // Moves on to a subject with too many messages, or as far as the slice allows. False: none is
  // left.
  bool FindSubject(const Slice& slice) {
    const int64_t limit = owner_.config_.max_messages_per_subject;
    const store::Subjects& subjects = owner_.log_.subjects();
    if (limit <= 0 ||
        owner_.log_.state().messages - subjects.size() < static_cast<uint64_t>(limit)) {
      return false;
    }
    bool stopped = false;
    subjects.ForEachFrom(subject_, [&](const store::Subject& subject) {
      ++owner_.stream_.context().steps;
      stopped = subject.messages() > static_cast<uint64_t>(limit) || !slice.has_room();
      if (stopped) subject_ = subject.text();
      return !stopped;
    });
    return stopped;
  }

  StreamRetention& owner_;
  bool per_subject_;
  std::string subject_;  // those before it are within the limit
};

// A work queue keeps what nobody wants yet.
class StreamRetention::SweepJob final : public StreamJob {
 public:
  SweepJob(StreamRetention& owner, store::SubjectFilter filter, uint64_t from, uint64_t last)
      : owner_(owner), filter_(std::move(filter)), next_(from), last_(last) {}

  bool Continue(const Slice& slice) override {
    const store::ReadCheck reads(owner_.log_);
    const bool is_done = Sweep(slice, reads);
    if (reads.failed()) owner_.OnReadError();
    return is_done;
  }
  bool reads_consumers() const override { return true; }

 private:
  bool Sweep(const Slice& slice, const store::ReadCheck& reads) {
    constexpr size_t kBatch = 1024;
    const store::MessageLog& log = owner_.log_;
    std::vector<uint64_t> found;
    while (slice.has_room()) {
      const uint64_t loads_before = log.pager().loads();
      log.CollectToRemove(filter_, next_, kBatch, found);
      const uint64_t load_steps = (log.pager().loads() - loads_before) * kLoadSteps;
      for (const uint64_t sequence : found) {
        if (sequence > last_) return true;
        if (!slice.has_room()) return false;
        const uint64_t loads = log.pager().loads();
        const store::Subject* const subject = log.SubjectOf(sequence);
        owner_.stream_.context().steps += 1 + (log.pager().loads() - loads) * kLoadSteps;
        if (subject == nullptr && log.Has(sequence)) return true;
        if (subject == nullptr) continue;
        if (owner_.config_.retention == Retention::kInterest ||
            owner_.consumers_.HasInterest(subject->text())) {
          owner_.OnAcknowledged(sequence);
          if (reads.failed() && log.Has(sequence)) return true;
        }
        next_ = sequence + 1;
      }
      if (found.empty() || (found.size() < kBatch && load_steps == 0)) return true;
      owner_.stream_.context().steps += load_steps;
    }
    return false;
  }

  StreamRetention& owner_;
  const store::SubjectFilter filter_;
  uint64_t next_;
  const uint64_t last_;
};

StreamRetention::StreamRetention(Stream& stream)
    : stream_(stream),
      config_(stream.config()),
      log_(stream.log()),
      consumers_(stream.consumers()) {}

// While a job works off lowered limits, a new message only has to keep the stream from growing.
void StreamRetention::OnStored(std::string_view subject) {
  constexpr uint64_t kBesideJob = 16;
  const uint64_t removals = limits_jobs_ > 0 ? kBesideJob : UINT64_MAX;
  for (uint64_t i = 0; i < removals && RemoveExcessOf(subject); ++i) continue;
  for (uint64_t i = 0; i < removals && !retry_timer_.armed() && RemoveExcess(); ++i) continue;
}

void StreamRetention::EnforceAllLimits(bool per_subject) {
  ++limits_jobs_;
  stream_.jobs().Start(std::make_unique<LimitsJob>(*this, per_subject));
}

bool StreamRetention::RemoveExcessOf(std::string_view subject) {
  if (config_.max_messages_per_subject <= 0) return false;
  const store::Subject* const known = log_.subjects().Find(subject);
  return known != nullptr &&
         known->messages() > static_cast<uint64_t>(config_.max_messages_per_subject) &&
         Remove(known->first());
}

bool StreamRetention::RemoveExcess() {
  // Such a stream refuses messages instead, even if an update has lowered its limits.
  if (config_.discard == Discard::kNew) return false;
  const store::LogState& state = log_.state();
  const bool is_over =
      (config_.max_messages > 0 && state.messages > static_cast<uint64_t>(config_.max_messages)) ||
      (config_.max_bytes > 0 && state.bytes > static_cast<uint64_t>(config_.max_bytes));
  return is_over && Remove(state.first_sequence);
}

bool StreamRetention::Remove(uint64_t sequence) {
  const bool is_removed = stream_.Remove(sequence, false);
  if (!is_removed) OnReadError();
  return is_removed;
}

void StreamRetention::RetryPurge(const std::string& filter, uint64_t below) {
  failed_purges_[filter] = below;
  OnReadError();
}

void StreamRetention::OnReadError() {
  Context& context = stream_.context();
  if (!retry_timer_.armed()) context.ArmAt(retry_timer_, context.now() + kReadRetryNs);
}

void StreamRetention::OnAcknowledged(uint64_t sequence) {
  if (config_.retention == Retention::kLimits) return;
  const store::Subject* const subject = log_.SubjectOf(sequence);
  if (subject != nullptr && consumers_.IsNeeded(sequence, subject->text())) return;
  if ((subject == nullptr || !stream_.Remove(sequence, false)) && log_.Has(sequence)) OnReadError();
}

void StreamRetention::DropUnneeded(store::SubjectFilter filter, uint64_t from, uint64_t last) {
  last = std::min(last, log_.state().last_sequence);
  stream_.jobs().Start(std::make_unique<SweepJob>(*this, std::move(filter), from, last));
}

uint64_t StreamRetention::AllStayFrom() const {
  uint64_t of_unfiltered = UINT64_MAX;
  uint64_t of_foremost = 1;
  for (const auto& [name, consumer] : consumers_) {
    of_foremost = std::max(of_foremost, consumer->needs_all_from());
    if (consumer->filter().all())
      of_unfiltered = std::min(of_unfiltered, consumer->needs_all_from());
  }
  return config_.retention == Retention::kInterest ? of_unfiltered : of_foremost;
}

// What no consumer has reached stays, so the subjects tell which parts of a backlog to look at.
void StreamRetention::CatchUp() {
  constexpr uint64_t kMessagesForSubject = 64;
  constexpr uint64_t kRangesMax = 64;
  for (const auto& [filter, below] : std::exchange(failed_purges_, {}))
    PurgeNow(stream_, {.filter = filter, .below = below});
  EnforceAllLimits(true);
  if (config_.retention == Retention::kLimits) return;
  if (log_.subjects().size() >
      std::min<uint64_t>(log_.state().messages / kMessagesForSubject, kSliceSteps))
    return DropUnneeded({}, 1, AllStayFrom() - 1);
  std::vector<std::pair<uint64_t, uint64_t>> ranges;
  log_.subjects().ForEachMatching({}, [&](const store::Subject& subject) {
    const uint64_t end = consumers_.AllNeededFrom(subject.text());
    if (subject.first() < end && (end != UINT64_MAX || config_.retention == Retention::kInterest))
      ranges.emplace_back(subject.first(), std::min(subject.last(), end - 1));
    return true;
  });
  std::ranges::sort(ranges);
  for (size_t at = 0, jobs = 1; at < ranges.size(); ++jobs) {
    auto [first, last] = ranges[at];
    for (; at < ranges.size() &&
           (ranges[at].first <= last + kMessagesForSubject || jobs == kRangesMax);
         ++at)
      last = std::max(last, ranges[at].second);
    DropUnneeded({}, first, last);
  }
}

}  // namespace martlet::jetstream
