#include "metrics/exposition.h"

#include <array>
#include <charconv>
#include <cmath>

#include "base/printable.h"

namespace martlet::metrics {
namespace {

void AppendValue(double value, std::string& out) {
  constexpr double kExactMax = 9e15;
  std::array<char, 32> text;
  const bool is_whole = std::abs(value) < kExactMax && value == std::trunc(value);
  out.append(text.data(),
             is_whole ? std::to_chars(text.begin(), text.end(), static_cast<int64_t>(value)).ptr
                      : std::to_chars(text.begin(), text.end(), value).ptr);
}

}  // namespace

void Labels::Add(std::string_view name, std::string_view value) {
  if (!text_.empty()) text_ += ',';
  text_.append(name).append("=\"");
  std::string printable;
  base::AppendPrintable(value, printable);
  for (const char c : printable) {
    if (c == '"' || c == '\\') text_ += '\\';
    text_ += c;
  }
  text_ += '"';
}

Labels Labels::With(std::string_view name, std::string_view value) const {
  Labels more = *this;
  more.Add(name, value);
  return more;
}

void Exposition::Head(const Metric& metric, std::string_view type) {
  name_ = metric.name;
  out_.append("# HELP ").append(name_).append(" ").append(metric.help);
  out_.append("\n# TYPE ").append(name_).append(" ").append(type).append("\n");
}

void Exposition::Family(const Metric& metric) {
  const std::string_view name = metric.name;
  const bool is_own = name.starts_with("martlet_") || name.starts_with("process_");
  if (is_own && name.ends_with("_total")) return Head(metric, "counter");
  Head(metric, name.ends_with("_total") || name.ends_with("_count") ? "untyped" : "gauge");
}

void Exposition::Sample(const Labels& labels, double value) {
  out_ += name_;
  if (!labels.text().empty()) out_.append("{").append(labels.text()).append("}");
  out_ += ' ';
  AppendValue(value, out_);
  out_ += '\n';
}

void Exposition::Sum(const Metric& metric, std::span<const Histogram* const> parts) {
  Head(metric, "histogram");
  name_ += "_bucket";
  uint64_t count = 0;
  for (size_t i = 0; i < Histogram::kBuckets; ++i) {
    for (const Histogram* part : parts) count += part->buckets[i].Get();
    std::string end;
    AppendValue(Seconds(uint64_t{1000} << i), end);
    Sample(Labels().With("le", i + 1 < Histogram::kBuckets ? end : "+Inf"), count);
  }
  double seconds = 0;
  for (const Histogram* part : parts) seconds += Seconds(part->sum_ns.Get());
  name_.assign(metric.name).append("_sum");
  Sample({}, seconds);
  name_.assign(metric.name).append("_count");
  Sample({}, count);
}

}  // namespace martlet::metrics
