#include "delivery/local_fanout.h"

#include <string>

#include "accounts/link.h"
#include "delivery/message_writer.h"
#include "delivery/mqtt_output.h"
#include "delivery/producer_stall.h"
#include "delivery/recipient.h"
#include "delivery/service_recipient.h"
#include "delivery/stored_reads.h"
#include "subject/subject.h"

namespace martlet::delivery {

using subject::Filter;
using subject::MatchResult;

namespace {

// Not inlined, or Takes() would save registers for it with every message.
[[gnu::noinline]] bool IsPermitted(const Subscription& subscription, const Message& message) {
  return MayReceive(*subscription.client().permissions(), message, subscription.filter->queue());
}

[[gnu::noinline]] bool ShowsDeniedTo(const Subscription& subscription, const Message& run) {
  const auth::Permissions* const limits = subscription.client().read_limits();
  return limits != nullptr && ShowsDenied(run, *limits, subscription.filter->queue());
}

inline bool TakesOwn(const Subscription& subscription, const Message& message,
                     const Source& source) {
  const Recipient& client = subscription.client();
  if (client.closing() || subscription.used_up()) return false;
  if (&client == source.client && !client.wishes().echo) return false;
  return !NeedsCheck(subscription.checks(), message) || IsPermitted(subscription, message);
}

[[gnu::noinline]] bool TakesImported(const Subscription::Shadow& shadow, const Message& message,
                                     const Source& source) {
  if (message.is_private) return false;
  if (shadow.owner->checks() == ReceiveChecks::kNone)
    return TakesOwn(*shadow.owner, message, source);
  std::string buffer;
  return TakesOwn(*shadow.owner, AsImported(shadow, message, buffer), source);
}

}  // namespace

Message AsImported(const Subscription::Shadow& shadow, const Message& message,
                   std::string& buffer) {
  Message imported = message;
  imported.account = shadow.owner->filter->account();
  imported.subject = shadow.link->ToLocal(message.subject, buffer);
  return imported;
}

/// Written when the first and the last subscription of a list want the same bytes, which is a good
/// guess for those between; each is asked all the same.
class LocalFanout::Shared {
 public:
  /// Writes what `messages` begin with, as much as has room in a block.
  Shared(std::span<subject::Subscriber* const> local, const Message& messages, ChunkPool& pool)
      : count_(messages.count),
        audience_(local.size() >= kManySubscriptions ? Audience::kMany : Audience::kFew) {
    if (local.size() < 2) return;
    const Subscription& first = AsSubscription(local.front());
    if (first.client().format() == Recipient::Format::kMqtt) return;
    sid_ = first.sid();
    headers_ = first.client().wishes().headers;
    if (!Fits(AsSubscription(local.back()))) return;
    bytes_ = WriteShared(messages, sid_, headers_, pool, count_);
    bytes_.block->Keep();
  }
  ~Shared() {
    if (bytes_.block != nullptr) bytes_.block->Release();
  }
  Shared(const Shared&) = delete;
  Shared& operator=(const Shared&) = delete;

  /// Messages to go on with: those that were written, or all when none is.
  uint32_t count() const { return count_; }
  Audience audience() const { return audience_; }
  bool Fits(const Subscription& subscription) const {
    return subscription.client().wishes().headers == headers_ &&
           subject::EqualText(subscription.sid(), sid_);
  }
  /// Null when the subscription gets something else.
  const SharedBytes* For(const Subscription& subscription) const {
    return bytes_.block != nullptr && Fits(subscription) ? &bytes_ : nullptr;
  }

 private:
  static constexpr size_t kManySubscriptions = 10;

  std::string_view sid_;
  bool headers_ = false;
  uint32_t count_;
  const Audience audience_;
  SharedBytes bytes_;
};

bool LocalFanout::DeliverPlain(const MatchResult& match, const Message& message,
                               const Source& source) {
  if (match.local_filters == 0) return false;
  if (match.local_filters == 1) return DeliverToList(*match.first_local, message, source);
  return DeliverPlain(match.plain, message, source);
}

[[gnu::always_inline]] inline void LocalFanout::PaceInline(const Recipient& receiver,
                                                           size_t pending, const Source& source) {
  const Options& options = *core_.options;
  if (static_cast<int64_t>(pending) > options.max_pending_bytes / 2 && options.stall_fast_producers)
      [[unlikely]] {
    if (!receiver.stuck()) StallSource(source, ProducerStall::kStepMs, false);
  }
  if (core_.output_budget.tight()) [[unlikely]]
    KeepToPace(receiver, source);
}

void LocalFanout::Pace(const Recipient& receiver, size_t pending, const Source& source) {
  PaceInline(receiver, pending, source);
}

bool LocalFanout::DeliverTo(Subscription& subscription, const Message& message,
                            const Source& source, const Shared* shared) {
  if (subscription.is_shadow()) [[unlikely]]
    return DeliverImported(subscription.shadow(), message, source, shared);
  if (subscription.checks() != ReceiveChecks::kNone && MayShowStored(message, source) &&
      ShowsDeniedTo(subscription, message)) [[unlikely]]
    return DeliverWithheld(subscription, message, source);
  Recipient& client = subscription.client();
  if (client.format() != Recipient::Format::kNats) [[unlikely]] {
    if (!client.is_service()) return DeliverAsMqtt(subscription, message, source);
    if (!source.rules().reaches_services) return false;
    static_cast<ServiceRecipient&>(client).handler().OnMessage(subscription, message, source);
    return true;
  }
  if (!TakesOwn(subscription, message, source)) return false;
  if (message.count > 1 && MayReachLimit(subscription, message)) [[unlikely]] {
    return DeliverOneByOne(subscription, message, source);
  }

  subscription.delivered += message.count;
  if (const SharedBytes* bytes = shared == nullptr ? nullptr : shared->For(subscription)) {
    client.DeliverShared(subscription, message, *bytes);
  } else {
    client.Deliver(subscription, message, shared == nullptr ? Audience::kFew : shared->audience());
  }
  if (subscription.used_up()) expired_.push_back(&subscription);
  PaceInline(client, client.outbound().pending_bytes(), source);
  return true;
}

bool LocalFanout::DeliverWithheld(Subscription& subscription, const Message& answers,
                                  const Source& source) {
  if (answers.count > 1) return DeliverOneByOne(subscription, answers, source);
  const std::optional<OwnedMessage> error =
      Withhold(answers, *subscription.client().read_limits(), subscription.filter->queue());
  return error && DeliverTo(subscription, error->view(), source);
}

bool LocalFanout::DeliverAsMqtt(Subscription& subscription, const Message& message,
                                const Source& source) {
  if (!TakesOwn(subscription, message, source)) return false;
  Recipient& client = subscription.client();
  subscription.delivered += message.count;
  client.mqtt_output()->Deliver(subscription, message);
  PaceInline(client, client.outbound().pending_bytes(), source);
  return true;
}

bool LocalFanout::DeliverImported(const Subscription::Shadow& shadow, const Message& message,
                                  const Source& source, const Shared* shared) {
  if (message.is_private) return false;
  return DeliverTo(*shadow.owner, AsImported(shadow, message, renamed_), source,
                   shadow.link->renames() ? nullptr : shared);
}

void LocalFanout::AnswerNoResponders(const Message& message, Recipient& publisher) {
  if (message.reply.empty() || !publisher.wishes().no_responders) return;
  const std::string subject(message.subject);  // the next match may reuse what it points to
  const MatchResult& match = core_.cache.Match(message.account, message.reply);
  for (const Filter* filter : match.plain) {
    for (subject::Subscriber* subscriber : filter->local(core_.shard)) {
      const Subscription& subscription = AsSubscription(subscriber);
      if (&subscription.client() != &publisher || subscription.is_shadow()) continue;
      publisher.DeliverStatus(subscription, message.reply,
                              "NATS/1.0 503\r\nNats-Subject: " + subject + "\r\n\r\n");
      return;
    }
  }
}

void LocalFanout::Expire() {
  for (Subscription* subscription : expired_) subscription->client().Expire(*subscription);
  expired_.clear();
}

void LocalFanout::OnStall(const StallRecord& record) {
  const auto client = core_.clients.find(record.publisher);
  if (client != core_.clients.end())
    client->second->Stall(record.milliseconds, record.for_each_mib);
}

bool LocalFanout::RunGoesInOneToPlain(const MatchResult& match) {
  if (match.plain.empty()) return true;
  if (match.plain.size() == 1 && match.plain.front()->local(core_.shard).size() < 2) return true;
  const uint64_t mark = NextMark();
  for (const Filter* filter : match.plain) {
    for (subject::Subscriber* subscriber : filter->local(core_.shard)) {
      if (!AsSubscription(subscriber).client().TakeMark(mark)) return false;
    }
  }
  return true;
}

bool LocalFanout::Takes(const Subscription& subscription, const Message& message,
                        const Source& source) {
  if (subscription.is_shadow()) [[unlikely]]
    return TakesImported(subscription.shadow(), message, source);
  return TakesOwn(subscription, message, source);
}

bool LocalFanout::MayReachLimit(const Subscription& subscription, const Message& run) const {
  if (subscription.owner().max > 0) return true;
  const size_t line_bytes = run.subject.size() + subscription.sid().size() + run.reply.size() + 32;
  const size_t bytes = run.count * (line_bytes + run.payload.size());
  const auto pending =
      static_cast<int64_t>(subscription.client().outbound().pending_bytes() + bytes);
  return pending > core_.options->max_pending_bytes / 2;
}

bool LocalFanout::DeliverToLocal(std::span<subject::Subscriber* const> local,
                                 const Message& message, const Source& source) {
  bool delivered = false;
  for (uint32_t next = 0; next < message.count;) {
    core_.delivery_steps += local.size();
    const Shared shared(local, message.Part(next, message.count - next), core_.pool);
    const Message part = message.Part(next, shared.count());
    for (subject::Subscriber* subscriber : local) {
      delivered |= DeliverTo(AsSubscription(subscriber), part, source, &shared);
    }
    next += part.count;
  }
  return delivered;
}

bool LocalFanout::DeliverOneByOne(Subscription& subscription, const Message& run,
                                  const Source& source) {
  bool delivered = false;
  for (uint32_t i = 0; i < run.count; ++i) {
    delivered |= DeliverTo(subscription, run.Part(i, 1), source);
  }
  return delivered;
}

// Who reads nothing cannot be waited for. When the budget is spent it has to be all the same, for
// the moment that it takes to close somebody.
void LocalFanout::KeepToPace(const Recipient& client, const Source& source) {
  constexpr size_t kFewBytes = size_t{64} << 10;
  const OutputBudget& budget = core_.output_budget;
  const bool holds =
      budget.spent() ? client.outbound().pending_bytes() > kFewBytes
                     : client.is_behind() && !client.stuck() && core_.options->stall_fast_producers;
  if (holds) StallSource(source, budget.pace(), true);
}

void LocalFanout::StallSource(const Source& source, uint32_t milliseconds, bool for_each_mib) {
  if (source.shard == core_.shard) {
    if (source.client != nullptr) source.client->Stall(milliseconds, for_each_mib);
    return;
  }
  // Once per publisher and millisecond is enough: the pause is longer than that.
  const uint64_t now = core_.timers.now();
  if (stalled_publisher_ == source.id && stalled_at_ms_ == now) return;
  stalled_publisher_ = source.id;
  stalled_at_ms_ = now;
  core_.outbox.SendPlain(source.shard,
                         StallRecord{RecordKind::kStall, milliseconds, source.id, for_each_mib});
}

}  // namespace martlet::delivery
