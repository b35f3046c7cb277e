#include "jetstream/stream_expiry.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>

#include "base/go_text.h"
#include "jetstream/headers.h"
#include "jetstream/stream.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

StreamExpiry::StreamExpiry(Stream& stream)
    : stream_(stream), context_(stream.context()), config_(stream.config()), log_(stream.log()) {}

void StreamExpiry::Arm() {
  int64_t due = std::numeric_limits<int64_t>::max();
  if (config_.max_age_ns > 0 && log_.state().messages > 0) {
    due = log_.FirstTime() + config_.max_age_ns;
  }
  if (!expiries_.empty()) due = std::min(due, expiries_.begin()->first);
  if (due == std::numeric_limits<int64_t>::max()) return timer_.Disarm();
  // Messages that never expire may stand in front.
  constexpr int64_t kSoonestNs = 50'000'000;
  context_.ArmAt(timer_, std::max(due, context_.now() + kSoonestNs));
}

void StreamExpiry::OnTimer() {
  const int64_t now = context_.now();
  const store::SubjectFilter all;
  store::StoredMessage message;
  for (uint64_t at = log_.Next(all, log_.state().first_sequence); config_.max_age_ns > 0 && at != 0;
       at = log_.Next(all, at + 1)) {
    if (!log_.Read(at, message)) {
      if (stream_.DropDamaged(at)) continue;
      break;
    }
    if (message.time_ns + config_.max_age_ns > now) break;
    if (ReadTtl(HeaderOf(message.headers, "Nats-TTL")) != kNeverExpires) Expire(at);
  }
  while (!expiries_.empty() && expiries_.begin()->first <= now) {
    const uint64_t sequence = expiries_.begin()->second;
    expiries_.erase(expiries_.begin());
    Expire(sequence);
  }
  Arm();
  context_.host.WantWork();
}

void StreamExpiry::Expire(uint64_t sequence) {
  store::StoredMessage message;
  if (!stream_.Read(sequence, message)) return;
  const std::string subject(message.subject);
  const bool leaves_marker = config_.marker_ttl_ns > 0 &&
                             log_.subjects().Find(subject)->messages == 1 &&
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
