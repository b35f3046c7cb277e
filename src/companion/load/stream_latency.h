// Measures from a publish to its delivery by a consumer.
#pragma once

#include <string>
#include <vector>

#include "companion/load/schedule.h"
#include "companion/load/stream_role.h"

namespace martlet::load {

/// Publishes on schedule, and pulls and acknowledges the same messages.
///
/// Bound: Plan::depth undelivered messages. Later ones wait, which counts as their latency.
class StreamLatency final : public StreamRole {
 public:
  StreamLatency(WorkerContext& context, uint32_t index);

  int64_t Produce(uint64_t now) override;
  void OnInput(client::Connection& connection) override;
  void CloseLedger() override { ledger_.Close(index_, state_.sent.Get()); }

 protected:
  void Prepare() override;

 private:
  void Publish(uint64_t due, uint64_t now);
  void Pull();
  void Take(const proto::Message& message, uint64_t now);

  const std::string inbox_;
  const std::string ack_inbox_ = inbox_ + ".ack";
  OrderedLedger ledger_;
  Arrivals arrivals_;
  int64_t next_ns_ = arrivals_.Next();
  int requested_ = 0;
  std::vector<uint64_t> due_ns_;  // by number % depth
  std::string body_;
};

}  // namespace martlet::load
