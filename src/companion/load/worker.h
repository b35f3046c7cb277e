// One thread of the load generator with its connections.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "companion/load/flood.h"
#include "companion/load/mix_traffic.h"
#include "companion/load/publisher.h"
#include "companion/load/requester.h"
#include "companion/load/role.h"
#include "companion/load/stream_role.h"
#include "companion/load/subscriber.h"

namespace martlet::load {

/// The roles of a worker: indices of publishers (requesters) and subscribers (responders).
struct Assignment {
  std::vector<uint32_t> publishers;
  std::vector<uint32_t> subscribers;
  int mix = 0;  // instead of these, the index of its mix
  int stuck = 0;
  bool churner = false;
  bool flood = false;
};

/// Distributes the roles of `plan` over its threads: publishers from the first thread on,
/// subscribers from the last. A queue group stays on one thread, because its members share a
/// ledger.
std::vector<Assignment> Assign(const Plan& plan);

/// A thread that creates its roles and runs them, phase by phase.
///
/// Thread:     constructed, joined and read on the caller's thread; everything else runs on its
///             own.
class Worker {
 public:
  /// Pins the thread to `cpu`, unless that is -1.
  Worker(RunState& run, Assignment assignment, int cpu);
  ~Worker() { Join(); }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  void Join();

  // For any thread during the run.
  uint64_t delivered() const { return delivered_.Get(); }
  /// Only for the mix, whose sizes vary.
  uint64_t delivered_bytes() const { return delivered_bytes_.Get(); }
  uint64_t churned() const { return churned_.Get(); }
  /// CPU seconds that the thread has used.
  double cpu_seconds();

  // After Join().
  const Recorder& recorder() const { return recorder_; }
  /// Counts missing messages as lost. The publishers' threads must have stopped as well.
  void CloseLedgers();
  const FaultBook& faults() const { return faults_; }
  const std::string& backend() const { return backend_; }
  uint64_t last_ns() const { return last_ns_; }
  /// The number of messages of each subscriber in a queue group.
  std::vector<uint64_t> DeliveredEach() const;

 private:
  void Main();
  void MakeRoles();
  void MakeStreamRoles();
  bool Await(client::Runtime& runtime, Phase phase, const std::vector<Role*>& roles);
  void Play(client::Runtime& runtime);
  int64_t Produce(uint64_t now);
  void Count();

  RunState& run_;
  Assignment assignment_;
  int cpu_;
  Recorder recorder_;
  FaultBook faults_;
  std::string backend_;
  std::optional<WorkerContext> context_;  // its runtime is destroyed when the thread ends
  std::vector<std::unique_ptr<SharedLedger>> groups_;
  std::vector<std::unique_ptr<Subscriber>> subscribers_;
  std::vector<std::unique_ptr<Requester>> requesters_;
  std::optional<StreamCheck> check_;  // of the readers among these
  std::vector<std::unique_ptr<StreamRole>> streamers_;
  std::vector<std::unique_ptr<Role>> others_;
  std::unique_ptr<MixTraffic> mix_;
  Churner* churner_ = nullptr;
  FloodSink* flood_ = nullptr;
  std::vector<Role*> listeners_;  // connect in kListen
  std::vector<Role*> producers_;  // connect in kConnect, produce in kRun
  base::Counter delivered_;
  base::Counter delivered_bytes_;
  base::Counter churned_;
  std::atomic<double> cpu_seconds_{-1};  // at its end
  uint64_t last_ns_ = 0;
  std::thread thread_;
};

}  // namespace martlet::load
