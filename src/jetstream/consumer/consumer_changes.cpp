// The requests that change a consumer: update and reset.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "jetstream/consumer/consumer.h"
#include "jetstream/consumer/key_list.h"
#include "jetstream/consumer/queue_features.h"
#include "jetstream/fields.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "jetstream/sources/origin_messages.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

struct ResetBody {
  using IsObject = void;
  uint64_t sequence = 0;
  bool any_policy = false;  // ours, not the reference's

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("seq", self.sequence);
    field("any_policy", self.any_policy);
  }
};

// Adds a lease for each message with a key that is pending in the record, and has left the stream.
QueueRecord WithLeasesForRemoved(const ConsumerRecord& record, const ConsumerAcks& acks,
                                 int64_t now_ns) {
  struct Delivery {
    int64_t time_ns;
    uint64_t earlier = 0;
  };
  QueueRecord queue = *record.queue;
  std::map<uint64_t, Delivery> removed;
  for (size_t at = 0; at + 2 < record.pending.size(); at += 3) {
    const auto sequence = static_cast<uint64_t>(record.pending[at]);
    if (!acks.state().IsPending(sequence))
      removed[sequence] = {std::min(record.pending[at + 2], now_ns)};
  }
  for (const DyingRecord& dying : queue.dying) removed.erase(dying.sequence);
  for (size_t at = 0; at + 1 < record.redelivered.size(); at += 2) {
    if (const auto found = removed.find(record.redelivered[at]); found != removed.end())
      found->second.earlier = record.redelivered[at + 1];
  }
  ReadKeyList(queue.keys, [&](uint64_t sequence, KeyHash /*key*/) {
    const auto found = removed.find(sequence);
    if (found == removed.end()) return;
    const Delivery& last = found->second;
    queue.leases.insert(queue.leases.end(),
                        {static_cast<int64_t>(sequence), static_cast<int64_t>(last.earlier + 1),
                         After(last.time_ns, acks.AckWaitAfter(last.earlier))});
  });
  return queue;
}

}  // namespace

QueueSettings Consumer::features() const {
  return queue_ == nullptr ? QueueSettings() : queue_->settings();
}

std::string Consumer::SetFeatures(const QueueSettings& settings) {
  if (settings == features()) return {};
  FollowPurges();
  const bool is_first = queue_ == nullptr;
  if (is_first)
    queue_ = std::make_unique<QueueFeatures>(shared_, cursor_, acks_, checkpoint_, context_.now());
  std::string wrong = queue_->Configure(settings);
  if (wrong.empty()) {
    checkpoint_.ChangeAll();
  } else if (is_first) {
    queue_.reset();
  }
  return wrong;
}

// A release without the features, or nats-server, has stored their keys without any effect.
void Consumer::RestoreFeatures(const ConsumerRecord& record) {
  if (record.queue) {
    QueueSettings settings;
    if (!ReadQueueSettings(config_, settings).empty()) settings = {};
    queue_ = std::make_unique<QueueFeatures>(shared_, cursor_, acks_, checkpoint_, created_ns_);
    if (context_.commits->has_log() || stream_.storage().is_journaled())
      return queue_->Restore(settings, *record.queue);
    // Here a removal is written before its lease, and a crash between the two looks like an ack.
    return queue_->Restore(settings, WithLeasesForRemoved(record, acks_, context_.now()));
  }
  for (const char* const key : {kOrderByKey, kDeadLetterKey}) {
    if (!config_.metadata.contains(key)) continue;
    context_.host.Report(base::LogLevel::kWarning,
                         "JetStream consumer '" + stream_.Label() + " > " + name_ + "' has " + key +
                             " from a server that lacks it; it takes effect with the next update");
  }
}

void Consumer::Update(ConsumerConfig config) {
  const bool new_filters = config.AllFilters() != config_.AllFilters();
  const bool new_subject = config.deliver_subject != config_.deliver_subject;
  const bool becomes_push = config.is_push() && !config_.is_push();
  const bool new_rate = config.rate_limit_bps != config_.rate_limit_bps;
  // A new threshold counts from now; else the update itself could delete the consumer.
  if (config.inactive_threshold_ns != config_.inactive_threshold_ns) shared_.Touch();
  config.pause_until = config_.pause_until;
  if (new_filters) stream_.jobs().FinishForConsumers();
  FollowPurges();
  UnlistPush();
  config_ = std::move(config);
  ListPush();
  if (becomes_push) {
    inlets_.clear();
    Subscribe();
    push_.Start(context_.now());
  }
  checkpoint_.ChangeAll();
  acks_.OnUpdate();
  if (pause_.is_active()) pause_.Tell();
  inactivity_.SetThreshold(config_.inactive_threshold_ns);
  if (new_rate) SetRate();
  pull_.OnUpdate();
  if (new_filters) {
    store::SubjectFilter before = filter();
    cursor_.SetFilter(config_);
    if (queue_ != nullptr && queue_->order() != nullptr) queue_->order()->OnNewFilter();
    stream_.consumers().OnNewFilter(*this);
    stream_.OnInterestLost(std::move(before), FirstNeeded());
  }
  if (new_subject) {
    acks_.RedeliverAll();
    push_.Unbind();
    shared_.Touch();
  }
  CheckInterest();
  inactivity_.Watch(config_.is_push() && push_.bound());
  if (!acks_.state().pending().empty()) acks_.AwaitAcks(context_.now() + 100 * kMillisecondNs);
  WantDelivery();
}

std::optional<ApiError> Consumer::Reset(uint64_t sequence, uint64_t& next, bool any_policy) {
  const auto refused = [](const char* why) {
    return ApiError{10204, std::string("invalid reset: ") + why};
  };
  FollowPurges();
  const DeliverPolicy policy = any_policy ? DeliverPolicy::kAll : config_.deliver_policy;
  if (sequence == 0) {
    sequence = acks_.state().floor().stream + 1;
  } else if (policy == DeliverPolicy::kByStartSequence) {
    if (sequence < config_.start_sequence) return refused("below start seq");
  } else if (policy == DeliverPolicy::kByStartTime) {
    const int64_t start = ParseTime(config_.start_time).value_or(0);
    if (sequence < stream_.log().FromTime(start)) return refused("below start time");
  } else if (policy != DeliverPolicy::kAll) {
    return refused("not allowed");
  }
  stream_.jobs().FinishForConsumers();
  checkpoint_.ChangeAll();
  next = sequence;
  const uint64_t first_needed = FirstNeeded();
  cursor_.Reset(sequence, policy == DeliverPolicy::kLastPerSubject);
  // Nobody answers for the old window.
  if (config_.may_feed_stream()) push_.Start(context_.now());
  acks_.Start(sequence - 1);
  if (queue_ != nullptr) queue_->OnReset(sequence);
  stream_.OnInterestLost(filter(), first_needed);
  WantDelivery();
  return std::nullopt;
}

void Consumer::OnReset(const Incoming& message) {
  if (stream_.config().is_hidden()) return;
  if (message.reply.empty()) return;
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Member("type", "io.nats.jetstream.api.v1.consumer_reset_response");
  std::optional<ApiError> error;
  ResetBody request;
  uint64_t next = 0;
  if (!HasApiLevel(message.headers)) {
    error = ApiError{10185, "JetStream minimum api level required", 412};
  } else if (std::string wrong =
                 message.body.empty() ? "" : ReadFields(message.body, {.strict = false}, request);
             !wrong.empty()) {
    error = InvalidJson(wrong);
  } else {
    error = Reset(request.sequence, next, request.any_policy);
  }
  if (error) {
    WriteError(*error, json);
  } else {
    WriteInfo(json);
  }
  json.Member("reset_seq", next);
  json.EndObject();
  std::string headers;
  // A source that does not know its origin yet sends the header without a value.
  if (!error && message.headers.find(kIdentityHeader) != std::string_view::npos) {
    AddHeader(headers, kIdentityHeader, StreamIdentity(stream_.created_ns()));
  }
  context_.Send(stream_.account_id(), message.reply, headers, body);
}

}  // namespace martlet::jetstream
