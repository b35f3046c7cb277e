// The options and the result of a simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace martlet::sim {

/// Deliberate errors, to check that the simulation finds them.
enum class Mutant : uint8_t {
  kNone,
  kLockOut,            // a duplicate does not make the old connection prove that it is alive
  kTightRedial,        // closed connections are dialled again without a delay
  kMissingMember,      // a pool connection that failed once is given up
  kForgottenPeer,      // a server that could not be reached is given up
  kTakenBack,          // any server at a known address is accepted, even a removed one
  kReorderedInterest,  // an RS+ overtakes the RS- before it
  kEarlyUnsubscribe,   // a limited subscription is withdrawn as soon as its limit is set
};

/// Parses "none", "lock-out", "tight-redial", ... Returns false for an unknown word.
bool ParseMutant(std::string_view text, Mutant& mutant);
/// Returns all valid words.
std::string_view MutantWords();

struct Options {
  uint64_t seed = 1;
  int servers = 0;  // 0: the seed determines it
  Mutant mutant = Mutant::kNone;
  bool upgrades = false;  // in place, among the faults and after them
  /// Called for each event; may be empty.
  std::function<void(const std::string&)> trace;
};

struct Result {
  std::string failure;  // empty: success
  int servers = 0;
  int faults = 0;
  uint64_t settled_ms = 0;  // from the end of the faults until the cluster was complete
  uint64_t bound_ms = 0;    // the maximum for that
  uint64_t dials = 0;
  uint64_t gossip = 0;       // messages about other servers
  uint64_t differences = 0;  // how often a check of members had to repeat the gossip
  uint64_t events = 0;
};

/// Runs one seed. The same options always give the same result.
Result Run(const Options& options);

}  // namespace martlet::sim
