// The clients of a stream in a run.
#pragma once

#include <string>
#include <vector>

#include "companion/load/role.h"
#include "companion/load/stream_book.h"

namespace martlet::load {

/// The interface between a worker and each client of a stream.
class StreamRole : public Role {
 public:
  StreamRole(WorkerContext& context, uint32_t index)
      : Role(context, context.run.peer),
        names_(plan()),
        index_(index),
        state_(*context.run.publishers[index]) {}

  /// The number of messages that were acknowledged or received. Thread: any.
  const base::Counter& delivered() const { return delivered_; }
  /// Counts what is missing as lost. Call it after the threads have stopped.
  virtual void CloseLedger() = 0;

 protected:
  const StreamNames names_;
  const uint32_t index_;
  PublisherState& state_;
  base::Counter delivered_;
};

/// Sends requests, with up to Plan::depth of them unanswered, and checks that each gets one answer.
class StreamRequester : public StreamRole {
 public:
  StreamRequester(WorkerContext& context, uint32_t index, const std::string& who);

  int64_t Produce(uint64_t now) override;
  void OnInput(client::Connection& connection) override;
  void CloseLedger() override { ledger_.Close(index_, state_.sent.Get()); }

 protected:
  void Prepare() override;
  /// Writes request `number`, which is to be answered on `inbox`.
  virtual void Ask(uint64_t number, std::string_view inbox) = 0;
  /// Checks the answer to request `number`. Returns the sequence of its message in the stream, or 0
  /// after it has reported what is wrong.
  virtual uint64_t Check(const proto::Message& message, uint64_t number) = 0;

  StreamBook::Client& book() { return context_.run.book->clients[index_]; }
  const std::string who_;  // for faults: "client 3"

 private:
  void Take(const proto::Message& message, uint64_t now);

  const std::string inbox_;  // "_INBOX.<who>."
  OrderedLedger ledger_;
  uint64_t left_;                   // remaining requests; UINT64_MAX: until the end of the run
  uint64_t last_sequence_ = 0;      // of the stream
  std::vector<uint64_t> began_ns_;  // when each unanswered request was sent, by number % depth
};

/// Publishes to the stream, and records acknowledged messages in the book.
class StreamPublisher final : public StreamRequester {
 public:
  StreamPublisher(WorkerContext& context, uint32_t index);

 protected:
  void Ask(uint64_t number, std::string_view inbox) override;
  uint64_t Check(const proto::Message& message, uint64_t number) override;

 private:
  const std::string sizes_;      // " 128\r\n" and the headers
  const std::string plain_ack_;  // how an acknowledgment begins that says nothing special
};

/// Gets each key that this client has put, once.
class BucketReader final : public StreamRequester {
 public:
  BucketReader(WorkerContext& context, uint32_t index);
  void CloseLedger() override;

 protected:
  void Ask(uint64_t number, std::string_view inbox) override;
  uint64_t Check(const proto::Message& message, uint64_t number) override;

 private:
  const std::string before_;  // "PUB $JS.API.DIRECT.GET.KV_B."
  uint64_t places_ = 0;       // see StreamBook
};

/// The checks that all readers of one stream share. The readers run on one thread.
class StreamCheck {
 public:
  StreamCheck(const StreamBook& book, FaultBook& faults);

  /// Whether the message is new.
  bool Take(const Head& head, uint64_t sequence);
  /// Compares with the book. Call it after the threads have stopped.
  void Close();

 private:
  const StreamBook& book_;
  FaultBook& faults_;
  SharedLedger ledger_;
  std::vector<uint64_t> places_;  // by client that has published them
};

/// Receives its share of the stream's messages from the consumer that all readers have in common,
/// and acknowledges them.
class StreamReader final : public StreamRole {
 public:
  StreamReader(WorkerContext& context, uint32_t index, StreamCheck& check);

  int64_t Produce(uint64_t now) override;
  void OnInput(client::Connection& connection) override;
  void OnPong(client::Connection& connection, uint64_t number) override;
  void CloseLedger() override {}

  static constexpr char kConsumer[] = "martlet-bench";
  static std::string PullSubject(const StreamNames& names) {
    return "$JS.API.CONSUMER.MSG.NEXT." + names.stream() + "." + kConsumer;
  }

 protected:
  void Prepare() override;

 private:
  void Take(const proto::Message& message);
  void Request(uint64_t count, uint64_t now);

  StreamCheck& check_;
  RisingLedger rising_;
  const std::string inbox_;
  uint64_t left_;               // messages that were not requested yet
  uint64_t requested_ = 0;      // and have not come yet
  uint64_t requested_ns_ = 0;   // when the last request was sent
  uint64_t last_sequence_ = 0;  // of the stream
  uint64_t last_ping_ = 0;      // sent after the last acknowledgment; 0: not yet
};

}  // namespace martlet::load
