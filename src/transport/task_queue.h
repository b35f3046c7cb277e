// The order in which waiting parts of handshakes run.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "transport/layer.h"

namespace martlet::transport {

/// When more peers connect than can be served within their timeout, a plain queue serves each one
/// just as it gives up, and nobody gets in. So
/// - nothing runs for a connection that has closed;
/// - the lanes take turns, and new clients get the shortest, so that what has begun also ends;
/// - a lane that is kBacklogMs behind serves the newest first, who still has time.
///
/// A `Job` has a member `task` that points to a Layer::Task.
///
/// Bound:  a job for each connection, and as many again of closed ones.
/// Thread: one. Pure.
template <class Job>
class TaskQueue {
 public:
  static constexpr uint64_t kBacklogMs = 250;

  void Push(Job job, uint64_t now_ms) {
    if (pushes_until_sweep_-- == 0) {
      for (Entries& lane : lanes_)
        std::erase_if(lane, [](const Entry& entry) { return entry.job.task->is_abandoned(); });
      pushes_until_sweep_ = size();
    }
    Entries& lane = lanes_[static_cast<size_t>(job.task->lane)];
    lane.push_back({std::move(job), now_ms});
  }

  std::optional<Job> Pop(uint64_t now_ms) {
    for (size_t tries = 0; tries < kTurns.size(); ++tries) {
      Entries& lane = lanes_[static_cast<size_t>(kTurns[turn_])];
      turn_ = (turn_ + 1) % kTurns.size();
      while (!lane.empty() && lane.front().job.task->is_abandoned()) lane.pop_front();
      while (!lane.empty() && lane.back().job.task->is_abandoned()) lane.pop_back();
      if (lane.empty()) continue;
      const bool is_behind = now_ms >= lane.front().since_ms + kBacklogMs;
      Job job = std::move(is_behind ? lane.back().job : lane.front().job);
      is_behind ? lane.pop_back() : lane.pop_front();
      return job;
    }
    return std::nullopt;
  }

  size_t size() const { return lanes_[0].size() + lanes_[1].size() + lanes_[2].size(); }

 private:
  using Lane = Layer::Task::Lane;
  struct Entry {
    Job job;
    uint64_t since_ms;
  };
  using Entries = std::deque<Entry>;

  // No lane can starve another, because strangers can fill each of them.
  static constexpr std::array kTurns = {Lane::kServer, Lane::kBegun, Lane::kServer, Lane::kBegun,
                                        Lane::kServer, Lane::kBegun, Lane::kNew};

  std::array<Entries, 3> lanes_;
  size_t turn_ = 0;
  size_t pushes_until_sweep_ = 0;
};

}  // namespace martlet::transport
