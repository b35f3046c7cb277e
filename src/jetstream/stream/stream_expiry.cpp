#include "jetstream/stream/stream_expiry.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "base/go_text.h"
#include "jetstream/headers.h"
#include "jetstream/stream/stream.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

StreamExpiry::StreamExpiry(Stream& stream)
    : stream_(stream), context_(stream.context()), config_(stream.config()), log_(stream.log()) {}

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

void StreamExpiry::WakeBy(int64_t due_ns) {
  if (due_ns == kNever || (timer_.armed() && due_ns_ <= due_ns)) return;
  // Messages that expire close together share a commit.
  constexpr int64_t kSoonestNs = 50 * kMillisecondNs;
  due_ns = std::max(due_ns, context_.now() + kSoonestNs);
  if (timer_.armed() && due_ns_ <= due_ns) return;
  due_ns_ = due_ns;
  context_.ArmAt(timer_, due_ns);
}

void StreamExpiry::OnTimer() {
  const int64_t now = context_.now();
  const int64_t by_age = ExpireByAge(now);
  const int64_t due = std::min(by_age, ExpireByTtl(now));
  if (due > now) {
    WakeBy(due);
  } else {
    context_.ArmAt(timer_, due_ns_ = now);
  }
}

int64_t StreamExpiry::ExpireByAge(int64_t now_ns) {
  if (config_.max_age_ns <= 0) return kNever;
  const store::SubjectFilter all;
  const Slice slice(context_);
  store::StoredMessage message;
  for (uint64_t at = log_.Next(all, std::max(log_.state().first_sequence, ageless_below_)); at != 0;
       at = log_.Next(all, at + 1)) {
    ageless_below_ = at;
    if (!slice.has_room()) return now_ns;
    if (stream_.Read(at, message)) {
      context_.steps += StepsFor(message.body.size());
      const int64_t due = After(message.time_ns, config_.max_age_ns);
      if (due > now_ns) return due;
      if (ReadTtl(HeaderOf(message.headers, "Nats-TTL")) == kNeverExpires) continue;
      Expire(at);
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
  stream_.Remove(sequence);
  if (!leaves_marker) return;
  std::string headers;
  const int64_t seconds = config_.marker_ttl_ns / kSecondNs;
  AddHeader(headers, "Nats-Marker-Reason", "MaxAge");
  AddHeader(headers, "Nats-TTL", base::GoDuration(std::chrono::seconds(seconds)));
  AddHeader(headers, "Nats-Rollup", "sub");
  stream_.Append(subject, headers, {}, std::max(context_.now(), log_.state().last_time_ns),
                 seconds);
}

}  // namespace martlet::jetstream
