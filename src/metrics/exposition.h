// Writes the text format of Prometheus, version 0.0.4. Pure.
#pragma once

#include <concepts>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "metrics/histogram.h"

namespace martlet::metrics {

/// The type follows from the name: see Exposition::Family(). `help` has no backslash or line end.
struct Metric {
  std::string_view name;
  std::string_view help;
};

class Labels {
 public:
  /// `value` may be any bytes. Control characters and invalid UTF-8 are shown as in the log.
  [[nodiscard]] Labels With(std::string_view name, std::string_view value) const;
  void Add(std::string_view name, std::string_view value);
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

/// Appends to a borrowed string. The samples of a family must directly follow its Family().
class Exposition {
 public:
  explicit Exposition(std::string& out) : out_(out) {}

  /// One of our own is a counter if its name ends with `_total`, and else a gauge. The exporter's
  /// are gauges, or untyped if their names end like those of another type.
  void Family(const Metric& metric);
  void Sample(const Labels& labels, double value);
  template <std::integral T>
  void Sample(const Labels& labels, T value) {
    Sample(labels, static_cast<double>(value));
  }
  /// A family with one sample.
  template <class T>
  void Single(const Metric& metric, T value, const Labels& labels = {}) {
    Family(metric);
    Sample(labels, value);
  }
  /// A family with the sum of the parts, in seconds.
  void Sum(const Metric& metric, std::span<const Histogram* const> parts);

 private:
  void Head(const Metric& metric, std::string_view type);

  std::string& out_;
  std::string name_;
};

inline double Seconds(uint64_t ns) { return static_cast<double>(ns) / 1e9; }

}  // namespace martlet::metrics
