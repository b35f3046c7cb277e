#include "jetstream/overview/consumer_diagnoses.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "jetstream/overview/queue_metrics.h"
#include "jetstream/overview/stream_listing.h"
#include "jetstream/overview/stuck_consumers.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {
namespace {

constexpr int64_t kDiagnosedAtNs = 1'700'000'000 * kSecondNs;

ConsumerView ViewOfRow(const ConsumerRow& row) { return {"APP", "S", row, kDiagnosedAtNs}; }

std::string CausesOfRow(const ConsumerRow& row) {
  std::string kinds;
  for (const metrics::Diagnosis& one : ExplainWaiting(ViewOfRow(row)))
    kinds += (kinds.empty() ? "" : " ") + std::string(one.kind);
  EXPECT_EQ(row.is_stuck(), !DiagnoseStuck(ViewOfRow(row)).empty());
  return kinds;
}

ConsumerRow OrderedRow(uint64_t held, uint64_t deliveries) {
  return {.name = "c",
          .undelivered = held,
          .unacknowledged = 1,
          .waiting = 1,
          .order = OrderRow{.held = held,
                            .window = 1000,
                            .largest_held = held,
                            .blocking_sequence = 7,
                            .blocking_deliveries = deliveries}};
}

ConsumerRow FailingRow(uint64_t dying) {
  return {.name = "c",
          .undelivered = 1,
          .unacknowledged = dying,
          .waiting = 1,
          .max_ack_pending = 10,
          .dead_letters = DeadLetterRow{.dying = dying,
                                        .error = "no stream listens",
                                        .failing_since_ns = kDiagnosedAtNs - 90 * kSecondNs}};
}

TEST(ConsumerDiagnoses, AKeyIsBlockedOnlyWithManyMessagesAndDeliveries) {
  EXPECT_EQ(CausesOfRow(OrderedRow(99, 50)), "keys_busy");
  EXPECT_EQ(CausesOfRow(OrderedRow(999, 2)), "keys_busy");
  EXPECT_EQ(CausesOfRow(OrderedRow(100, 3)), "key_blocked");
}

TEST(ConsumerDiagnoses, AFullWindowNamesTheMessageThatBlocksTheLargestKey) {
  const auto found = DiagnoseStuck(ViewOfRow(OrderedRow(1000, 4)));
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].text,
            "Consumer c of stream S (account APP) reads no further: its order window is full with "
            "1000 held messages. The largest key has 1000 messages behind sequence 7, "
            "which has been delivered 4 times.");
  EXPECT_TRUE(found[0].fix.starts_with("Find out why the workers do not finish sequence 7"));
  EXPECT_TRUE(DiagnoseStuck(ViewOfRow(OrderedRow(1000, 1))).at(0).fix.starts_with("A key moves"));
}

TEST(ConsumerDiagnoses, NamesAndErrorsCannotSteerATerminalOrFillThePage) {
  ConsumerRow row = OrderedRow(100, 3);
  row.dead_letters = FailingRow(1).dead_letters;
  row.name = row.dead_letters->error = "\x1b[2J\n\xff" + std::string(100'000, 'x');
  const auto found = DiagnoseStuck(ViewOfRow(row));
  ASSERT_EQ(found.size(), 2U);
  for (const metrics::Diagnosis& one : found) {
    EXPECT_EQ((one.text + one.fix).find_first_of("\x1b\n\xff"), std::string::npos);
    EXPECT_LT(one.text.size() + one.fix.size(), 1500U);
  }
}

TEST(ConsumerDiagnoses, FailingDeadLettersAreAnErrorOnceTheConsumerHasStopped) {
  EXPECT_EQ(CausesOfRow(FailingRow(0)), "");
  const metrics::Diagnosis going = DiagnoseStuck(ViewOfRow(FailingRow(1))).at(0);
  EXPECT_EQ(going.severity_name(), "warning");
  EXPECT_EQ(going.text,
            "Consumer c of stream S (account APP) cannot store its dead letters: no stream "
            "listens. This began at 2023-11-14T22:11:50Z, 1m30s ago. It keeps 1 dying message, and "
            "goes on until it reaches max_ack_pending (10).");
  const metrics::Diagnosis stopped = DiagnoseStuck(ViewOfRow(FailingRow(10))).at(0);
  EXPECT_EQ(stopped.severity_name(), "error");
  EXPECT_TRUE(stopped.text.ends_with("has stopped at max_ack_pending (10)."));
  EXPECT_EQ(CausesOfRow(FailingRow(10)), "dead_letters_failing");
}

TEST(ConsumerDiagnoses, AWorkerThatIsBusyOrBetweenPullsIsNotMissing) {
  ConsumerRow row = {.undelivered = 5, .ack_wait_ns = 30 * kSecondNs};
  EXPECT_EQ(CausesOfRow(row), "no_workers");
  row.acked_at_ns = kDiagnosedAtNs - kSecondNs;
  EXPECT_EQ(CausesOfRow(row), "");
  row.acked_at_ns = kDiagnosedAtNs - 20 * kSecondNs;
  EXPECT_EQ(CausesOfRow(row), "no_workers");
  row.unacknowledged = 1;
  EXPECT_EQ(CausesOfRow(row), "");
  EXPECT_EQ(CausesOfRow({}), "");
}

TEST(ConsumerDiagnoses, IntendedCausesAreExplainedButNoProblem) {
  ConsumerRow row = {.undelivered = 1, .unacknowledged = 2, .max_ack_pending = 2, .is_push = true};
  row.is_paused = true;
  EXPECT_EQ(CausesOfRow(row), "paused no_workers max_ack_pending");
  EXPECT_FALSE(row.is_stuck());
  row.is_paused = false;
  row.is_bound = true;
  row.max_ack_pending = -1;
  EXPECT_EQ(CausesOfRow(row), "");
}

TEST(StuckConsumers, TheGravestOfAllServersAreNamedAndTheRestCounted) {
  StuckConsumers own;
  StuckConsumers other;
  for (uint64_t i = 0; i < 50; ++i)
    (i % 2 == 0 ? own : other).Add(ViewOfRow(OrderedRow(100 + i, 3)));
  other.Add(ViewOfRow(FailingRow(10)));
  StuckConsumers received;
  ASSERT_TRUE(FromWire(ToWire(other), received));
  own.Add(received);
  std::vector<metrics::Diagnosis> found;
  own.AppendTo(found);
  ASSERT_EQ(found.size(), StuckConsumers::kNamedMax + 1);
  EXPECT_EQ(found[0].kind, "dead_letters_failing");
  EXPECT_EQ(found[0].account + found[0].stream + found[0].consumer, "APPSc");
  EXPECT_NE(found[1].text.find("149 messages"), std::string::npos);
  EXPECT_EQ(found.back().text, "Consumers have more such problems: 35.");
}

TEST(LimitRows, AStuckConsumerAndItsStreamComeBeforeThoseWithMoreLag) {
  std::vector<StreamRow> rows = {
      {.name = "lags", .consumer_lag = 900, .consumers = {{.undelivered = 900}}},
      {.name = "stuck", .consumer_lag = 2, .consumers = {{.undelivered = 1}, FailingRow(1)}}};
  LimitRows(rows, 1, 2);
  ASSERT_EQ(rows.size(), 1U);
  ASSERT_EQ(rows[0].consumers.size(), 1U);
  EXPECT_TRUE(rows[0].consumers[0].is_stuck());
}

TEST(QueueMetrics, OnlyConsumersWithAFeatureHaveItsSeries) {
  std::string text;
  metrics::Exposition out(text);
  WriteQueueRows({{.account = "A", .name = "S", .consumers = {{.name = "plain"}, FailingRow(1)}}},
                 kDiagnosedAtNs, out);
  EXPECT_NE(text.find(R"(_failing_seconds{account="A",stream="S",consumer="c"} 90)"), text.npos);
  EXPECT_EQ(text.find("plain"), text.npos);
  EXPECT_EQ(text.find("martlet_consumer_held_messages{"), text.npos);
}

}  // namespace
}  // namespace martlet::jetstream
