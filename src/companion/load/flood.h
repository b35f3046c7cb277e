// Large messages between two connections, in parallel to the measured load.
#pragma once

#include <cstdint>

#include "companion/load/role.h"

namespace martlet::load {

/// Receives and checks these messages.
class FloodSink final : public Role {
 public:
  explicit FloodSink(WorkerContext& context);

  void OnInput(client::Connection& connection) override;
  /// Counts missing messages as lost. Call it after the threads have stopped.
  void CloseLedger() { ledger_.Close(0, context_.run.flood_sent.Get()); }
  const Contents& contents() const { return contents_; }

 protected:
  void Prepare() override;

 private:
  Contents contents_;
  OrderedLedger ledger_;
};

/// Publishes them at a fixed rate. Only a few are in flight at a time, so that a server without
/// room for the measured messages is slow but within its limits. A server that cannot carry this
/// rate gets fewer, and the flood's figure shows that.
class Flooder final : public Role {
 public:
  Flooder(WorkerContext& context, const FloodSink& sink);

  int64_t Produce(uint64_t now) override;

 private:
  const Contents& contents_;
  std::string before_;  // the control line before each payload
};

}  // namespace martlet::load
