// Gives the copies their consumers.
#pragma once

#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/migrate/api.h"

namespace martlet::migrate {

struct Placed {
  size_t consumers = 0;
  std::vector<std::string> notes;     // what is delivered again
  std::vector<std::string> warnings;  // counts that do not add up
};

/// `sources` are streams with their consumers, whose copies are verified and not yet promoted.
absl::StatusOr<Placed> PlaceConsumers(Api& target, const std::vector<const StreamFacts*>& sources,
                                      bool inherits_replicas);

}  // namespace martlet::migrate
