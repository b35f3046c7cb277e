// The table of all checks, and how they are run.
#pragma once

#include <array>
#include <vector>

#include <absl/status/statusor.h>

#include "host/exam.h"

namespace martlet::doctor {

enum Trait : unsigned {
  kForLatency = 1U << 0,  // only a note with other profiles
  kMetalOnly = 1U << 1,   // meaningless in a virtual machine
  kGuestOnly = 1U << 2,
  kHostWide = 1U << 3,  // not a container's business
  kEachCard = 1U << 4,
  kSampled = 1U << 5,       // needs the second sample of counters
  kInUnit = 1U << 6,        // mended for good in the server's unit
  kNotInReports = 1U << 7,  // varies by itself, or says nothing about a benchmark
};

struct Check {
  const char* id;
  void (*run)(host::Exam&);
  unsigned traits;
  const char* wanted;
  const char* why;
  std::array<double, 2> cost_us;  // estimated, from and to; zeros if the cost is not a delay

  bool is(Trait trait) const { return (traits & trait) != 0; }
};
using Checks = std::vector<const Check*>;

struct Result {
  const Check* check;
  host::Finding finding;
};

/// The checks with these ids or of these groups ("nic"), in the table's order; all if `only` is
/// empty. Fails for a name that selects nothing.
absl::StatusOr<Checks> SelectChecks(const host::Texts& only);
bool NeedSamples(const Checks& checks);

/// Runs checks on one host for one server.
///
/// Lifetime:   borrows the tree and the setup.
class Examiner {
 public:
  /// With `host_is_mine`, a container is examined like a whole host.
  Examiner(host::Tree& tree, const host::Setup& setup, bool host_is_mine);

  /// The finding has no change that is already in effect.
  host::Finding Run(const Check& check) const;
  std::vector<Result> Run(const Checks& checks) const;

 private:
  const char* ReasonToSkip(const Check& check) const;

  host::Tree& tree_;
  const host::Setup& setup_;
  const bool virtual_;
  const bool contained_;
};

}  // namespace martlet::doctor
