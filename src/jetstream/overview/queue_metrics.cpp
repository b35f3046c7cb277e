#include "jetstream/overview/queue_metrics.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "jetstream/overview/consumer_diagnoses.h"

namespace martlet::jetstream {
namespace {

/// The consumers that have one of the two features.
template <class Part>
class QueueSeries {
 public:
  QueueSeries(const std::vector<StreamRow>& rows, std::optional<Part> ConsumerRow::*feature) {
    for (const StreamRow& row : rows) {
      for (const ConsumerRow& one : row.consumers) {
        const std::optional<Part>& part = one.*feature;
        if (!part) continue;
        metrics::Labels& labels = parts_.emplace_back(metrics::Labels(), &*part).first;
        labels.Add("account", row.account);
        labels.Add("stream", row.name);
        labels.Add("consumer", one.name);
      }
    }
  }

  template <class Value>
  void Write(const metrics::Metric& metric, const Value& value, metrics::Exposition& out) const {
    out.Family(metric);
    for (const auto& [labels, part] : parts_) out.Sample(labels, std::invoke(value, *part));
  }

 private:
  std::vector<std::pair<metrics::Labels, const Part*>> parts_;
};

}  // namespace

void WriteQueueTotals(const std::vector<StreamRow>& rows, const Totals& totals,
                      metrics::Exposition& out) {
  uint64_t held = 0;
  uint64_t dying = 0;
  uint64_t failing = 0;
  uint64_t full = 0;
  uint64_t blocked = 0;
  for (const StreamRow& row : rows) {
    for (const ConsumerRow& one : row.consumers) {
      held += one.held();
      dying += one.dying();
      failing += one.dead_letters && one.dead_letters->is_failing();
      full += one.order && one.order->is_full();
      blocked += one.order && !one.order->is_full() && one.order->has_blocked_key();
    }
  }
  out.Single({"martlet_held_messages",
              "Messages that wait for their key, in all consumers that this server leads."},
             held);
  out.Single({"martlet_dying_messages", "Their messages whose dead letters are not stored yet."},
             dying);
  out.Single({"martlet_dead_letters_total", "Dead letters of theirs that a stream has stored."},
             totals.dead_letters.load());
  out.Single({"martlet_dropped_dead_letters_total",
              "Dying messages that were removed before their dead letters were stored."},
             totals.dropped_dead_letters.load());
  out.Family({"martlet_stuck_consumers",
              "Its consumers with the diagnosis dead_letters_failing, order_window_full or "
              "key_blocked."});
  out.Sample(metrics::Labels().With("cause", kDeadLettersFailing), failing);
  out.Sample(metrics::Labels().With("cause", kOrderWindowFull), full);
  out.Sample(metrics::Labels().With("cause", kKeyBlocked), blocked);
}

void WriteQueueRows(const std::vector<StreamRow>& rows, int64_t now_ns, metrics::Exposition& out) {
  const QueueSeries ordered(rows, &ConsumerRow::order);
  ordered.Write({"martlet_consumer_held_messages",
                 "Messages that wait for their key, of a consumer with martlet.order_by."},
                &OrderRow::held, out);
  ordered.Write({"martlet_consumer_held_limit_messages", "Its martlet.order_window."},
                &OrderRow::window, out);
  ordered.Write({"martlet_consumer_largest_key_messages", "Held messages of its largest key."},
                &OrderRow::largest_held, out);
  ordered.Write({"martlet_consumer_blocking_deliveries",
                 "Deliveries of the message for which that key waits."},
                &OrderRow::blocking_deliveries, out);
  const QueueSeries letters(rows, &ConsumerRow::dead_letters);
  letters.Write({"martlet_consumer_dying_messages",
                 "Messages whose dead letters are not stored yet, of a consumer with "
                 "martlet.dead_letter."},
                &DeadLetterRow::dying, out);
  letters.Write({"martlet_consumer_dead_letters_total",
                 "Its dead letters that were stored since this server has led it."},
                &DeadLetterRow::stored, out);
  const auto failing_seconds = [now_ns](const DeadLetterRow& one) {
    return one.is_failing() ? metrics::Seconds(std::max<int64_t>(now_ns - one.failing_since_ns, 0))
                            : 0.0;
  };
  letters.Write({"martlet_consumer_dead_letters_failing_seconds",
                 "For how long they could not be stored, or 0."},
                failing_seconds, out);
}

}  // namespace martlet::jetstream
