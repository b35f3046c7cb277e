// One connection with a task in a run.
#pragma once

#include <cstdint>

#include "companion/client/connection.h"
#include "companion/client/runtime.h"
#include "companion/load/ledger.h"
#include "companion/load/recorder.h"
#include "companion/load/run_state.h"

namespace martlet::load {

/// The data that the roles of a worker thread share.
struct WorkerContext {
  RunState& run;
  client::Runtime& runtime;
  Recorder& recorder;
  FaultBook& faults;
};

/// The base class of publishers, subscribers, requesters and others. It handles the events of its
/// own connection.
///
/// Thread:     its worker's.
class Role : public client::Connection::Handler {
 public:
  static constexpr int64_t kWhenSomethingHappens = INT64_MAX;

  Role(WorkerContext& context, const client::Peer& peer,
       const client::ConnectionOptions& options = {})
      : context_(context), connection_(context.runtime, peer, options, *this) {}
  virtual ~Role() = default;
  Role(const Role&) = delete;
  Role& operator=(const Role&) = delete;

  void Open() { connection_.Open(); }
  void Close() { connection_.Close(); }
  /// Whether it is connected and the server has confirmed its subscriptions.
  bool prepared() const { return prepared_; }

  /// Called in each turn of kRun. Sends pending messages and returns the time in nanoseconds until
  /// the next call: 0 means at once, kWhenSomethingHappens after any event.
  virtual int64_t Produce(uint64_t /*now*/) { return kWhenSomethingHappens; }

  void OnReady(client::Connection&) override {
    Prepare();
    connection_.Ping();
  }
  void OnPong(client::Connection&, uint64_t /*number*/) override { prepared_ = true; }
  void OnInput(client::Connection& connection) override {
    proto::Message message;
    while (connection.Next(message)) {
    }
  }
  void OnClosed(client::Connection&, const absl::Status& why) override {
    if (!why.ok()) context_.run.Fail(why);
  }
  void OnError(client::Connection&, std::string_view text) override {
    context_.run.Fail(absl::UnavailableError("the server says: " + std::string(text)));
  }

 protected:
  /// Subscribes if it is a subscriber.
  virtual void Prepare() {}

  const Plan& plan() const { return context_.run.plan; }
  WorkerContext& context_;
  client::Connection connection_;
  bool prepared_ = false;
};

}  // namespace martlet::load
