// Finds out why this server would not return after a restart.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/timer_wheel.h"
#include "cluster/mesh.h"
#include "metrics/diagnosis.h"
#include "ops/command_line.h"
#include "preflight/start_check.h"

namespace martlet::control {

/// Adds a reason if only servers that are down could introduce this one to its cluster again.
void DiagnoseSeeds(const cluster::Mesh& mesh, const cluster::Settings& settings, uint64_t now_ms,
                   std::vector<metrics::Diagnosis>& out);

/// Reads the configuration as the next start would, on a thread, because a disk may hang. Each
/// answer comes from a check that began after its question.
///
/// Thread:   the control shard's.
/// Lifetime: the destructor waits for a check that runs.
/// Bound:    one check at a time, and kWaitingMax questions. After kTimeoutMs, or beyond that
///           number, the answer is a reason of the kind `unknown`.
class RestartCheck {
 public:
  static constexpr size_t kWaitingMax = 32;
  static constexpr uint64_t kTimeoutMs = 4000;

  using Reasons = std::vector<metrics::Diagnosis>;
  using Then = std::function<void(Reasons)>;

  RestartCheck(ops::Invocation invocation, base::TimerWheel& timers, base::Log& log,
               std::function<preflight::Predecessor()> describe_server)
      : invocation_(std::move(invocation)),
        timers_(timers),
        log_(log),
        describe_server_(std::move(describe_server)) {}
  ~RestartCheck();

  /// Calls `then` once, unless Forget() or Close() comes first.
  void Ask(const void* asker, Then then);
  void Forget(const void* asker);
  void Close();

 private:
  static constexpr uint64_t kPollMs = 10;

  struct Question {
    const void* asker;
    uint64_t check;  // the number of the first that may answer it
    uint64_t deadline_ms;
    Then then;
  };

  void Begin();
  void OnTimer();

  const ops::Invocation invocation_;
  base::TimerWheel& timers_;
  base::Log& log_;
  const std::function<preflight::Predecessor()> describe_server_;
  std::vector<Question> waiting_;  // the oldest first
  uint64_t begun_ = 0;
  uint64_t ended_ = 0;
  std::thread thread_;
  std::atomic<bool> is_done_ = false;  // only a hint: the join orders the next two
  Reasons reasons_;                    // the thread's while it runs, like the next
  std::string file_error_;
  std::string logged_error_;
  base::Timer timer_ = base::Timer::Bind<&RestartCheck::OnTimer>(this);
};

}  // namespace martlet::control
