#include "jetstream/replication/entry_builder.h"

#include <algorithm>
#include <optional>

#include "jetstream/consumer/consumer.h"

namespace martlet::jetstream {

void EntryBuilder::AddConsumer(Consumer& consumer) {
  ++context_.steps;
  if (const std::optional<ConsumerChange> change = consumer.TakeChange()) {
    entry_.AddChange(consumer.name(), *change);
  } else {
    durables_changed_ |= consumer.is_durable();
    entry_.AddConsumer(consumer.TakeRecord());
  }
}

std::string EntryBuilder::Take(uint64_t now) {
  const auto add = [this](Consumer& consumer) { AddConsumer(consumer); };
  context_.changed_consumers.Drain([&](Consumer& consumer) {
    if (consumer.config().ack_policy != AckPolicy::kNone) return add(consumer);
    lazy_.Add(consumer.changed());
    lazy_at_ = std::min(lazy_at_, now + kLazyMs);
  });
  context_.urgent_consumers.Drain(add);
  if (now >= lazy_due()) {
    lazy_at_ = kNotDue;
    lazy_.Drain(add);
  }
  if (entry_.empty()) return {};
  AddTotals();
  return entry_.Take();
}

}  // namespace martlet::jetstream
