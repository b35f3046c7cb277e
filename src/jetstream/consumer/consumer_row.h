// The figures of a consumer, for metrics, diagnoses and the console.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace martlet::jetstream {

/// Of a consumer with `martlet.order_by`.
struct OrderRow {
  std::string by;       // the value of that key
  uint64_t held = 0;    // messages that wait for their key; ConsumerRow::undelivered includes them
  uint64_t window = 0;  // with so many held, the consumer reads no further
  uint64_t keys = 0;    // that have an unfinished message
  // The key with the most held messages, at most a second ago. Its text is an application's data.
  uint64_t largest_held = 0;
  uint64_t blocking_sequence = 0;    // its oldest unfinished message
  uint64_t blocking_deliveries = 0;  // of that one

  bool is_full() const { return held > 0 && held >= window; }
  /// A retry or two, or a short queue behind a message, is ordinary work.
  bool has_blocked_key() const {
    constexpr uint64_t kManyHeld = 100;
    constexpr uint64_t kManyDeliveries = 3;
    return largest_held >= kManyHeld && blocking_deliveries >= kManyDeliveries;
  }
};

/// Of a consumer with `martlet.dead_letter`, or with dying messages.
struct DeadLetterRow {
  std::string on;        // the value of that key; empty: it was removed
  uint64_t dying = 0;    // ConsumerRow::unacknowledged includes them
  uint64_t stored = 0;   // copies, since this server has run the consumer
  uint64_t dropped = 0;  // likewise: dying messages that were removed before their copy was stored
  std::string error;     // why a copy of a dying message has failed; empty: none has
  int64_t failing_since_ns = 0;

  bool is_failing() const { return dying > 0 && !error.empty(); }
};

struct ConsumerRow {
  std::string name;
  std::string description;  // its beginning
  uint64_t delivered_consumer = 0;
  uint64_t delivered_stream = 0;
  uint64_t floor_consumer = 0;
  uint64_t floor_stream = 0;
  uint64_t undelivered = 0;
  uint64_t unacknowledged = 0;
  uint64_t redelivered = 0;
  uint64_t waiting = 0;
  int64_t delivered_at_ns = 0;  // 0: never
  int64_t acked_at_ns = 0;
  int64_t max_ack_pending = 0;  // 0 or less: no limit
  int64_t max_deliver = 0;      // likewise
  int64_t ack_wait_ns = 0;
  bool is_push = false;
  bool is_bound = false;  // a push consumer has a subscriber
  bool is_paused = false;
  std::optional<OrderRow> order;
  std::optional<DeadLetterRow> dead_letters;
  std::string config;  // JSON, if it was selected by its name and is not huge

  uint64_t lag() const { return undelivered + unacknowledged; }
  uint64_t held() const { return order ? order->held : 0; }
  uint64_t dying() const { return dead_letters ? dead_letters->dying : 0; }
  bool is_at_max_ack_pending() const {
    return max_ack_pending > 0 && unacknowledged >= static_cast<uint64_t>(max_ack_pending);
  }
  bool is_stuck() const {
    return (order && (order->is_full() || order->has_blocked_key())) ||
           (dead_letters && dead_letters->is_failing());
  }
};

}  // namespace martlet::jetstream
