#include "jetstream/consumer/consumer_set.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/simulator_hooks.h"
#include "jetstream/account.h"
#include "jetstream/stream/stream.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kConsumerDeleted = "409 Consumer Deleted";

}  // namespace

ConsumerSet::ConsumerSet(Stream& stream)
    : stream_(stream),
      context_(stream.context()),
      config_(stream.config()),
      files_(stream.storage().files()) {}

Consumer* ConsumerSet::Find(std::string_view name) const {
  const auto found = consumers_.find(name);
  return found == consumers_.end() ? nullptr : found->second.get();
}

bool ConsumerSet::HasInterest(std::string_view subject) const {
  return !ForEachWanting(
      subject, [&](const Consumer& consumer) { return !consumer.filter().Matches(subject); });
}

bool ConsumerSet::IsNeeded(uint64_t sequence, std::string_view subject) const {
  return index_.AnyWanting(subject, context_.steps, [&](const Consumer& consumer) {
    return consumer.Needs(sequence, subject);
  });
}

uint64_t ConsumerSet::AllNeededFrom(std::string_view subject) const {
  uint64_t from = UINT64_MAX;
  ForEachWanting(subject, [&](const Consumer& consumer) {
    if (consumer.filter().Matches(subject)) from = std::min(from, consumer.needs_all_from());
    return true;
  });
  return from;
}

std::string ConsumerSet::Violating(const ConsumerLimits& limits) const {
  std::string names;
  for (const auto& [name, consumer] : consumers_) {
    const ConsumerConfig& own = consumer->config();
    if (IsForFollower(own)) continue;
    if ((limits.inactive_threshold_ns > 0 &&
         own.inactive_threshold_ns > limits.inactive_threshold_ns) ||
        (limits.max_ack_pending > 0 && own.max_ack_pending > limits.max_ack_pending)) {
      names += (names.empty() ? "" : ", ") + name;
    }
  }
  return names;
}

Consumer& ConsumerSet::Add(std::unique_ptr<Consumer> consumer) {
  // Two checkpoints may have one name, if the disk once refused to remove the first.
  const auto [place, is_new] = consumers_.try_emplace(consumer->name(), std::move(consumer));
  if (is_new) index_.Add(*place->second);
  if (is_new && IsForFollower(place->second->config())) ++for_followers_;
  if (is_new && place->second->config().direct) ++direct_;
  SIMULATOR_CHECK(HasExactCounts());
  return *place->second;
}

bool ConsumerSet::HasExactCounts() const {
  int64_t for_followers = 0;
  size_t direct = 0;
  for (const auto& [name, consumer] : consumers_) {
    if (IsForFollower(consumer->config())) ++for_followers;
    if (consumer->config().direct) ++direct;
  }
  return for_followers == for_followers_ && direct == direct_;
}

void ConsumerSet::OnNewFilter(Consumer& consumer) {
  index_.Remove(consumer);
  index_.Add(consumer);
}

void ConsumerSet::FollowReplicas() {
  for (const auto& [name, consumer] : consumers_) {
    const int64_t own = consumer->config().replicas;
    const bool may_differ = own < config_.replicas && config_.retention == Retention::kLimits;
    if (own == 0 || own == config_.replicas || may_differ) continue;
    ConsumerConfig config = consumer->config();
    config.replicas = config_.replicas;
    consumer->Update(std::move(config));
  }
}

void ConsumerSet::OnPurging(uint64_t sequence, std::string_view subject) {
  ForEachWanting(subject, [&](Consumer& consumer) {
    consumer.OnPurging(sequence, subject);
    purged_.Add(consumer.purged());
    return true;
  });
}

void ConsumerSet::OnEmptied() {
  for (const auto& [name, consumer] : consumers_) {
    consumer->OnEmptied();
    purged_.Add(consumer->purged());
  }
}

void ConsumerSet::OnPurged(uint64_t first) {
  ++purges_;
  purged_below_ = first;
  purged_.Drain([](Consumer& consumer) { consumer.FollowPurges(); });
}

ApiError ConsumerSet::Delete(Consumer& consumer) {
  if (!consumer.checkpoint().RemoveFiles()) {
    consumer.WantWholeSave();
    return {10051, context_.disk->error(), 500};
  }
  Erase(consumer);
  return {};
}

void ConsumerSet::Erase(Consumer& consumer) {
  consumer.Finish(kConsumerDeleted, false);
  context_.commits->OnConsumerDeleted(consumer.name(), consumer.is_durable());
  store::SubjectFilter filter = consumer.filter();
  const uint64_t first_needed = consumer.FirstNeeded();
  index_.Remove(consumer);
  const bool was_for_follower = IsForFollower(consumer.config());
  if (was_for_follower) --for_followers_;
  if (consumer.config().direct) --direct_;
  consumers_.erase(consumers_.find(consumer.name()));
  SIMULATOR_CHECK(HasExactCounts());
  stream_.OnInterestLost(std::move(filter), first_needed, was_for_follower);
  context_.followers_outdated = true;  // it may have been theirs
}

void ConsumerSet::DeleteAll() {
  constexpr uint64_t kDeleteSteps = 16;
  for (Slice slice(context_); !consumers_.empty(); slice.YieldIfUsed()) {
    Consumer& consumer = *consumers_.begin()->second;
    // After a move its clients ask again, and find it in the other cluster.
    config_.is_hidden() ? consumer.Finish("408 Request Timeout", true)
                        : consumer.Finish(kConsumerDeleted, false);
    index_.Remove(consumer);
    if (consumer.config().direct) --direct_;
    consumers_.erase(consumers_.begin());
    context_.steps += kDeleteSteps;
  }
  for_followers_ = 0;
}

}  // namespace martlet::jetstream
