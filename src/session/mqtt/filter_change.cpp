#include "session/mqtt/filter_change.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "mqtt/headers.h"
#include "mqtt/topic.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_sender.h"
#include "session/mqtt/session_feeds.h"

namespace martlet::session {
namespace {

constexpr uint64_t kDrainCheckMs = 1000;

uint64_t HashOfCopy(std::string_view subject, std::string_view body) {
  return base::TableHash(body, base::TableHash(subject, 0));
}

}  // namespace

void FilterChange::Watch() {
  call_.reset();
  is_drained_ = false;
  is_quiet_ = true;
  Listen(forwarding_ != Forwarding::kNo || feed_.qos() == 0);
  feeds_.account().context().timers.Arm(timer_, kDrainCheckMs);
}

void FilterChange::StartForwarding() {
  forwarding_ = Forwarding::kUntilCreated;
  Listen(true);
}

void FilterChange::Listen(bool listens) {
  MqttAccount& account = feeds_.account();
  const mqtt::FilterParts parts = mqtt::SplitFilter(feed_.key());
  const std::array filters = {parts.subject, parts.parent};
  for (size_t i = 0; i < filters.size(); ++i) {
    if (!listens || filters[i].empty()) {
      live_copies_[i].Close();
      continue;
    }
    account.bus().Open(live_copies_[i], account.id(), filters[i],
                       [this](const BusMessage& message) { OnLiveCopy(message); });
  }
}

void FilterChange::OnLiveCopy(const BusMessage& message) {
  constexpr size_t kHashesMax = 65536;
  // The client's own subscription delivers these, or must not.
  const mqtt::Marks marks = mqtt::ReadMarks(message.headers);
  if (marks.qos == 0 || marks.is_from_stream || !message.stored_subject.empty() ||
      message.reply.starts_with("$JS.ACK.") ||
      mqtt::HidesFromWildcard(feed_.key(), message.subject)) {
    return;
  }
  is_quiet_ = is_drained_ = false;
  if (forwarding_ == Forwarding::kNo || forwarded_.size() >= kHashesMax) {
    // Its stored copy must not be taken for that of an equal message from before the consumer.
    if (!forwarded_.empty()) forwarded_.erase(HashOfCopy(message.subject, message.body));
    return;
  }
  ++forwarded_[HashOfCopy(message.subject, message.body)];
  feeds_.sender().SendLiveCopy({.feed = &feed_,
                                .options = feed_.options(),
                                .subject = message.subject,
                                .headers = message.headers,
                                .body = message.body});
}

// The first answer can overtake live copies of messages that are older than the consumer.
bool FilterChange::OnConsumerFound() {
  // For the stored copies that are still on their way to the stream.
  constexpr uint64_t kStoreMs = 250;
  if (forwarding_ == Forwarding::kNo) return false;
  if (std::exchange(forwarding_, Forwarding::kUntilConfirmed) == Forwarding::kUntilCreated)
    return true;
  forwarding_ = Forwarding::kNo;
  forwarded_.empty() ? Listen(false) : feeds_.AskLastSequence(feed_, kStoreMs);
  return false;
}

void FilterChange::OnLastSequence(uint64_t sequence) {
  if (history_.is_open()) history_.EndAt(sequence);
  forwarded_until_ = std::min(forwarded_until_, sequence);
  Watch();
}

bool FilterChange::WasForwarded(uint64_t sequence, std::string_view subject,
                                std::string_view body) {
  if (forwarded_.empty()) return false;
  if (sequence > forwarded_until_) forwarded_.clear();
  const auto found = forwarded_.find(HashOfCopy(subject, body));
  if (found == forwarded_.end()) return false;
  if (--found->second == 0) forwarded_.erase(found);
  return true;
}

void FilterChange::OnTimer() {
  history_.DropUpTo(feed_.settled_sequence());
  if (history_.empty() && feed_.qos() != 0 && feed_.qos() != mqtt::kUnsubscribed) return;
  MqttAccount& account = feeds_.account();
  account.context().timers.Arm(timer_, kDrainCheckMs);
  if (history_.empty() && feed_.qos() == mqtt::kUnsubscribed) {
    is_drained_ = true;
    return feeds_.OnDrained(feed_);  // which may delete this
  }
  if (call_ != nullptr || !std::exchange(is_quiet_, true) || history_.is_open() || !feed_.is_idle())
    return;
  account.api().Send(
      call_,
      {.subject = account.ApiSubject("CONSUMER.INFO", mqtt::kMessageStream, feed_.name()),
       .repairs = false},
      [this](const mqtt::ApiReply& reply) { OnInfo(reply); });
}

void FilterChange::OnInfo(const mqtt::ApiReply& reply) {
  const mqtt::ConsumerInfo info = mqtt::ReadConsumerInfo(reply.body);
  if (!reply.ok() || info.unacknowledged + info.undelivered > 0) return;
  history_ = {};
  is_drained_ = feed_.qos() == 0 && is_quiet_;
  if (is_drained_) feeds_.OnDrained(feed_);  // which may delete this
}

}  // namespace martlet::session
