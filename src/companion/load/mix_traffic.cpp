#include "companion/load/mix_traffic.h"

#include <array>
#include <charconv>

#include <absl/strings/str_format.h>

#include "base/clock.h"
#include "companion/load/mix_users.h"

namespace martlet::load {
namespace {

// Beyond it an open loop waits, and its messages are late. They are about 25 MB, which is less than
// a server buffers for a connection or route.
constexpr uint64_t kMixInFlightMax = 50'000;

/// Returns 0, which no subscription has, if `text` is not a number.
uint64_t SidOf(std::string_view text) {
  uint64_t sid = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), sid);
  return error == std::errc() && end == text.data() + text.size() ? sid : 0;
}

}  // namespace

/// Publishes events and requests, and receives the replies.
class MixTraffic::Producer final : public Role {
 public:
  Producer(MixTraffic& mix, const client::Peer& peer, uint32_t index)
      : Role(mix.context_, peer), mix_(mix), index_(index) {
    base::Random random(mix.plan_.seed << 16 ^ index);
    inbox_ = absl::StrFormat("_INBOX.%016x%06x.", random.Next(), index);
    number_at_ = inbox_.size();
    inbox_.resize(number_at_ + kNumberDigits);
  }

  void Send(const MixMessage& message, const MixShape& shape) {
    std::string_view reply;
    if (shape.request) reply = InboxOf(message, shape);
    if (shape.own_subscription) {
      connection_.Subscribe(reply, {}, InboxSid(message, shape));
      connection_.Unsubscribe(InboxSid(message, shape), 1);
    }
    const MixLayout::Name name = mix_.layout_.NameOf(message.subject, shape.request);
    constexpr size_t kLineBytesMax = 256;
    constexpr size_t kDigitsMax = 10;
    client::OutBuffer& out = connection_.out();
    char* at = out.Reserve(kLineBytesMax + shape.headers.size() + shape.payload_bytes);
    at = shape.headers.empty() ? Copy(at, "PUB ") : Copy(at, "HPUB ");
    at = Copy(Copy(Copy(at, name.front), name.back), " ");
    if (shape.request) at = Copy(Copy(at, reply), " ");
    if (!shape.headers.empty()) {
      at = Copy(std::to_chars(at, at + kDigitsMax, shape.headers.size()).ptr, " ");
    }
    at = std::to_chars(at, at + kDigitsMax, shape.headers.size() + shape.payload_bytes).ptr;
    at = Copy(Copy(at, "\r\n"), shape.headers);
    at = context_.run.contents.WriteShorter(message.ToHead(), shape.payload_bytes, at);
    out.Commit(Copy(at, "\r\n"));
    connection_.Written();
  }

  void OnInput(client::Connection& connection) override {
    const uint64_t now = plan().rate > 0 ? base::MonotonicNanoseconds() : 0;
    proto::Message reply;
    while (connection.Next(reply)) Take(reply, now);
  }

 protected:
  void Prepare() override {
    connection_.Subscribe(inbox_.substr(0, number_at_) + "*", {}, kSharedSid);
  }

 private:
  static constexpr size_t kNumberDigits = 10;
  static constexpr uint64_t kSharedSid = 1;

  static uint64_t InboxSid(const MixMessage& message, const MixShape& shape) {
    return shape.own_subscription ? kSharedSid + 1 + message.number : kSharedSid;
  }

  /// Valid until the next call. Without the dot, the shared wildcard does not match it.
  std::string_view InboxOf(const MixMessage& message, const MixShape& shape) {
    inbox_[number_at_ - 1] = shape.own_subscription ? '-' : '.';
    for (size_t i = 0; i < kNumberDigits; ++i) {
      inbox_[inbox_.size() - 1 - i] = "0123456789abcdef"[message.number >> (4 * i) & 15];
    }
    return inbox_;
  }

  void Take(const proto::Message& reply, uint64_t now) {
    MixMessage message;
    MixShape shape;
    if (!mix_.Identify(reply.payload, message, shape) || !shape.request ||
        mix_.layout_.ProducerOf(message.subject, true) != index_ ||
        reply.headers != shape.headers || reply.subject != InboxOf(message, shape) ||
        SidOf(reply.sid) != InboxSid(message, shape)) [[unlikely]] {
      const bool unanswered = reply.headers.starts_with("NATS/1.0 503");
      return context_.faults.AddCorrupted(
          "requester " + std::to_string(index_),
          (unanswered ? "no responders for " : "a reply that was not sent, on ") +
              std::string(reply.subject));
    }
    if (!mix_.ledger_.TakeReply(message)) return;
    mix_.CountDelivery(shape);
    if (now != 0) context_.recorder.RecordRoundTrip(mix_.DueOf(message), now);
  }

  MixTraffic& mix_;
  uint32_t index_;
  std::string inbox_;  // "_INBOX.<this connection>.<number of the latest message>"
  size_t number_at_ = 0;
};

/// Has lasting subscriptions and one short-lived one, and replies to requests with their payload.
class MixTraffic::Consumer final : public Role {
 public:
  Consumer(MixTraffic& mix, const client::Peer& peer, uint32_t index)
      : Role(mix.context_, peer),
        mix_(mix),
        index_(index),
        lasting_(mix.layout_.subscriptions(index)),
        last_sid_(lasting_.size()) {}

  void Watch(const MixSubscription& subscription) {
    if (last_sid_ > lasting_.size()) connection_.Unsubscribe(last_sid_);
    connection_.Subscribe(mix_.layout_.FilterOf(subscription), {}, ++last_sid_);
    watches_[last_sid_ % watches_.size()] = {.subscription = subscription};
  }

  void OnInput(client::Connection& connection) override {
    const uint64_t now = plan().rate > 0 ? base::MonotonicNanoseconds() : 0;
    proto::Message delivery;
    while (connection.Next(delivery)) Take(delivery, now);
  }

 protected:
  void Prepare() override {
    uint64_t sid = 0;
    for (const MixSubscription& subscription : lasting_) {
      connection_.Subscribe(mix_.layout_.FilterOf(subscription),
                            MixLayout::QueueOf(subscription, index_), ++sid);
    }
  }

 private:
  void Take(const proto::Message& delivery, uint64_t now) {
    MixMessage message;
    MixShape shape;
    if (!mix_.Identify(delivery.payload, message, shape)) [[unlikely]] {
      return AddCorrupted("a payload that was not sent", delivery);
    }
    const uint64_t sid = SidOf(delivery.sid);
    if (sid == 0 || sid > last_sid_ || delivery.headers != shape.headers ||
        delivery.reply.empty() == shape.request ||
        !mix_.layout_.NameOf(message.subject, shape.request).Is(delivery.subject)) [[unlikely]] {
      return AddCorrupted("a subject, sid, reply subject or headers that were not sent", delivery);
    }
    if (!Book(sid, message, shape.request)) return;
    if (shape.request) connection_.Publish(delivery.reply, {}, delivery.headers, delivery.payload);
    mix_.CountDelivery(shape);
    if (now != 0) context_.recorder.Record(mix_.DueOf(message), 0, now);
  }

  bool Book(uint64_t sid, const MixMessage& message, bool request) {
    MixLedger& ledger = mix_.ledger_;
    if (sid <= lasting_.size()) return ledger.Take(index_, lasting_[sid - 1], message, request);
    // Of a subscription that ended long ago, only the contents can be checked.
    if (last_sid_ - sid >= watches_.size()) return !request;
    return ledger.TakeWatched(index_, watches_[sid % watches_.size()], message, request);
  }

  void AddCorrupted(const std::string& what, const proto::Message& delivery) {
    context_.faults.AddCorrupted("subscriber " + std::to_string(index_),
                                 what + ", on " + std::string(delivery.subject));
  }

  MixTraffic& mix_;
  uint32_t index_;
  const std::vector<MixSubscription>& lasting_;
  uint64_t last_sid_;
  // The present one and those before it, whose messages may still be on their way.
  std::array<MixWatch, 32> watches_;
};

MixTraffic::MixTraffic(WorkerContext& context, int thread, std::vector<Role*>& consumers,
                       std::vector<Role*>& producers)
    : context_(context),
      plan_(MixOfThread(context.run.plan, thread)),
      state_(*context.run.publishers[static_cast<size_t>(thread)]),
      layout_(plan_),
      script_(plan_, layout_, context.run.zipf),
      ledger_(layout_, context.faults),
      left_(context.run.plan.messages > 0 ? plan_.messages : UINT64_MAX) {
  for (uint32_t i = 0; i < layout_.consumers(); ++i) {
    users_.push_back(AsMixUser(context.run.peer, MixSide::kConsumer, i % kMixServices, thread));
    consumers_.push_back(std::make_unique<Consumer>(*this, users_.back(), i));
    consumers.push_back(consumers_.back().get());
  }
  for (uint32_t i = 0; i < layout_.producers(); ++i) {
    users_.push_back(
        AsMixUser(context.run.publish_peer, MixSide::kProducer, i % kMixServices, thread));
    producers_.push_back(std::make_unique<Producer>(*this, users_.back(), i));
    producers.push_back(producers_.back().get());
  }
}

MixTraffic::~MixTraffic() = default;

int64_t MixTraffic::Produce(uint64_t now) {
  const RunTimes& times = context_.run.times;
  if (now < times.start) return static_cast<int64_t>(times.start - now);
  if (now >= (plan_.rate > 0 ? times.give_up : times.end)) left_ = 0;
  const int64_t wait = plan_.rate > 0 ? ProduceDue(now) : ProduceFast();
  state_.sent.Set(ledger_.sent());
  state_.confirmed.Set(ledger_.sent() - ledger_.in_flight());
  // Release: MessageRun::AllFinished() must see the final counts.
  if (left_ == 0) state_.finished.store(true, std::memory_order_release);
  return wait;
}

int64_t MixTraffic::ProduceDue(uint64_t now) {
  const RunTimes& times = context_.run.times;
  for (int count = 0; left_ > 0; ++count) {
    const uint64_t due = times.start + static_cast<uint64_t>(script_.next_due());
    if (due >= times.end) {
      left_ = 0;
      break;
    }
    if (due > now) return static_cast<int64_t>(due - now);
    if (count == plan_.depth) return 0;
    if (ledger_.in_flight() >= kMixInFlightMax) {
      context_.recorder.RecordHeldBack();
      break;
    }
    SendNext();
    context_.recorder.RecordDelay(due, now);
  }
  return Role::kWhenSomethingHappens;
}

int64_t MixTraffic::ProduceFast() {
  // Bounded, because messages without a receiver do not fill the window.
  for (int count = 0; count < plan_.depth; ++count) {
    if (left_ == 0 || ledger_.in_flight() >= static_cast<uint64_t>(plan_.depth)) {
      return Role::kWhenSomethingHappens;
    }
    SendNext();
  }
  return 0;
}

void MixTraffic::SendNext() {
  const auto [message, shape, churn] = script_.Next();
  ledger_.Sent(message.subject, shape.request);
  producers_[layout_.ProducerOf(message.subject, shape.request)]->Send(message, shape);
  --left_;
  if (!churn) return;
  consumers_[churn->consumer]->Watch(churn->subscription);
  ++churned_;
}

bool MixTraffic::Identify(std::string_view payload, MixMessage& message, MixShape& shape) const {
  Head head;
  if (!context_.run.contents.ReadShorter(payload, head)) return false;
  message = MixMessage::From(head);
  shape = MixShapeOf(plan_, message.number);
  return message.number < ledger_.sent() && message.subject < layout_.subjects() &&
         payload.size() == shape.payload_bytes;
}

uint64_t MixTraffic::DueOf(const MixMessage& message) const {
  return context_.run.times.start + static_cast<uint64_t>(message.due_ns);
}

}  // namespace martlet::load
