// Formats numbers for people: separated thousands, few digits, a suitable unit.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::report {

/// "1,234,567.50", or a dash if the number is not finite.
std::string Decimal(double value, int decimals);

/// The format for values of one kind: multiplied by `factor`, with `decimals`, in `unit`.
struct Scale {
  double factor = 1;
  int decimals = 0;
  std::string unit;  // "µs", "MiB", "/s"; may be empty

  std::string Number(double value) const { return Decimal(value * factor, decimals); }
  std::string Text(double value) const { return Number(value) + (unit.empty() ? "" : " " + unit); }
};

/// Returns the scale that shows `typical` with about four digits. `unit` is that of a figure: bytes
/// become KiB, MiB and GiB, and microseconds and nanoseconds become µs, ms and s. Other units stay.
Scale ScaleFor(double typical, std::string_view unit);

/// Formats `value` with its own scale: "1,234,567 /s", "12.30 MiB", "0.4120 µs".
std::string FigureText(double value, std::string_view unit);

/// Formats a latency for a column: two decimals and a unit of two letters, "12.30 µs", "1.05 s ".
std::string LatencyText(int64_t ns);

/// Formats a share between 0 and 1: "37 %", or "0.4 %" if it is small.
std::string PercentText(double share);

/// The width of `text` in a terminal. REQUIRES: UTF-8 without wide characters.
size_t Width(std::string_view text);
std::string PadLeft(std::string text, size_t width);
std::string PadRight(std::string text, size_t width);

/// Makes `text` safe for a terminal: control characters and invalid UTF-8 become '?', so that the
/// name of a server cannot move the cursor.
std::string Printable(std::string_view text);

}  // namespace martlet::report
