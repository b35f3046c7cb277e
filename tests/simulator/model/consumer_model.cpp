#include "model/consumer_model.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace martlet::simulator {

ConsumerModel::ConsumerModel(const StreamModel& stream, Settings settings)
    : stream_(stream), settings_(std::move(settings)) {}

bool ConsumerModel::Selects(uint64_t sequence, const std::string& subject) const {
  return sequence >= settings_.start &&
         std::ranges::any_of(settings_.filters,
                             [&](const std::string& filter) { return Matches(filter, subject); });
}

bool ConsumerModel::MayBeExhausted(const Fate& fate) const {
  return settings_.max_deliver > 0 &&
         (settings_.meets_failures || fate.deliveries.contains(settings_.max_deliver));
}

const char* ConsumerModel::CheckDelivery(uint64_t sequence, const std::string& subject,
                                         int64_t count, Delivery delivery) {
  Fate& fate = fates_[sequence];
  if (!Selects(sequence, subject)) return "a delivery outside the consumer's selection";
  if (stream_.MustLack(sequence, delivery.asked_at)) return "a removed message is delivered";
  if (fate.confirmed_at < delivery.asked_at) return "a delivery after its ack is durable";
  if (const auto next = pauses_.lower_bound(delivery.asked_at);
      next != pauses_.begin() && delivery.received_at < std::prev(next)->second)
    return "a paused consumer delivers";
  if (settings_.max_deliver > 0 && count > settings_.max_deliver)
    return "a delivery beyond max_deliver";
  if (!fate.deliveries.try_emplace(count, delivery).second && !settings_.may_repeat_counts)
    return "two deliveries have one count";
  return nullptr;
}

void ConsumerModel::OnNak(uint64_t sequence, Time again_from) {
  fates_[sequence].again_from = std::min(fates_[sequence].again_from, again_from);
}

uint64_t ConsumerModel::FirstCovered(uint64_t sequence, Time Fate::*field, Time time) {
  while (settings_.acks_all && sequence > 1 && fates_[sequence - 1].*field > time) --sequence;
  return sequence;
}

void ConsumerModel::OnAckOrTerm(uint64_t sequence, bool is_ack, Time now) {
  for (uint64_t at = FirstCovered(sequence, &Fate::ended_from, now); at <= sequence; ++at) {
    Fate& fate = fates_[at];
    fate.ended_from = std::min(fate.ended_from, now);
    (is_ack ? fate.has_ack : fate.has_term) = true;
  }
}

void ConsumerModel::OnConfirmed(uint64_t sequence, Time since) {
  for (uint64_t at = FirstCovered(sequence, &Fate::confirmed_at, since); at <= sequence; ++at)
    fates_[at].confirmed_at = std::min(fates_[at].confirmed_at, since);
}

const char* ConsumerModel::CheckDeadLetter(uint64_t sequence) {
  Fate& fate = fates_[sequence];
  if (!settings_.has_dead_letters || !(fate.has_term || MayBeExhausted(fate)))
    return "a dead letter has no reason";
  return std::exchange(fate.has_letter, true) ? "a dead letter is stored twice" : nullptr;
}

const char* ConsumerModel::CheckRedeliveries(const Fate& fate) const {
  for (const auto& [count, delivery] : fate.deliveries) {
    if (count == 1) continue;
    const auto before = fate.deliveries.find(count - 1);
    if (before == fate.deliveries.end()) return "a delivery is lost";
    const Time wait = settings_.ack_wait * (settings_.has_backoff && count > 2 ? 2 : 1);
    if (delivery.received_at < std::min(before->second.asked_at + wait, fate.again_from))
      return "a redelivery comes early";
  }
  return nullptr;
}

bool ConsumerModel::IsOvertaken(uint64_t sequence) {
  const auto own = stream_.messages().find(sequence);
  const auto next = std::find_if(std::next(own), stream_.messages().end(), [&](const auto& one) {
    return one.second.subject == own->second.subject;
  });
  return next != stream_.messages().end() &&
         std::ranges::any_of(fates_[next->first].deliveries, [&](const auto& one) {
           return one.second.received_at <= fates_[sequence].ended_from;
         });
}

const char* ConsumerModel::CheckEnd(uint64_t sequence, Time now) {
  const Fate& fate = fates_[sequence];
  if (const char* const rule = CheckRedeliveries(fate);
      rule != nullptr && !settings_.meets_failures)
    return rule;
  if (!stream_.MustHave(sequence, now) ||
      !Selects(sequence, stream_.messages().at(sequence).subject))
    return nullptr;
  if (settings_.has_dead_letters && !fate.has_ack && !fate.has_letter)
    return "a dead letter is missing";
  if (MayBeExhausted(fate)) return nullptr;
  if (fate.ended_from == kNever) return "a consumer drops a message";
  return settings_.orders_by_subject && IsOvertaken(sequence) ? "a key is out of order" : nullptr;
}

}  // namespace martlet::simulator
