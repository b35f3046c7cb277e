// Decides which runs were disturbed by other programs, and which to repeat. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <utility>

namespace martlet::compare {

/// Returns the CPU time of other programs, in cores (CPU seconds per second), above which a run on
/// a machine with `cpus` CPUs counts as disturbed: 4 % of each CPU, so 8 % of a core with two CPUs,
/// and at most half a core, because one busy process must still be detected on large machines.
///
/// An idle system uses 1 to 3 % of a core for itself, which is the lower bound. The upper bound
/// follows from the verdicts: 8 % less CPU time for the server changes a figure by about as much,
/// and five rounds with the usual spread can detect that.
double DisturbedAbove(unsigned cpus);

/// Decides whether to repeat the last run.
///
/// Other programs may be busy all the time, or the system may count work of the run as theirs. Then
/// another try does not help. So if all tries of a run were disturbed, the lowest value is
/// remembered, and later runs of the same scenario and server are repeated only if they exceed it
/// by more than the threshold. They still count as disturbed.
///
/// On a machine that is always busy, each run that used up its tries halves the tries of the
/// following ones, down to one. A quiet run restores them.
class Disturbance {
 public:
  Disturbance(double above_cores, int tries_max)
      : above_cores_(above_cores), tries_max_(tries_max), patience_(tries_max) {}

  bool Disturbed(double other_cores) const { return other_cores > above_cores_; }

  /// Whether to repeat a run after `tries` tries. The last one saw `other_cores`, and the quietest
  /// one `least_cores`.
  bool Repeat(size_t scenario, size_t server, int tries, double other_cores, double least_cores);

 private:
  double above_cores_;
  int tries_max_;
  int patience_;                                       // present number of tries for a run
  std::map<std::pair<size_t, size_t>, double> usual_;  // cores that others always use
};

}  // namespace martlet::compare
