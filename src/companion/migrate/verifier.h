// Compares copies with their sources, and removes from them what the sources have removed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <absl/status/status.h>

#include "companion/migrate/api.h"

namespace martlet::migrate {

/// The verification of one stream.
struct Check {
  std::string name;
  uint64_t verified = 0;  // sequence
  uint64_t goal = 0;      // the source's last sequence when the check began
  bool is_done = false;
  StreamState source = {};  // as last seen
  StreamState copy = {};
  bool expires = false;
  bool has_ttls = false;
  bool is_aligned = false;   // whether the lists of gaps were compared
  bool is_repeated = false;  // whether all messages are being compared again
  std::string problem = {};  // why it does not advance, if that is known

  /// The problem is of a kind that only a new copy solves.
  bool needs_new_copy() const;
};

enum class Writers : uint8_t {
  kRunning,  // a check is done when it has reached its goal
  kPaused,   // and when the copy has nothing else
};

/// Advances the checks that are not done, for about a second at most. With kPaused, a source that
/// has left its goal is kAborted.
absl::Status Verify(Api& source, Api& target, Writers writers, std::vector<Check>& checks);

}  // namespace martlet::migrate
