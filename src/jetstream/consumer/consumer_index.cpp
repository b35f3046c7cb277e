#include "jetstream/consumer/consumer_index.h"

#include "jetstream/consumer/consumer.h"

namespace martlet::jetstream {

void ConsumerIndex::Add(Consumer& consumer) {
  Entry& entry = entries_[&consumer];
  entry = {.consumer = &consumer, .filters = consumer.filter().filters()};
  if (consumer.filter().all() || consumer.HasStrays()) entry.filters = {">"};
  for (const std::string& filter : entry.filters) tree_.Add(filter, &entry);
}

void ConsumerIndex::Remove(Consumer& consumer) {
  const auto found = entries_.find(&consumer);
  for (const std::string& filter : found->second.filters) tree_.Remove(filter, &found->second);
  entries_.erase(found);
}

}  // namespace martlet::jetstream
