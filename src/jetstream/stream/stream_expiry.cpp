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
  if (ttl_seconds > 0) WakeForTtls();
}

// A scan that is ahead of time keeps no input waiting.
int64_t StreamExpiry::ScanAt() const {
  const store::LogDeadlines& ttls = *log_.deadlines();
  return std::min(ttls.unlisted_from(), std::max(ttls.scan_at(), scans_not_before_ns_));
}

void StreamExpiry::WakeForTtls() {
  if (log_.deadlines() != nullptr)
    WakeBy(std::min(log_.deadlines()->first_listed().time_ns, ScanAt()));
}

void StreamExpiry::Arm() {
  WakeForTtls();
  if (config_.max_age_ns > 0 && log_.state().messages > 0) {
    WakeBy(After(log_.FirstTime(), config_.max_age_ns));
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
  if (is_wanted_ || is_behind_ || next_ns_ < turn_ns_ - 2 * kSoonestNs) CatchUp();
  // Without memory for their blocks, removals may never catch up, and a purge must get through.
  return !is_behind_ ||
         (config_.allow_message_ttl && context_.engine.memory_level() >= base::MemoryLevel::kShort);
}

void StreamExpiry::CatchUp() {
  stream_.RemoveInSlices([this] { RemoveSlice(); }, [this] { return is_behind_; });
}

// With a failed disk, a removal would turn the answer to a read into an error.
bool StreamExpiry::CanRemove() const {
  return !context_.engine.is_held && !config_.is_hidden() && !stream_.storage().failed();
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
  const bool has_expired = (config_.allow_message_ttl && EndOfTtl(message) <= turn_ns_) ||
                           (config_.max_age_ns > 0 && message.sequence >= ageless_below_ &&
                            After(message.time_ns, config_.max_age_ns) <= turn_ns_);
  is_wanted_ |= has_expired;
  return has_expired;
}

void StreamExpiry::RemoveSlice() {
  if (config_.is_hidden()) return;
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
  return stream_.ReadHead(end, message) && message.time_ns >= time_ns &&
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
    } else if (stream_.ReadHead(at, message)) {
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

// Removals come before scans, or a backlog would be listed whole.
int64_t StreamExpiry::ExpireByTtl(int64_t now_ns) {
  const store::LogDeadlines* const ttls = log_.deadlines();
  if (ttls == nullptr) return kNever;
  const Slice slice(context_);
  for (bool has_scanned = false;;) {
    if (const auto [due, sequence] = ttls->first_listed(); due <= now_ns) {
      if (!slice.has_room()) return due;
      const uint64_t loads = log_.pager().loads();
      Expire(sequence);
      if (log_.Has(sequence)) return now_ns + kReadRetryNs;
      if (log_.pager().loads() == loads) continue;
      // In the order of their times, each could load its block again.
      for (const uint64_t other : log_.DueBeside(sequence, now_ns)) {
        if (slice.has_room()) Expire(other);
      }
      context_.steps += kSliceSteps / 2;
    } else if (ScanAt() > now_ns || std::exchange(has_scanned, true)) {
      return std::min(due, ScanAt());
    } else {
      scans_not_before_ns_ =
          now_ns + (stream_.storage().ScanDeadlines(now_ns) ? kSoonestNs : kReadRetryNs);
    }
  }
}

void StreamExpiry::Expire(uint64_t sequence) {
  store::StoredMessage message;
  if (!stream_.ReadHead(sequence, message)) return;
  context_.steps += StepsFor(message.body.size());
  const std::string subject(message.subject);
  const bool leaves_marker = config_.marker_ttl_ns > 0 &&
                             log_.subjects().Find(subject)->messages() == 1 &&
                             HeaderOf(message.headers, "Nats-Marker-Reason").empty() &&
                             HeaderOf(message.headers, "KV-Operation") != "PURGE";
  if (stream_.Remove(sequence) && leaves_marker) writer_.StoreMarker(subject, sequence);
}

}  // namespace martlet::jetstream
