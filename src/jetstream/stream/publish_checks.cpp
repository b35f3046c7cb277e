#include "jetstream/stream/publish_checks.h"

#include <algorithm>
#include <optional>

#include "base/ascii.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/headers.h"
#include "jetstream/stream/counter.h"
#include "jetstream/stream/log_settings.h"
#include "jetstream/stream/schedule.h"
#include "subject/subject.h"

namespace martlet::jetstream {

ApiError PublishChecks::CheckHeaders(std::string_view headers, std::string_view subject,
                                     std::string_view body, int64_t now_ns) const {
  if (ApiError error = CheckIncrement(headers, body)) return error;
  const std::string_view stream = HeaderOf(headers, "Nats-Expected-Stream");
  if (!stream.empty() && stream != config_.name) return {10060, "expected stream does not match"};
  const std::optional<int64_t> ttl = ReadTtl(HeaderOf(headers, "Nats-TTL"));
  if (ttl && *ttl != 0 && !config_.allow_message_ttl) {
    return {10166, "per-message TTL is disabled"};
  }
  if (ApiError error = CheckExpected(headers, subject)) return error;
  if (!config_.allow_atomic && !HeaderOf(headers, "Nats-Batch-Id").empty()) {
    return {10174, "atomic publish is disabled"};
  }
  if (headers.find("\r\nNats-Schedule") != headers.npos) {
    if (ApiError error = CheckSchedule(headers, subject, now_ns)) return error;
    if (ApiError error = CheckScheduler(headers, subject)) return error;
  }
  if (!HeaderOf(headers, "Nats-Stream-Source").empty()) {
    return {10227, "message stream source header is not allowed"};
  }
  return {};
}

ApiError PublishChecks::CheckIncrement(std::string_view headers, std::string_view body) const {
  const std::string_view increment = HeaderOf(headers, "Nats-Incr");
  if (increment.empty()) return {};
  ApiError invalid = {10171, "message counter increment is invalid"};
  if (!ReadInteger(increment)) return invalid;
  if (!config_.allow_counter) return {10168, "message counters is disabled"};
  if (!body.empty()) return {10170, "message counter has payload"};
  // The total depends on all that was counted before, so nothing may depend on that again.
  for (const std::string_view name :
       {"Nats-Rollup", "Nats-Expected-Stream", "Nats-Expected-Last-Msg-Id",
        "Nats-Expected-Last-Sequence", "Nats-Expected-Last-Subject-Sequence",
        "Nats-Expected-Last-Subject-Sequence-Subject"}) {
    if (!HeaderOf(headers, name).empty()) return invalid;
  }
  return {};
}

ApiError PublishChecks::CheckExpected(std::string_view headers, std::string_view subject) const {
  const auto wrong = [](uint64_t last) {
    return ApiError{10071, "wrong last sequence: " + std::to_string(last)};
  };
  // Nothing can be expected of what the same batch changes.
  const auto too_late = [] { return ApiError{10164, "wrong last sequence"}; };
  // What is no number never matches.
  const auto differs = [](std::string_view text, uint64_t last) {
    const auto number = base::ParseGoInt(text);
    return !number || static_cast<uint64_t>(*number) != last;
  };
  const std::string_view of_subject = HeaderOf(headers, "Nats-Expected-Last-Subject-Sequence");
  const std::string_view other = HeaderOf(headers, "Nats-Expected-Last-Subject-Sequence-Subject");
  if (!of_subject.empty()) {
    const std::string_view checked = other.empty() ? subject : other;
    if (IsLaterInBatch(checked)) return too_late();
    const uint64_t last = log_.Last(checked);
    if (differs(of_subject, last)) return wrong(last);
  } else if (!other.empty()) {
    return {10193, "missing sequence for expected last sequence per subject"};
  }
  const std::string_view expected = HeaderOf(headers, "Nats-Expected-Last-Sequence");
  if (expected.empty()) return {};
  if (differs(expected, LastSequence())) return wrong(LastSequence());
  return IsLaterInBatch() ? too_late() : ApiError();
}

ApiError PublishChecks::CheckSchedule(std::string_view headers, std::string_view subject,
                                      int64_t now_ns) const {
  const bool has_schedule = !HeaderOf(headers, "Nats-Schedule").empty();
  if (has_schedule && !config_.allow_schedules) return {10188, "message schedules is disabled"};
  ApiError error;
  if (has_schedule && !NextFiring(headers, now_ns, now_ns, error)) return error;
  if (!has_schedule) return {};
  const std::string_view ttl = HeaderOf(headers, "Nats-Schedule-TTL");
  if (!ReadTtl(ttl)) return {10191, "message schedules invalid per-message TTL"};
  ApiError invalid_rollup = {10192, "message schedules invalid rollup"};
  const std::string_view rollup = HeaderOf(headers, "Nats-Schedule-Rollup");
  if (!rollup.empty() && rollup != "sub") return invalid_rollup;
  if (!ttl.empty() && !config_.allow_message_ttl) return {10166, "per-message TTL is disabled"};
  const std::string_view target = HeaderOf(headers, "Nats-Schedule-Target");
  if (!IsPublishSubject(target) || target == subject || !Takes(target)) {
    return {10190, "message schedules target is invalid"};
  }
  const std::string_view source = HeaderOf(headers, "Nats-Schedule-Source");
  if (!source.empty() &&
      (source == target || source == subject || !IsPublishSubject(source) || !Takes(source))) {
    return {10203, "message schedules source is invalid"};
  }
  const std::string_view own_rollup = HeaderOf(headers, "Nats-Rollup");
  return own_rollup.empty() || own_rollup == "sub" ? ApiError() : invalid_rollup;
}

// A client may end a schedule together with a message, but not fire it.
ApiError PublishChecks::CheckScheduler(std::string_view headers, std::string_view subject) const {
  const std::string_view scheduler = HeaderOf(headers, "Nats-Scheduler");
  const std::string_view next = HeaderOf(headers, "Nats-Schedule-Next");
  if (scheduler.empty() && next.empty()) return {};
  ApiError invalid = {10212, "message schedules invalid scheduler"};
  if (next != "purge" || scheduler == subject || !IsPublishSubject(scheduler)) {
    return invalid;
  }
  if (!config_.allow_schedules) return {10188, "message schedules is disabled"};
  store::StoredMessage last;
  const uint64_t at = log_.Last(scheduler);
  if (!log_.ReadHead(at, last)) {
    return at != 0 && log_.read_refused() ? StoreFailed("cannot read the schedule") : ApiError();
  }
  return HeaderOf(last.headers, "Nats-Schedule").empty() ? invalid : ApiError();
}

ApiError PublishChecks::CheckRollup(std::string_view value, std::string_view subject,
                                    Rollup& rollup) const {
  if (value.empty()) return {};
  if (!config_.allow_rollup || config_.deny_purge) return {10111, "rollup not permitted", 500};
  rollup = base::EqualNoCase(value, "sub")   ? Rollup::kSubject
           : base::EqualNoCase(value, "all") ? Rollup::kAll
                                             : Rollup::kNone;
  // It would remove a part of its own batch.
  if (rollup == Rollup::kAll && IsLaterInBatch()) return {10111, "batch rollup all invalid", 500};
  if (rollup == Rollup::kSubject && IsLaterInBatch(subject))
    return {10111, "batch rollup sub invalid", 500};
  if (rollup != Rollup::kNone) return {};
  std::string lower(value);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  return {10111, "rollup value invalid: " + base::GoQuote(lower), 500};
}

// Only with discard new; else the oldest messages make room afterwards.
ApiError PublishChecks::CheckRoom(std::string_view subject, std::string_view headers,
                                  std::string_view body, bool rollup) const {
  if (config_.discard != Discard::kNew) return {};
  const store::Subject* const known = log_.subjects().Find(subject);
  uint64_t of_subject = known == nullptr ? 0 : known->messages();
  uint64_t messages = log_.state().messages;
  uint64_t bytes = log_.state().bytes;
  if (trial_ != nullptr) {
    const auto staged = trial_->subjects.find(subject);
    if (staged != trial_->subjects.end()) of_subject += staged->second;
    messages += trial_->messages;
    bytes += trial_->bytes;
  }
  const bool replaces = config_.max_messages_per_subject > 0 &&
                        of_subject >= static_cast<uint64_t>(config_.max_messages_per_subject);
  if (replaces && config_.discard_new_per_subject && !rollup) {
    return StoreFailed("maximum messages per subject exceeded");
  }
  if (config_.max_messages > 0 && !replaces &&
      messages >= static_cast<uint64_t>(config_.max_messages)) {
    return StoreFailed("maximum messages exceeded");
  }
  const uint64_t size = log_.SizeOf(subject, headers, body);
  if (config_.max_bytes <= 0 || bytes + size <= static_cast<uint64_t>(config_.max_bytes)) {
    return {};
  }
  store::StoredMessage oldest;
  const bool makes_room =
      replaces && known != nullptr && log_.ReadHead(known->first(), oldest) &&
      log_.SizeOf(oldest.subject, oldest.headers, {}) + oldest.body_bytes() >= size;
  return makes_room ? ApiError() : StoreFailed("maximum bytes exceeded");
}

ApiError PublishChecks::CheckMemory(std::string_view subject, uint64_t bytes, bool has_id,
                                    Rollup rollup, bool is_critical) const {
  const auto exceeds = [](uint64_t amount, int64_t limit) {
    return limit > 0 && amount > static_cast<uint64_t>(limit);
  };
  const store::Subject* const known = log_.subjects().Find(subject);
  const bool replaces =
      rollup == Rollup::kAll || exceeds(log_.state().messages + 1, config_.max_messages) ||
      exceeds(log_.state().bytes + bytes, config_.max_bytes) ||
      (known != nullptr && (rollup == Rollup::kSubject ||
                            exceeds(known->messages() + 1, config_.max_messages_per_subject)));
  // Among more subjects, each message keeps a few bytes.
  constexpr size_t kFewSubjects = 1024;
  const bool is_paged_out = known != nullptr && PagesOldBlocks(config_) &&
                            !config_.allow_message_ttl && log_.subjects().size() <= kFewSubjects;
  const bool is_remembered = has_id && config_.duplicate_window_ns > 0;
  if (!is_remembered && (replaces || (is_paged_out && !is_critical))) return {};
  return {10023, "insufficient resources: the server is near its memory limit", 503};
}

bool PublishChecks::Takes(std::string_view subject) const {
  return std::any_of(config_.subjects.begin(), config_.subjects.end(),
                     [&](const std::string& own) { return subject::Matches(own, subject); });
}

uint64_t PublishChecks::LastSequence() const {
  return log_.state().last_sequence + (trial_ != nullptr ? trial_->messages : 0);
}

}  // namespace martlet::jetstream
