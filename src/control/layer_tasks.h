// The slow parts of TLS handshakes.
#pragma once

#include <memory>

#include "base/heap_trim.h"
#include "control/worker.h"
#include "delivery/shard_outbox.h"
#include "io/loop.h"
#include "shard/control_messages.h"

namespace martlet::control {

/// Runs tasks offloaded by connection layers on its own threads, and returns each to the shard
/// that it came from. A signature can take milliseconds, and thousands of clients may reconnect at
/// once.
///
/// Ownership:  borrows the control shard's loop and outbox.
/// Thread:     the control shard's.
/// Lifetime:   after Close() until closed(). The destructor waits for the tasks that have begun,
///             because they use OpenSSL, which exit() may tear down.
class LayerTasks {
 public:
  LayerTasks(io::Loop& loop, delivery::ShardOutbox& outbox);

  /// Takes ownership of the task in the record.
  void Run(const shard::LayerTaskRecord& record);
  /// Returns to the system what handshakes have allocated and shards have freed. Only the thread
  /// that owns a heap can do that.
  void TrimHeaps() { worker_.RunOnEachThread(base::TrimHeap); }
  bool is_trimming() const { return worker_.has_tasks_due(); }
  /// From now on nothing is handed back.
  void Close();
  bool closed() const { return closing_ && !ready_.in_flight(); }

 private:
  struct Job {
    shard::LayerTaskRecord record;
    std::shared_ptr<transport::Layer::Task> task;
  };

  static Job Work(const Job& job);
  void OnReady(const io::Completion& done);

  io::Loop& loop_;
  delivery::ShardOutbox& outbox_;
  Worker<Job, Job> worker_;
  bool closing_ = false;
  io::Operation ready_ = io::Operation::Bind<&LayerTasks::OnReady>(this);
};

}  // namespace martlet::control
