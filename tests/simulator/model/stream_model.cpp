#include "model/stream_model.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace martlet::simulator {

void StreamModel::Append(Stored message, Time now) {
  const Stored& stored = messages_[++last_] = std::move(message);
  bytes_ += stored.bytes;
  gone_from_[last_] = stored.gone_from;
  if (limits_.per_subject > 0) Purge(stored.subject, UINT64_MAX, limits_.per_subject, now);
  while ((limits_.messages > 0 && std::ssize(messages_) > limits_.messages) ||
         (limits_.bytes > 0 && bytes_ > limits_.bytes))
    Remove(messages_.begin()->first, now);
}

void StreamModel::Remove(uint64_t sequence, Time now) {
  const auto removed = messages_.extract(sequence);
  if (!removed) return;
  bytes_ -= removed.mapped().bytes;
  gone_from_[sequence] = std::min(removed.mapped().gone_from, now);
}

void StreamModel::Purge(const std::string& filter, uint64_t below, int64_t keep, Time now) {
  std::vector<uint64_t> matching;
  for (const auto& [sequence, message] : messages_) {
    if (sequence < below && Matches(filter, message.subject)) matching.push_back(sequence);
  }
  matching.resize(matching.size() - std::min(matching.size(), static_cast<size_t>(keep)));
  for (const uint64_t sequence : matching) Remove(sequence, now);
}

}  // namespace martlet::simulator
