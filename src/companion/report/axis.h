// Axes of charts: positions of values, and round numbers for labels.
#pragma once

#include <string>
#include <vector>

#include <absl/functional/function_ref.h>

namespace martlet::report {

struct Tick {
  double value;
  std::string label;  // empty: a line without a label
};

/// A range of values, linear or logarithmic. A value. `low` < `high`, and both are positive if
/// `log`.
struct Axis {
  double low = 0;
  double high = 1;
  bool log = false;
  std::vector<Tick> ticks;
  std::string title;

  /// Returns 0 for `low` and 1 for `high`. Values outside the range are moved to its ends.
  double At(double value) const;
};

using Labeller = absl::FunctionRef<std::string(double)>;

/// Returns an axis from `low` to at least `high`, with four to seven ticks at round numbers.
/// Invalid bounds are corrected.
Axis LinearAxis(double low, double high, std::string title, Labeller label);
/// Extends the range to round numbers. The ticks are at 1, 2 and 5, or only at powers of ten if
/// there is little room.
Axis LogAxis(double low, double high, std::string title, Labeller label);
/// For 1/(1-p) from 1 to 10^`nines`, with the labels p50, p90, p99, ...
Axis PercentileAxis(int nines);

/// For ticks: "1.5 M", "20 k", "0".
std::string CountLabel(double value);
/// Converts nanoseconds: "20 µs", "1.5 ms".
std::string DurationLabel(double ns);
/// "10 s"
std::string SecondsLabel(double seconds);

}  // namespace martlet::report
