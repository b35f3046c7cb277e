// Which consumers move, and where they continue. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "companion/migrate/answers.h"

namespace martlet::migrate {

/// False for those that their clients or streams create again: watchers, ordered consumers, and
/// the consumers of mirrors.
bool IsCarriedOver(const ConsumerFacts& consumer);

/// Whether it is the durable consumer of a mirror or source, which a snapshot brings along.
bool HoldsForFollower(const ConsumerFacts& consumer);

/// The first sequence that the consumer delivers on the target; 0: as its configuration says.
///
/// The API does not say which messages above the ack floor are acknowledged, so all of them come
/// again.
uint64_t ResumeSequence(const ConsumerFacts& consumer, const StreamState& stream);

/// Whether a snapshot has brought the consumer as its leader knows it.
bool HasSamePosition(const ConsumerFacts& source, const ConsumerFacts& target);

/// The body of CONSUMER.CREATE. With `inherits_replicas` it has as many as its stream.
std::string ConsumerRequest(const std::string& stream, const ConsumerFacts& consumer,
                            bool inherits_replicas);

}  // namespace martlet::migrate
