#include "jetstream/stream/stream_expiry.h"

#include <algorithm>
#include <string>
#include <utility>

#include "jetstream/headers.h"
#include "jetstream/stream/expiry_rules.h"
#include "jetstream/stream/stream.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {
namespace {

// Messages that expire close together share a commit.
constexpr int64_t kSoonestNs = 50 * kMillisecondNs;

}  // namespace

StreamExpiry::StreamExpiry(Stream& stream, StreamWriter& writer)
    : stream_(stream),
      writer_(writer),
      context_(stream.context()),
      config_(stream.config()),
      log_(stream.log()) {}

void StreamExpiry::Add(uint64_t sequence, int64_t time_ns, int64_t ttl_seconds) {
  ageless_below_ = std::min(ageless_below_, sequence);  // a mirror may be cut back
  if (config_.max_age_ns > 0) WakeBy(After(time_ns, config_.max_age_ns));
  if (ttl_seconds <= 0 || ttl_seconds > kNever / kSecondNs) return;
  const int64_t due = After(time_ns, ttl_seconds * kSecondNs);
  OnRemoved(sequence);
  expiries_.emplace(due, sequence);
  times_.emplace(sequence, due);
  WakeBy(due);
}

void StreamExpiry::OnRemoved(uint64_t sequence) {
  const auto found = times_.find(sequence);
  if (found == times_.end()) return;
  expiries_.erase({found->second, sequence});
  times_.erase(found);
}

void StreamExpiry::Clear() {
  expiries_.clear();
  times_.clear();
}

void StreamExpiry::Arm() {
  if (config_.max_age_ns > 0 && log_.state().messages > 0) {
    WakeBy(After(log_.FirstTime(), config_.max_age_ns));
  }
}

void StreamExpiry::RecallTtls() {
  const store::SubjectFilter all;
  store::StoredMessage message;
  Slice slice(context_);
  for (uint64_t at = log_.Next(all, log_.state().first_sequence); at != 0;
       at = log_.Next(all, at + 1)) {
    slice.YieldIfUsed();
    ++context_.steps;
    if (!log_.HasHeaders(at) || !stream_.Read(at, message)) continue;
    Add(at, message.time_ns, ReadTtl(HeaderOf(message.headers, "Nats-TTL")).value_or(0));
  }
}

void StreamExpiry::WakeBy(int64_t due_ns) {
  next_ns_ = std::min(next_ns_, due_ns);
  if (due_ns == kNever || (timer_.armed() && due_ns_ <= due_ns)) return;
  due_ns = std::max(due_ns, context_.now() + kSoonestNs);
  if (timer_.armed() && due_ns_ <= due_ns) return;
  due_ns_ = due_ns;
  context_.ArmAt(timer_, due_ns);
}

bool StreamExpiry::BeginTurn() {
  turn_ns_ = context_.now();
  // Timers do not notice a clock that jumps ahead.
  if (is_wanted_ || is_behind_ || next_ns_ < turn_ns_ - 2 * kSoonestNs) RemoveSlice();
  return !is_behind_;
}

// With a failed disk, a removal would turn the answer to a read into an error.
bool StreamExpiry::CanRemove() const {
  return !context_.engine.is_held && !stream_.storage().failed();
}

bool StreamExpiry::RemoveDue() {
  if (!is_due()) return true;
  if (!CanRemove()) return false;
  RemoveSlice();
  return !is_behind_;
}

bool StreamExpiry::WantRemoval(int64_t by_ns) {
  if (next_ns_ > by_ns || !CanRemove()) return false;
  is_wanted_ = true;
  context_.WantWork();
  return true;
}

bool StreamExpiry::CheckExpired(const store::StoredMessage& message) {
  const auto own = times_.find(message.sequence);
  const bool has_expired = (own != times_.end() && own->second <= turn_ns_) ||
                           (config_.max_age_ns > 0 && message.sequence >= ageless_below_ &&
                            After(message.time_ns, config_.max_age_ns) <= turn_ns_);
  is_wanted_ |= has_expired;
  return has_expired;
}

void StreamExpiry::RemoveSlice() {
  is_wanted_ = false;
  next_ns_ = kNever;
  const int64_t now = context_.now();
  const int64_t by_age = ExpireByAge(now);
  const int64_t due = std::min(by_age, ExpireByTtl(now));
  next_ns_ = std::min(next_ns_, due);
  is_behind_ = due <= now;
  if (!is_behind_) {
    WakeBy(due);
  } else {
    context_.ArmAt(timer_, due_ns_ = now);
  }
}

// Clients wait for a backlog, so it should not take as long as reading it. Times in an imported
// stream may go backwards, which is why both ends are compared.
uint64_t StreamExpiry::ExpiredUpTo(uint64_t sequence, int64_t time_ns, int64_t now_ns) {
  const uint64_t end = log_.Next(store::SubjectFilter(),
                                 std::min(sequence + kSliceSteps, log_.state().last_sequence));
  store::StoredMessage message;
  return stream_.Read(end, message) && message.time_ns >= time_ns &&
                 After(message.time_ns, config_.max_age_ns) <= now_ns
             ? end
             : 0;
}

int64_t StreamExpiry::ExpireByAge(int64_t now_ns) {
  if (config_.max_age_ns <= 0) return kNever;
  const store::SubjectFilter all;
  const Slice slice(context_);
  store::StoredMessage message;
  const bool may_have_ttls = !ExpiryRules(config_).is_in_order();
  bool looks_ahead = is_behind_ && config_.marker_ttl_ns == 0;
  uint64_t expired_up_to = 0;
  for (uint64_t at = log_.Next(all, std::max(log_.state().first_sequence, ageless_below_)); at != 0;
       at = log_.Next(all, at + 1)) {
    ageless_below_ = at;
    if (!slice.has_room()) return now_ns;
    if (at <= expired_up_to && (!may_have_ttls || !log_.HasHeaders(at))) {
      stream_.Remove(at);
    } else if (stream_.Read(at, message)) {
      context_.steps += StepsFor(message.body.size());
      const int64_t due = After(message.time_ns, config_.max_age_ns);
      if (due > now_ns) return due;
      if (ReadTtl(HeaderOf(message.headers, "Nats-TTL")) == kNeverExpires) continue;
      Expire(at);
      if (std::exchange(looks_ahead, false))
        expired_up_to = ExpiredUpTo(at, message.time_ns, now_ns);
    }
    if (log_.Has(at)) return now_ns + kReadRetryNs;
  }
  return kNever;
}

int64_t StreamExpiry::ExpireByTtl(int64_t now_ns) {
  const Slice slice(context_);
  while (!expiries_.empty()) {
    const auto [due, sequence] = *expiries_.begin();
    if (due > now_ns || !slice.has_room()) return due;
    Expire(sequence);
    if (log_.Has(sequence)) return now_ns + kReadRetryNs;
    OnRemoved(sequence);
  }
  return kNever;
}

void StreamExpiry::Expire(uint64_t sequence) {
  store::StoredMessage message;
  if (!stream_.Read(sequence, message)) return;
  context_.steps += StepsFor(message.body.size());
  const std::string subject(message.subject);
  const bool leaves_marker = config_.marker_ttl_ns > 0 &&
                             log_.subjects().Find(subject)->messages() == 1 &&
                             HeaderOf(message.headers, "Nats-Marker-Reason").empty() &&
                             HeaderOf(message.headers, "KV-Operation") != "PURGE";
  if (stream_.Remove(sequence) && leaves_marker) writer_.StoreMarker(subject, sequence);
}

}  // namespace martlet::jetstream
