// The order of the runs in a comparison. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace martlet::compare {

/// One run of a comparison. Its numbers count from 0.
struct Slot {
  size_t round = 0;
  size_t scenario = 0;
  size_t server = 0;
};

/// Returns a run for every scenario, server and round.
///
/// Within a round the scenarios are in random order. The runs of a scenario with all servers follow
/// each other directly, so that slow changes (temperature, neighbours) affect all of them alike.
/// The order of the servers is random in every even round and reversed in the odd round after it,
/// which cancels the effects of being first or last. The same seed gives the same order.
std::vector<Slot> Schedule(size_t rounds, size_t scenarios, size_t servers, uint64_t seed);

/// Returns the seed for the contents and arrivals of a run. It differs between rounds and
/// scenarios, but is the same for all servers.
uint64_t RunSeed(uint64_t seed, size_t round, size_t scenario);

}  // namespace martlet::compare
