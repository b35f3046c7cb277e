// Receives and checks messages, and measures their latency.
#pragma once

#include <deque>

#include "companion/load/role.h"

namespace martlet::load {

/// One subscriber, either alone or in a queue group. The members of a group share a ledger and
/// therefore a thread.
///
/// Only new messages count as received. This number opens the publishers' windows.
class Subscriber final : public Role {
 public:
  /// `group` is the common ledger of the members, or null for a single subscriber.
  Subscriber(WorkerContext& context, uint32_t index, SharedLedger* group);

  void OnInput(client::Connection& connection) override;

  uint64_t delivered() const { return delivered_; }
  /// The arrival of the last message; 0: none yet.
  uint64_t last_ns() const { return last_ns_; }
  /// Counts missing messages as lost. Call it after the threads have stopped.
  void CloseLedger();

 protected:
  void Prepare() override;

 private:
  void Take(const proto::Message& message);
  void Time(const Head& head);
  bool SubjectIs(std::string_view subject, uint32_t stream);

  uint32_t index_;
  uint32_t first_publisher_;  // the first of those it receives from
  uint32_t publisher_count_;
  OrderedLedger ledger_;
  RisingLedger rising_;
  SharedLedger* group_;
  std::vector<base::Counter>& received_;  // from each of its publishers
  uint64_t delivered_ = 0;
  uint64_t last_ns_ = 0;
  bool timed_;
  std::string subject_;  // scratch
};

/// Subscribes like the others but never reads: a slow consumer for the server. It cannot see that
/// the server has closed the connection, because the end is behind the unread data. So it
/// reconnects after Plan::stuck_for, if that is set.
class StuckSubscriber final : public Role {
 public:
  explicit StuckSubscriber(WorkerContext& context) : Role(context, context.run.peer) {}
  int64_t Produce(uint64_t now) override;
  void OnPong(client::Connection& connection, uint64_t number) override;
  /// The server is expected to close this connection.
  void OnClosed(client::Connection&, const absl::Status&) override {}
  void OnError(client::Connection&, std::string_view) override {}

 protected:
  void Prepare() override;
};

/// Subscribes and unsubscribes continuously, on subjects without messages.
class Churner final : public Role {
 public:
  explicit Churner(WorkerContext& context) : Role(context, context.run.peer) {}
  int64_t Produce(uint64_t now) override;
  void OnPong(client::Connection& connection, uint64_t number) override;
  /// The number of pairs that the server has processed. Thread: any.
  const base::Counter& pairs() const { return pairs_; }

 private:
  struct Mark {
    uint64_t ping = 0;
    uint64_t pairs = 0;
  };
  uint64_t begun_ = 0;
  base::Counter pairs_;
  std::deque<Mark> marks_;
};

}  // namespace martlet::load
