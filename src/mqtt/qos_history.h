// The QoS that a filter had when each of its messages was stored.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace martlet::mqtt {

/// A stream sequence that is not known yet. It is above all others.
inline constexpr uint64_t kUnknownSequence = INT64_MAX;
/// In place of a QoS.
inline constexpr uint8_t kUnsubscribed = 3;

/// A message keeps its QoS, and so its packet identifier, when its filter changes or is removed.
class QosHistory {
 public:
  struct Span {
    uint64_t last;  // a stream sequence
    uint8_t qos;
  };

  /// The messages up to `last` that have no QoS yet get this one.
  void Add(uint8_t qos, uint64_t last = kUnknownSequence) {
    constexpr size_t kSpansMax = 64;
    if (last <= (empty() ? 0 : spans_.back().last)) return;
    if (!empty() && spans_.back().qos == qos) spans_.pop_back();
    // The oldest messages are those in flight, so the newest give way.
    if (spans_.size() == kSpansMax) spans_.pop_back();
    spans_.push_back({last, qos});
  }
  /// Later messages get the present QoS.
  void EndAt(uint64_t last) {
    while (!empty() && spans_.back().last > last) {
      const uint8_t qos = spans_.back().qos;
      spans_.pop_back();
      Add(qos, last);
    }
  }
  /// No stored message with QoS 0 will be sent. If that is the present QoS, this needs EndAt().
  void SkipQos0(uint8_t present) {
    for (Span& span : spans_) {
      if (span.qos == 0) span.qos = kUnsubscribed;
    }
    if (present == 0) Add(kUnsubscribed);
  }
  /// No message up to this one will come again.
  void DropUpTo(uint64_t sequence) {
    std::erase_if(spans_, [&](const Span& span) { return span.last <= sequence; });
  }

  uint8_t QosAt(uint64_t sequence, uint8_t present) const {
    for (const Span& span : spans_) {
      if (sequence <= span.last) return span.qos;
    }
    return present;
  }
  bool Has(uint8_t qos) const { return std::ranges::find(spans_, qos, &Span::qos) != spans_.end(); }
  bool empty() const { return spans_.empty(); }
  /// Whether it still needs EndAt().
  bool is_open() const { return !empty() && spans_.back().last == kUnknownSequence; }
  const std::vector<Span>& spans() const { return spans_; }

 private:
  std::vector<Span> spans_;  // ascending
};

}  // namespace martlet::mqtt
