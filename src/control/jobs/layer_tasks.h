// The slow parts of TLS handshakes.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "base/heap_trim.h"
#include "base/log.h"
#include "control/jobs/worker.h"
#include "delivery/shard_outbox.h"
#include "io/loop.h"
#include "shard/control_messages.h"
#include "transport/responder_load.h"
#include "transport/task_queue.h"

namespace martlet::control {

/// Runs tasks offloaded by connection layers on its own threads, and returns each to the shard
/// that it came from. A signature can take milliseconds, and thousands of clients may reconnect at
/// once. Tasks that wait for another machine (an OCSP responder) have other threads, and each
/// machine gets only some of those, so that a silent one delays nobody who does not need it.
/// TaskQueue decides the order of both kinds.
///
/// Ownership:  borrows the control shard's loop, outbox and log.
/// Bound:      kQueuedMax tasks for each machine wait for a thread; more of clients go back without
/// a
///             run.
/// Thread:     the control shard's.
/// Lifetime:   after Close() until closed(). The destructor waits for the tasks that have begun,
///             because they use OpenSSL, which exit() may tear down, but not for another
///             machine.
class LayerTasks {
 public:
  static constexpr size_t kQueuedMax = 8192;

  LayerTasks(io::Loop& loop, delivery::ShardOutbox& outbox, base::Log& log);

  /// Takes ownership of the task in the record.
  void Run(const shard::LayerTaskRecord& record);
  /// Returns to the system what handshakes have allocated and shards have freed. Only the thread
  /// that owns a heap can do that.
  void TrimHeaps() { worker_.RunOnEachThread(base::TrimHeap); }
  bool is_trimming() const { return worker_.has_tasks_due(); }
  /// From now on nothing is handed back.
  void Close();
  bool closed() const { return closing_ && !ready_.in_flight() && !waited_.in_flight(); }

 private:
  struct Job {
    shard::LayerTaskRecord record;
    std::shared_ptr<transport::Layer::Task> task;
    std::string awaited = {};  // as the task said before it ran
  };
  struct Machine {
    size_t running = 0;
    transport::TaskQueue<Job> queued;
    std::shared_ptr<transport::ResponderLoad> load = std::make_shared<transport::ResponderLoad>();
  };

  static Job Work(const Job& job);
  void OnReady(const io::Completion& done);
  void OnWaited(const io::Completion& done);
  void StartComputing();
  void StartQueued(const std::string& awaited);
  void HandBack(const Job& job);

  io::Loop& loop_;
  delivery::ShardOutbox& outbox_;
  base::Log& log_;
  const size_t computing_threads_;
  const size_t threads_per_machine_;
  transport::TaskQueue<Job> queued_;  // for worker_
  size_t computing_ = 0;              // jobs that worker_ has
  Worker<Job, Job> worker_;
  Worker<Job, Job> waiter_;
  std::map<std::string, Machine> machines_;  // those that are awaited or overloaded
  bool closing_ = false;
  io::Operation ready_ = io::Operation::Bind<&LayerTasks::OnReady>(this);
  io::Operation waited_ = io::Operation::Bind<&LayerTasks::OnWaited>(this);
};

}  // namespace martlet::control
