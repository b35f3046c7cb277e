#include "jetstream/overview/consumer_diagnoses.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/go_text.h"
#include "base/printable.h"
#include "base/text.h"

namespace martlet::jetstream {
namespace {

using metrics::Diagnosis;

// Clients choose names and errors, and `martlet diagnose` prints them on a terminal.
std::string PrintableText(std::string_view text) {
  constexpr size_t kBytesMax = 256;
  std::string shown;
  base::AppendPrintable(text.substr(0, kBytesMax), shown);
  return text.size() > kBytesMax ? shown + "..." : shown;
}

std::string WholeSeconds(int64_t ns) {
  return base::GoDuration(std::chrono::seconds(std::max<int64_t>(ns, 0) / kSecondNs));
}

std::string ConsumerTitle(const ConsumerView& consumer) {
  return "Consumer " + PrintableText(consumer.row.name) + " of stream " +
         PrintableText(consumer.stream) + " (account " + PrintableText(consumer.account) + ")";
}

Diagnosis AboutConsumer(const ConsumerView& consumer, std::string_view kind, std::string text,
                        std::string fix) {
  return {.kind = kind,
          .text = std::move(text),
          .fix = std::move(fix),
          .account = std::string(consumer.account),
          .stream = std::string(consumer.stream),
          .consumer = consumer.row.name};
}

// The key itself is an application's data, and the monitoring port has no login.
std::string BehindBlocker(const OrderRow& order) {
  return base::Counted(order.largest_held, "message") + " behind sequence " +
         std::to_string(order.blocking_sequence) +
         (order.blocking_deliveries == 0
              ? ", which has not been delivered yet."
              : ", which has been delivered " + base::Counted(order.blocking_deliveries, "time") +
                    ".");
}

// It names commands without their arguments, because a name may be unsafe to paste into a shell.
std::string HowToUnblock(const ConsumerRow& row) {
  const std::string fix =
      "Find out why the workers do not finish sequence " +
      std::to_string(row.order->blocking_sequence) +
      " (nats stream get shows it). To free the key, let a worker acknowledge or terminate it, or "
      "delete it for good and for all consumers (nats stream rmm); a worker that has it then keeps "
      "the key "
      "until it answers or times out. ";
  if (row.dead_letters && row.dead_letters->is_failing())
    return fix + "If it is dying, the key stays busy until its dead letter is stored.";
  if (row.max_deliver > 0)
    return fix + "It ends by itself at max_deliver (" + std::to_string(row.max_deliver) + ").";
  return fix + "With max_deliver and martlet.dead_letter, such a message is set aside by itself.";
}

Diagnosis FullWindow(const ConsumerView& consumer) {
  const OrderRow& order = *consumer.row.order;
  std::string text = ConsumerTitle(consumer) + " reads no further: its order window is full with " +
                     base::Counted(order.held, "held message") + ".";
  if (order.largest_held > 0) text += " The largest key has " + BehindBlocker(order);
  const bool is_one_key = order.largest_held > order.held / 2 && order.blocking_deliveries > 1;
  return AboutConsumer(
      consumer, kOrderWindowFull, std::move(text),
      is_one_key || order.has_blocked_key()
          ? HowToUnblock(consumer.row) +
                " A larger martlet.order_window lets the other keys go on meanwhile."
          : "A key moves one message at a time. Check that workers run and answer "
            "quickly, choose a martlet.order_by with more keys, or raise "
            "martlet.order_window.");
}

Diagnosis BlockedKey(const ConsumerView& consumer) {
  const OrderRow& order = *consumer.row.order;
  return AboutConsumer(
      consumer, kKeyBlocked,
      ConsumerTitle(consumer) + " is stuck on a key: it holds " + BehindBlocker(order),
      HowToUnblock(consumer.row));
}

Diagnosis FailingDeadLetters(const ConsumerView& consumer) {
  const ConsumerRow& row = consumer.row;
  const DeadLetterRow& letters = *row.dead_letters;
  const int64_t since_ns = letters.failing_since_ns;
  std::string text = ConsumerTitle(consumer) +
                     " cannot store its dead letters: " + PrintableText(letters.error) +
                     ". This began at " + base::GoTime(since_ns - since_ns % kSecondNs) + ", " +
                     WholeSeconds(consumer.now_ns - since_ns) + " ago. It keeps " +
                     base::Counted(letters.dying, "dying message");
  const std::string limit = "max_ack_pending (" + std::to_string(row.max_ack_pending) + ").";
  text += row.is_at_max_ack_pending() ? ", and has stopped at " + limit
          : row.max_ack_pending > 0   ? ", and goes on until it reaches " + limit
                                      : ", and goes on.";
  Diagnosis out =
      AboutConsumer(consumer, kDeadLettersFailing, std::move(text),
                    "Check that a stream of this account listens on $DLQ." +
                        PrintableText(consumer.stream) + "." + PrintableText(row.name) +
                        ".>, and that it has a leader and room. Its max_msg_size and the servers' "
                        "max_payload must allow for these messages with more headers. The copies "
                        "are retried until they are stored.");
  if (row.is_at_max_ack_pending()) out.severity = Diagnosis::Severity::kError;
  return out;
}

bool LacksWorkers(const ConsumerView& consumer) {
  // A worker has no open request while it is busy with its last batch.
  constexpr int64_t kBetweenPullsNs = 5 * kSecondNs;
  const ConsumerRow& row = consumer.row;
  const uint64_t with_workers = row.unacknowledged - std::min(row.dying(), row.unacknowledged);
  if (row.undelivered + with_workers == 0) return false;
  if (row.is_push) return !row.is_bound;
  const int64_t quiet_ns = consumer.now_ns - std::max(row.delivered_at_ns, row.acked_at_ns);
  return row.waiting == 0 &&
         quiet_ns > std::max(kBetweenPullsNs, with_workers > 0 ? row.ack_wait_ns : 0);
}

Diagnosis NoWorkers(const ConsumerView& consumer) {
  const ConsumerRow& row = consumer.row;
  std::string text =
      row.is_push ? "No client subscribes to its deliver subject." : "No pull request is open.";
  if (row.delivered_at_ns != 0) {
    text +=
        " The last delivery was " + WholeSeconds(consumer.now_ns - row.delivered_at_ns) + " ago.";
  } else if (row.delivered_consumer == 0) {
    text += " It has delivered nothing yet.";
  }
  return AboutConsumer(consumer, "no_workers", std::move(text),
                       "Start the workers, or check their connections and permissions.");
}

Diagnosis AtMaxAckPending(const ConsumerView& consumer) {
  const ConsumerRow& row = consumer.row;
  std::string text = "It delivers no new message: it has reached max_ack_pending with " +
                     base::Counted(row.unacknowledged, "unacknowledged message") + ".";
  if (row.acked_at_ns != 0) {
    text += " The last acknowledgement was " + WholeSeconds(consumer.now_ns - row.acked_at_ns) +
            " ago.";
  }
  return AboutConsumer(consumer, "max_ack_pending", std::move(text),
                       "Check that the workers acknowledge their messages. If they do, raise "
                       "max_ack_pending.");
}

Diagnosis BusyKeys(const ConsumerView& consumer) {
  Diagnosis out = AboutConsumer(
      consumer, "keys_busy", "Each undelivered message waits for an earlier one with the same key.",
      "A key moves one message at a time, so more workers do not help.");
  out.severity = Diagnosis::Severity::kInfo;
  return out;
}

}  // namespace

std::vector<Diagnosis> DiagnoseStuck(const ConsumerView& consumer) {
  const ConsumerRow& row = consumer.row;
  std::vector<Diagnosis> out;
  if (row.dead_letters && row.dead_letters->is_failing())
    out.push_back(FailingDeadLetters(consumer));
  if (row.order && row.order->is_full()) {
    out.push_back(FullWindow(consumer));
  } else if (row.order && row.order->has_blocked_key()) {
    out.push_back(BlockedKey(consumer));
  }
  return out;
}

std::vector<Diagnosis> ExplainWaiting(const ConsumerView& consumer) {
  const ConsumerRow& row = consumer.row;
  std::vector<Diagnosis> out = DiagnoseStuck(consumer);
  if (row.is_paused) {
    out.push_back(
        AboutConsumer(consumer, "paused", "It is paused, and delivers nothing.",
                      "Wait until the pause ends, or end it now (nats consumer resume)."));
  }
  if (LacksWorkers(consumer)) out.push_back(NoWorkers(consumer));
  const bool has_said_so = !out.empty() && out.front().kind == kDeadLettersFailing;
  if (row.is_at_max_ack_pending() && row.undelivered > 0 && !has_said_so)
    out.push_back(AtMaxAckPending(consumer));
  if (out.empty() && row.held() > 0 && row.held() >= row.undelivered)
    out.push_back(BusyKeys(consumer));
  return out;
}

}  // namespace martlet::jetstream
