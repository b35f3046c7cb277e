#include "jetstream/stream/stream_scheduler.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/go_text.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

StreamScheduler::StreamScheduler(Stream& stream, StreamWriter& writer)
    : context_(stream.context()), config_(stream.config()), log_(stream.log()), writer_(writer) {}

// Only the last message of a subject can be a schedule.
void StreamScheduler::Recall() {
  if (!config_.allow_schedules) return;
  Slice slice(context_);
  store::StoredMessage message;
  // By the last message of their targets, so that each block is paged in about once.
  std::map<std::pair<uint64_t, std::string>, std::set<uint64_t>> fired;
  for (const uint64_t last : log_.LastOfEach({})) {
    slice.YieldIfUsed();
    ++context_.steps;
    if (!log_.HasHeaders(last) || !log_.ReadHead(last, message) ||
        HeaderOf(message.headers, "Nats-Schedule").empty())
      continue;
    ApiError error;
    const auto next = NextFiring(message.headers, message.time_ns, context_.now(), error);
    if (!next) continue;
    schedules_.Set(std::string(message.subject), {last, next->time_ns});
    if (!next->repeats) continue;
    const auto first = NextFiring(message.headers, message.time_ns, message.time_ns, error);
    if (!first || first->time_ns > log_.state().last_time_ns) continue;
    const std::string target(config_.transform ? ""
                                               : HeaderOf(message.headers, "Nats-Schedule-Target"));
    fired[{log_.Last(target), target}].insert(last);
  }
  for (auto& [target, schedules] : fired) RecallFirings(target.second, std::move(schedules), slice);
  Arm();
}

// It goes back in growing ranges, and reads each forwards, as the files are read ahead.
void StreamScheduler::RecallFirings(const std::string& target, std::set<uint64_t> schedules,
                                    Slice& slice) {
  const store::SubjectFilter filter({target});
  store::StoredMessage message;
  for (uint64_t end = log_.Last(target) + 1, length = 1;
       !schedules.empty() && end > *schedules.begin(); length *= 2) {
    const uint64_t begin = end - std::min(length, end - *schedules.begin());
    std::set<uint64_t> found;
    for (uint64_t at = begin; (at = log_.Next(filter, at)) != 0 && at < end; ++at) {
      slice.YieldIfUsed();
      ++context_.steps;
      if (!log_.HasHeaders(at) || !log_.ReadHead(at, message)) continue;
      const std::string scheduler(HeaderOf(message.headers, "Nats-Scheduler"));
      const Schedules::Entry* const entry = schedules_.Find(scheduler);
      if (entry == nullptr || entry->sequence > at || !schedules.contains(entry->sequence))
        continue;
      if (const auto next = ParseTime(HeaderOf(message.headers, "Nats-Schedule-Next"))) {
        found.insert(entry->sequence);
        schedules_.Set(scheduler, {entry->sequence, *next});
      }
    }
    for (const uint64_t one : found) schedules.erase(one);
    end = begin;
  }
}

// Any other message on its subject ends a schedule, also a scheduled one. What a schedule has
// produced says when it is due again, so that a start finds it.
void StreamScheduler::OnStored(std::string_view subject, std::string_view headers,
                               uint64_t sequence, int64_t time_ns) {
  if (!config_.allow_schedules) return;
  ApiError error;
  const std::string own(subject);
  const std::string scheduler(HeaderOf(headers, "Nats-Scheduler"));
  if (!HeaderOf(headers, "Nats-Schedule").empty()) {
    if (const auto firing = NextFiring(headers, time_ns, context_.now(), error)) {
      schedules_.Set(own, {sequence, firing->time_ns});
    }
  } else {
    schedules_.Remove(own);
  }
  if (const auto next = ParseTime(HeaderOf(headers, "Nats-Schedule-Next"))) {
    const uint64_t last = scheduler.empty() ? 0 : log_.Last(scheduler);
    if (last != 0) schedules_.Set(scheduler, {last, *next});
  }
  Arm();
}

// Arming waits for at least one tick, so doing it for every message could starve the timer.
void StreamScheduler::Arm() {
  const int64_t due_ns = std::max(schedules_.next_due_ns(), context_.now());
  if (due_ns == INT64_MAX || (timer_.armed() && armed_for_ns_ <= due_ns)) return;
  armed_for_ns_ = due_ns;
  context_.ArmAt(timer_, due_ns);
}

void StreamScheduler::OnTimer() {
  constexpr uint64_t kFiringSteps = 16;
  if (config_.is_hidden()) return;
  // A schedule may have expired, or the message that it copies.
  if (!context_.stream->expiry().RemoveDue() && context_.stream->expiry().CanRemove()) return Arm();
  const Slice slice(context_);
  while (schedules_.next_due_ns() <= context_.now() && slice.has_room()) {
    context_.steps += kFiringSteps;
    const std::string subject = schedules_.next_subject();
    const Schedules::Entry entry = *schedules_.Find(subject);
    const int64_t again = Fire(subject, entry);
    schedules_.Remove(subject);
    if (again != INT64_MAX) schedules_.Set(subject, {entry.sequence, again});
  }
  Arm();
}

int64_t StreamScheduler::Fire(const std::string& subject, const Schedules::Entry& entry) {
  store::StoredMessage message;
  const int64_t now = context_.now();
  if (!log_.Read(entry.sequence, message)) {
    return log_.Has(entry.sequence) && log_.read_refused() ? now + kSecondNs : INT64_MAX;
  }
  const std::string schedule(message.headers);
  ApiError error;
  const auto next = NextFiring(schedule, entry.due_ns, now, error);
  if (!next) return INT64_MAX;
  const std::string_view source = HeaderOf(schedule, "Nats-Schedule-Source");
  const uint64_t sampled = source.empty() ? 0 : log_.Last(source);
  if (sampled != 0 && !log_.Read(sampled, message)) return now + kSecondNs;
  context_.steps += StepsFor(message.body.size());
  const std::string body(message.body);
  std::string headers(message.headers);
  for (const std::string_view prefix : {"Nats-Schedule", "Nats-Expected-"}) {
    headers = WithoutHeaders(headers, prefix);
  }
  for (const std::string_view name : {"Nats-Msg-Id", "Nats-TTL", "Nats-Rollup"}) {
    headers = WithoutHeader(headers, name);
  }
  AddHeader(headers, "Nats-Scheduler", subject);
  AddHeader(headers, "Nats-Schedule-Next",
            next->repeats ? base::GoTime(next->time_ns) : std::string("purge"));
  const std::string_view ttl = HeaderOf(schedule, "Nats-Schedule-TTL");
  if (!ttl.empty()) AddHeader(headers, "Nats-TTL", ttl);
  const std::string_view rollup = HeaderOf(schedule, "Nats-Schedule-Rollup");
  if (!rollup.empty()) AddHeader(headers, "Nats-Rollup", rollup);
  const std::string target(writer_.StoredSubject(HeaderOf(schedule, "Nats-Schedule-Target")));
  if (HasWhitespace(target)) return INT64_MAX;  // stored by an earlier release
  uint64_t sequence = 0;
  bool duplicate = false;
  if (writer_.Store(headers, target, body, sequence, duplicate, &message)) return now + kSecondNs;
  return next->repeats ? next->time_ns : INT64_MAX;
}

}  // namespace martlet::jetstream
