// Runs jobs that block, and continues each on the control shard.
#pragma once

#include <cstddef>
#include <functional>

#include "control/jobs/worker.h"
#include "io/loop.h"

namespace martlet::control {

/// With one thread, jobs and their continuations keep their order.
///
/// Thread: the control shard's; a job runs on another one.
/// Bound:  that of the callers, who ask for bytes().
class JobThreads {
 public:
  using Then = std::function<void()>;
  using Job = std::function<Then()>;

  JobThreads(io::Loop& loop, const char* name, size_t threads, OpenWork open_work)
      : loop_(loop), worker_(name, &JobThreads::Work, threads, open_work) {}

  /// The job counts for `bytes` until its continuation has run.
  void Run(size_t bytes, Job job);
  size_t bytes() const { return bytes_; }

  /// No continuation runs after it.
  void Close();
  bool closed() const { return !ready_.in_flight(); }

 private:
  struct Question {
    size_t bytes;
    Job job;
  };
  struct Answer {
    size_t bytes;
    Then then;
  };

  static Answer Work(const Question& question) { return {question.bytes, question.job()}; }
  void OnReady(const io::Completion& done);

  io::Loop& loop_;
  Worker<Question, Answer> worker_;
  size_t bytes_ = 0;
  bool closing_ = false;
  io::Operation ready_ = io::Operation::Bind<&JobThreads::OnReady>(this);
};

}  // namespace martlet::control
