#include "session/mqtt/consumer_feed.h"

#include <algorithm>
#include <utility>

#include "mqtt/packet_ids.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_sender.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/session_feeds.h"
#include "subject/ack_mark.h"

namespace martlet::session {
namespace {

constexpr uint64_t kPullMs = 5000;

}  // namespace

ConsumerFeed::ConsumerFeed(SessionFeeds& feeds, std::string key, mqtt::StoredConsumer& consumer,
                           uint64_t& sent, bool is_new)
    : feeds_(feeds),
      key_(std::move(key)),
      name_(consumer.name),
      stored_(&consumer),
      sent_(&sent),
      id_range_(mqtt::RangeOf(name_)),
      is_new_(is_new),
      may_repeat_(sent != 0) {}

ConsumerFeed::ConsumerFeed(SessionFeeds& feeds, std::string key, std::string name)
    : feeds_(feeds),
      key_(std::move(key)),
      name_(std::move(name)),
      id_range_(mqtt::RangeOf(name_)) {}

std::string_view ConsumerFeed::group() const { return mqtt::SplitFilter(key_).group; }

bool ConsumerFeed::Start() {
  if (exists_ || call_ != nullptr) return false;
  // After a crash the consumer may have forgotten deliveries, and QoS 0 must not come twice.
  if (!is_shared() && *sent_ == mqtt::kUnknownSequence) {
    stored_->history.SkipQos0(qos());
    if (stored_->history.is_open()) feeds_.AskLastSequence(*this);
  }
  is_new_ ? Create() : LookUp();
  return true;
}

void ConsumerFeed::Stop() {
  exists_ = false;
  call_.reset();
  silence_timer_.Disarm();
}

FilterChange& ConsumerFeed::change() {
  if (change_ == nullptr) change_ = std::make_unique<FilterChange>(feeds_, *this, stored_->history);
  return *change_;
}

void ConsumerFeed::SetOptions(const mqtt::FilterOptions& options) {
  const uint8_t before = std::exchange(options_, options).qos;
  const bool is_change = std::exchange(has_options_, true) && before != qos();
  if (is_shared() || is_new_) return;
  mqtt::QosHistory& history = stored_->history;
  if (is_change) {
    MqttSender& sender = feeds_.sender();
    // A reset repeats all from the first unacknowledged message on, whatever its QoS.
    for (const uint64_t sequence : sender.Unreceived(*this)) unconfirmed_.try_emplace(sequence);
    history.Add(before);
    if (qos() == mqtt::kUnsubscribed) {
      history.EndAt(*sent_);
      sender.DropAfter(*this, *sent_);
    }
  }
  if (history.is_open()) feeds_.AskLastSequence(*this);
  if (is_change || !history.empty() || qos() == 0 || qos() == mqtt::kUnsubscribed) change().Watch();
}

void ConsumerFeed::OnLastSequence(uint64_t sequence) {
  const uint64_t sent = *sent_ == mqtt::kUnknownSequence ? 0 : *sent_;
  change().OnLastSequence(std::max({sequence, position_.last_sequence, sent}));
}

// After a crash the consumer may have forgotten deliveries, so its first window counts as sent.
void ConsumerFeed::EndRepeats() {
  if (*sent_ == mqtt::kUnknownSequence) {
    *sent_ = std::max(position_.last_sequence, position_.sent_before);
    if (qos() == mqtt::kUnsubscribed) stored_->history.EndAt(*sent_);
  }
  if (std::exchange(may_repeat_, false)) feeds_.OnRepeated();
}

void ConsumerFeed::LookUp(uint64_t delay_ms) {
  MqttAccount& account = feeds_.account();
  account.api().Send(
      call_,
      {.subject = account.ApiSubject("CONSUMER.INFO", mqtt::StreamOfConsumer(name_), name_),
       .delay_ms = delay_ms},
      [this](const mqtt::ApiReply& reply) {
        reply.error == mqtt::ApiError::kConsumerNotFound ? Create() : OnInfo(reply);
      });
}

// Its stream may be new as well, and count from the beginning.
void ConsumerFeed::Create() {
  MqttAccount& account = feeds_.account();
  const std::string_view stream = mqtt::StreamOfConsumer(name_);
  feeds_.sender().Forget(*this);
  position_ = {};
  unconfirmed_.clear();
  *sent_ = 0;
  if (!is_shared() && !stored_->history.empty()) {
    stored_->history = {};
    feeds_.MarkChanged(key_);
  }
  account.api().Send(call_,
                     {.subject = account.ApiSubject("CONSUMER.CREATE", stream, name_),
                      .body = mqtt::CreateConsumerBody(stream, feeds_.ConfigOf(*this))},
                     [this](const mqtt::ApiReply& reply) { OnInfo(reply); });
}

void ConsumerFeed::OnInfo(const mqtt::ApiReply& reply) {
  if (!reply.ok()) {
    if (reply.is_temporary) LookUp(mqtt_limits::kRetryMs);
    return feeds_.OnFailed(*this, reply);  // which may delete this
  }
  if (change_ != nullptr && change_->OnConsumerFound()) return LookUp();
  exists_ = true;
  is_new_ = false;
  if (is_shared()) {
    Listen();
    Pull();
  } else {
    const mqtt::ConsumerInfo info = mqtt::ReadConsumerInfo(reply.body);
    const bool resets = position_.Start(info);
    is_caught_up_ |= !resets && info.undelivered == 0;
    if (!is_suspended_) resets ? Reset() : Listen();
    if (!resets) AwaitDelivery(info);
    if (*sent_ <= (info.unacknowledged > 0 ? info.ack_floor_sequence : info.delivered_sequence))
      *sent_ = 0;
    if (*sent_ == 0 || !info.can_reset || info.unacknowledged + info.undelivered == 0) EndRepeats();
    feeds_.sender().OnSettled(*this);
  }
  feeds_.sender().Flush();
  feeds_.OnProgress(this);
}

void ConsumerFeed::Reset() {
  // Against a loop with a subscriber that takes the first deliveries away.
  constexpr uint64_t kIntervalMs = 50;
  if (call_ != nullptr) return;
  MqttAccount& account = feeds_.account();
  const uint64_t now = account.context().timers.now();
  const uint64_t delay_ms = reset_ms_ != 0 && now < reset_ms_ + kIntervalMs ? kIntervalMs : 0;
  reset_ms_ = now + delay_ms;
  position_.AwaitReset();
  account.api().Send(
      call_,
      {.subject = account.ApiSubject("CONSUMER.RESET", mqtt::StreamOfConsumer(name_), name_),
       .delay_ms = delay_ms,
       .repairs = false},
      [this](const mqtt::ApiReply& reply) {
        if (!reply.ok()) return LookUp(reply.is_temporary ? 0 : mqtt_limits::kRetryMs);
        if (!is_suspended_) Listen();
        const mqtt::ConsumerInfo info = mqtt::ReadConsumerInfo(reply.body);
        if (position_.next_delivery == 1) AwaitDelivery(info);
        if (info.undelivered + info.unacknowledged == 0) EndRepeats();
        if (is_caught_up_) return;
        is_caught_up_ = info.undelivered + info.unacknowledged == 0;
        feeds_.sender().OnSettled(*this);
        feeds_.OnProgress();
      });
}

void ConsumerFeed::Listen() {
  MqttAccount& account = feeds_.account();
  account.bus().Open(inbox_, account.id(),
                     is_shared() ? feeds_.PullSubject(*this) : stored_->deliver_subject,
                     [this](const BusMessage& message) { OnMessage(message); });
}

// Only a later delivery would show a gap, and there may be none until the ack wait has passed.
void ConsumerFeed::AwaitDelivery(const mqtt::ConsumerInfo& info) {
  constexpr uint64_t kFirstMs = 250;
  constexpr uint8_t kLongest = 7;  // 32 s
  if (is_suspended_ || !position_.can_reset || info.undelivered + info.unacknowledged == 0) return;
  feeds_.account().context().timers.Arm(silence_timer_, kFirstMs << silences_);
  if (silences_ < kLongest) ++silences_;
}

void ConsumerFeed::OnRoom() {
  if (is_shared()) return Pull();
  if (!std::exchange(is_suspended_, false)) return;
  position_.can_reset ? Reset() : Listen();
}

void ConsumerFeed::Pull() {
  constexpr size_t kBatchMax = 256;
  MqttAccount& account = feeds_.account();
  MqttSender& sender = feeds_.sender();
  if (pulled_ > 0 || !exists_ || call_ != nullptr) return;
  if (sender.room() == 0 || sender.is_backed_up()) return feeds_.AwaitRoom(*this);
  pulled_ = static_cast<uint32_t>(std::min(
      {sender.room(), kBatchMax, std::max<size_t>(sender.WaitingBytesMax() / largest_bytes_, 1)}));
  const bool is_taken = account.bus().Send(
      account.id(), account.ApiSubject("CONSUMER.MSG.NEXT", mqtt::kMessageStream, name_),
      feeds_.PullSubject(*this), {},
      R"({"batch":)" + std::to_string(pulled_) + R"(,"expires":)" +
          std::to_string(kPullMs * 1'000'000) + "}");
  account.context().timers.Arm(silence_timer_, is_taken ? kPullMs + 1000 : 100);
}

void ConsumerFeed::OnSilence() {
  pulled_ = 0;
  if (call_ == nullptr) LookUp();
}

void ConsumerFeed::OnMessage(const BusMessage& message) {
  const std::optional<mqtt::DeliveryInfo> at = mqtt::ReadDeliveryInfo(message.reply);
  if (!at) {
    const int status = mqtt::StatusOf(message.headers);
    if (!is_shared() || status == 0 || status == 100) return;
    // Anything but the end of a request may mean that the consumer is gone.
    pulled_ = 0;
    silence_timer_.Disarm();
    if (call_ == nullptr) status == 408 ? Pull() : LookUp(100);
    return;
  }
  if (at->consumer != name_) return;
  const bool is_marked = message.reply[at->prefix.size()] == '0';
  if (const std::string_view prefix = is_marked ? message.reply : at->prefix; ack_prefix_ != prefix)
    ack_prefix_ = prefix;
  if (!is_shared()) return OnPushed(*at, message);
  largest_bytes_ = std::max(largest_bytes_, static_cast<uint32_t>(message.body.size()));
  if (!Offer(*at, message, true)) GiveBack(at->sequence, at->delivery);
  if (pulled_ > 0 && --pulled_ == 0) {
    silence_timer_.Disarm();
    Pull();
  }
}

void ConsumerFeed::OnPushed(const mqtt::DeliveryInfo& at, const BusMessage& message) {
  using Verdict = mqtt::ConsumerPosition::Verdict;
  const Verdict verdict = position_.Judge(at);
  if (verdict == Verdict::kGap) return Reset();
  if (std::exchange(silences_, 0) > 0) silence_timer_.Disarm();
  // An overdue message that is not known here was lost on its way, or its ack was.
  const bool is_new = verdict != Verdict::kSeen && !unconfirmed_.contains(at.sequence);
  if (has_releases()) {
    position_.Take(at);
    feeds_.sender().OnRelease(*this, at, message.headers, is_new,
                              [this](std::string_view name) { return feeds_.Find(name); });
    if (at.pending == 0 && !std::exchange(is_caught_up_, true)) feeds_.OnProgress();
  } else if (Offer(at, message, is_new)) {
    position_.Take(at);
    is_caught_up_ |= at.pending == 0;
    if (may_repeat_ &&
        (at.sequence >= *sent_ || at.pending == 0 ||
         ++repeats_ >= mqtt_limits::MaxAckPending(*feeds_.account().context().options)))
      EndRepeats();
    feeds_.sender().OnSettled(*this);
  } else {
    is_suspended_ = true;
    inbox_.Close();
    feeds_.AwaitRoom(*this);
    EndRepeats();
  }
}

// Returns false if the sender has no room.
bool ConsumerFeed::Offer(const mqtt::DeliveryInfo& at, const BusMessage& message, bool is_new) {
  std::string_view subject = message.stored_subject;
  const bool has_subject = subject.starts_with(mqtt::kMessagePrefix);
  subject.remove_prefix(has_subject ? mqtt::kMessagePrefix.size() : 0);
  MqttSender::Offer offer = {.feed = this,
                             .sequence = at.sequence,
                             .delivery = at.delivery,
                             .options = options_,
                             .dup = is_shared() || *sent_ == mqtt::kUnknownSequence
                                        ? position_.IsDuplicate(at)
                                        : at.sequence <= *sent_,
                             .subject = subject,
                             .headers = message.headers,
                             .body = message.body};
  MqttSender& sender = feeds_.sender();
  if (sender.Repeat(offer, at.count > 1)) return true;
  if (!is_shared()) offer.options.qos = stored_->history.QosAt(at.sequence, qos());
  if (!is_new || !has_subject || offer.options.qos == mqtt::kUnsubscribed ||
      (offer.options.qos == 0 && offer.dup) ||
      (change_ != nullptr && change_->WasForwarded(at.sequence, subject, message.body)) ||
      (subject.starts_with('$') &&
       mqtt::HidesFromWildcard(mqtt::SplitFilter(key_).subject, subject))) {
    Ack(at.sequence, at.delivery);
    return true;
  }
  if (confirms_acks()) unconfirmed_.try_emplace(at.sequence);
  if (sender.Take(offer)) return true;
  unconfirmed_.erase(at.sequence);
  return false;
}

// JetStream reads only the two sequences.
std::string ConsumerFeed::AckSubject(uint64_t sequence, uint64_t delivery) const {
  const auto whole =
      ack_prefix_.ends_with('.') ? std::nullopt : mqtt::ReadDeliveryInfo(ack_prefix_);
  std::string ack;
  ack.reserve(ack_prefix_.size() + 48);
  ack.append(whole ? whole->prefix : std::string_view(ack_prefix_)).append("1");
  mqtt::AppendToken(sequence, ack);
  mqtt::AppendToken(delivery, ack);
  ack.append(".0.0");
  const auto parts = whole ? subject::AckSubject::Parse(ack) : std::nullopt;
  if (!parts) return ack;
  std::string marked;
  subject::AppendMarkedAck(*parts, subject::AckMarkOf(ack_prefix_), marked);
  return marked;
}

void ConsumerFeed::Signal(uint64_t sequence, uint64_t delivery, std::string_view body) const {
  MqttAccount& account = feeds_.account();
  if (!ack_prefix_.empty())
    account.bus().PublishOnce(account.id(), AckSubject(sequence, delivery), {}, {}, body);
}

void ConsumerFeed::Ack(uint64_t sequence, uint64_t delivery) {
  if (ack_prefix_.empty() || (!confirms_acks() && !unconfirmed_.contains(sequence)))
    return Signal(sequence, delivery, {});
  feeds_.account().api().Send(unconfirmed_[sequence],
                              {.subject = AckSubject(sequence, delivery), .repairs = false},
                              [this, sequence, delivery](const mqtt::ApiReply& reply) {
                                if (!reply.ok()) {
                                  if (call_ == nullptr) LookUp();
                                  return Ack(sequence, delivery);
                                }
                                unconfirmed_.erase(sequence);
                                feeds_.sender().OnSettled(*this);
                              });
}

void ConsumerFeed::Skip(uint64_t sequence, uint64_t delivery) {
  // Another member may be allowed to have it.
  is_shared() ? Signal(sequence, delivery, R"(-NAK {"delay":1000000000})")
              : Ack(sequence, delivery);
}

void ConsumerFeed::GiveBack(uint64_t sequence, uint64_t delivery) {
  if (is_shared()) Signal(sequence, delivery, "-NAK");
}

void ConsumerFeed::KeepAlive(uint64_t sequence, uint64_t delivery) {
  Signal(sequence, delivery, "+WPI");
}

uint64_t ConsumerFeed::settled_sequence() const {
  return std::min(position_.last_sequence,
                  unconfirmed_.empty() ? UINT64_MAX : unconfirmed_.begin()->first - 1);
}

// A message that was acknowledged before earlier ones may have left the stream, and then no
// delivery reaches its sequence.
bool ConsumerFeed::IsSettled(uint64_t sequence) const {
  return settled_sequence() >= sequence ||
         (is_caught_up_ && position_.can_reset && unconfirmed_.empty());
}

void ConsumerFeed::Export(handover::Writer& out) const {
  out.Text(ack_prefix_);
  for (const uint64_t number : {position_.next_delivery, position_.last_sequence,
                                position_.sent_before, uint64_t{pulled_}}) {
    out.Number(number);
  }
  // One that waits for an answer, or for a delivery that is due, begins again.
  const bool waits = call_ != nullptr || (!is_shared() && silence_timer_.armed());
  for (const bool flag :
       {position_.can_reset, exists_ && !waits, is_caught_up_, is_suspended_, inbox_.is_open()}) {
    out.Flag(flag);
  }
  {
    const handover::Writer::Group all(out);
    for (const auto& [sequence, call] : unconfirmed_) {
      out.Number(sequence);
      out.Flag(call != nullptr);
    }
  }
  out.Number(*sent_);
  out.Flag(may_repeat_);
}

void ConsumerFeed::Import(handover::Reader& in) {
  ack_prefix_ = in.Text();
  if (!ack_prefix_.empty() &&
      (!ack_prefix_.starts_with("$JS.ACK.") || !handover::IsWord(ack_prefix_)))
    return in.Fail("an MQTT consumer has an invalid ack subject");
  for (uint64_t* number :
       {&position_.next_delivery, &position_.last_sequence, &position_.sent_before})
    *number = in.Number();
  pulled_ = in.As<uint32_t>();
  for (bool* flag : {&position_.can_reset, &exists_, &is_caught_up_, &is_suspended_})
    *flag = in.Flag();
  if (in.Flag()) Listen();
  for (handover::Reader all = in.Group(); all.more();) {
    const uint64_t sequence = all.Number();
    unconfirmed_.try_emplace(sequence);
    if (all.Flag()) acks_to_repeat_.push_back(sequence);
  }
  if (in.more()) {
    *sent_ = in.Number(mqtt::kUnknownSequence);
  } else if (exists_) {
    *sent_ = std::max(position_.last_sequence, position_.sent_before);
  }
  may_repeat_ = in.Flag();
}

void ConsumerFeed::OnTakenOver() {
  for (const uint64_t sequence : std::exchange(acks_to_repeat_, {})) Ack(sequence, 1);
  if (is_suspended_) feeds_.AwaitRoom(*this);
  if (!is_shared()) return;
  pulled_ > 0 ? feeds_.account().context().timers.Arm(silence_timer_, kPullMs + 1000) : Pull();
}

}  // namespace martlet::session
