#include "companion/migrate/positions.h"

#include <algorithm>

#include "companion/migrate/consumer_plan.h"
#include "companion/migrate/stream_plan.h"
#include "companion/migrate/survey.h"

namespace martlet::migrate {
namespace {

const ConsumerFacts* FindConsumer(const StreamFacts& stream, const std::string& name) {
  const auto found = std::ranges::lower_bound(stream.consumers, name, {}, &ConsumerFacts::name);
  return found != stream.consumers.end() && found->name == name ? &*found : nullptr;
}

absl::StatusOr<std::vector<StreamFacts>> ReadCopies(
    Api& target, const std::vector<const StreamFacts*>& sources) {
  std::vector<StreamFacts> copies;
  copies.reserve(sources.size());
  for (const StreamFacts* source : sources) copies.push_back({source->name});
  if (absl::Status read = ReadConsumers(target, copies); !read.ok()) return read;
  return copies;
}

struct Changes {
  std::vector<Request> deletes, creates, resets;
};

void AddChanges(const StreamFacts& source, const StreamFacts& copy, bool inherits_replicas,
                Changes& changes) {
  const bool is_mirrored = WhyNotMirrored(source).empty();
  // On a mirror they are from an earlier attempt.
  for (const ConsumerFacts& consumer : copy.consumers) {
    if (is_mirrored)
      changes.deletes.push_back({"CONSUMER.DELETE." + copy.name + "." + consumer.name});
  }
  for (const ConsumerFacts& consumer : source.consumers) {
    if (!IsCarriedOver(consumer)) continue;
    // A snapshot has the consumers of one server, which may lack some or be behind.
    const ConsumerFacts* const restored = is_mirrored ? nullptr : FindConsumer(copy, consumer.name);
    if (restored != nullptr && HasSamePosition(consumer, *restored)) continue;
    const std::string names = source.name + "." + consumer.name;
    if (restored == nullptr) {
      changes.creates.push_back(
          {"CONSUMER.CREATE." + names, ConsumerRequest(source.name, consumer, inherits_replicas)});
    }
    const uint64_t sequence = ResumeSequence(consumer, source.state);
    if (sequence == 0 && restored == nullptr) continue;
    changes.resets.push_back({"CONSUMER.RESET." + names,
                              R"({"any_policy":true,"seq":)" + std::to_string(sequence) + "}"});
  }
}

// A follower that has moved too has made a consumer of its own. Nobody would read the old one.
void DeleteReplaced(const std::vector<const StreamFacts*>& sources, const StreamFacts& copy,
                    Changes& changes) {
  for (const ConsumerFacts& consumer : copy.consumers) {
    if (!HoldsForFollower(consumer)) continue;
    const auto follower = std::ranges::find(sources, consumer.follower, &StreamFacts::name);
    if (follower == sources.end()) continue;
    // With more consumers than that, one is for a stream of the same name in another account.
    const auto needed = std::ranges::count(LocalOrigins((*follower)->config), copy.name);
    const auto held = std::ranges::count_if(copy.consumers, [&](const ConsumerFacts& one) {
      return HoldsForFollower(one) && one.follower == consumer.follower;
    });
    if (held <= needed)
      changes.deletes.push_back({"CONSUMER.DELETE." + copy.name + "." + consumer.name});
  }
}

absl::Status Account(const StreamFacts& source, const StreamFacts& copy, Placed& placed) {
  for (const ConsumerFacts& consumer : source.consumers) {
    if (!IsCarriedOver(consumer)) continue;
    const std::string label = "consumer " + source.name + " > " + consumer.name;
    const ConsumerFacts* const found = FindConsumer(copy, consumer.name);
    if (found == nullptr) return absl::AbortedError(label + " has disappeared from the target");
    ++placed.consumers;
    const uint64_t owed = consumer.undelivered + consumer.unacknowledged;
    const uint64_t coming = found->undelivered + found->unacknowledged;
    if (coming < owed && !Expires(source.config)) {
      placed.warnings.push_back(label + " has " + std::to_string(coming) +
                                " messages left, but the source counts " + std::to_string(owed) +
                                "; it may count deleted ones");
    } else if (consumer.unacknowledged > 0 || coming > owed) {
      placed.notes.push_back(label + " gets again: " + std::to_string(consumer.unacknowledged) +
                             " unacknowledged, " + std::to_string(coming - std::min(owed, coming)) +
                             " others");
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Placed> PlaceConsumers(Api& target, const std::vector<const StreamFacts*>& sources,
                                      bool inherits_replicas) {
  auto copies = ReadCopies(target, sources);
  if (!copies.ok()) return copies.status();
  Changes changes;
  for (size_t i = 0; i < sources.size(); ++i) {
    AddChanges(*sources[i], (*copies)[i], inherits_replicas, changes);
    DeleteReplaced(sources, (*copies)[i], changes);
  }
  absl::Status status = PerformAll(target, changes.deletes, kConsumerNotFound);
  if (status.ok()) status = PerformAll(target, changes.creates);
  if (status.ok()) status = PerformAll(target, changes.resets);
  if (!status.ok()) return status;
  copies = ReadCopies(target, sources);
  if (!copies.ok()) return copies.status();
  Placed placed;
  for (size_t i = 0; i < sources.size() && status.ok(); ++i) {
    status = Account(*sources[i], (*copies)[i], placed);
  }
  if (!status.ok()) return status;
  return placed;
}

}  // namespace martlet::migrate
