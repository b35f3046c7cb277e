// Answers that wait for something outside the stream's turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <utility>

#include "base/timer_wheel.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// Tries them in order, in each turn and at least every 20 ms. Unlike a job, a waiting answer does
/// not keep the stream busy.
///
/// Ownership: its stream's. A leader that resigns drops the answers, and its successor gives them.
/// Thread:    that of the engine.
/// Bound:     kAnswersMax, each for kWaitMs. The last attempt comes at either bound.
class WaitingAnswers {
 public:
  static constexpr size_t kAnswersMax = 16384;
  /// Below the 5 s for which most clients wait.
  static constexpr uint64_t kWaitMs = 4000;

  /// Returns whether it has answered, which it must if it `is_last`.
  using Attempt = std::function<bool(bool is_last)>;

  explicit WaitingAnswers(Context& context) : context_(context) {}

  bool empty() const { return waiting_.empty(); }
  size_t size() const { return waiting_.size(); }
  void Add(Attempt attempt);
  /// Calls `then` when the one that was added last has been answered.
  void AfterLast(std::function<void()> then) { waiting_.back().then = std::move(then); }
  /// At the end of each turn.
  void Continue() {
    if (!empty()) Try(/*ends=*/false);
  }
  /// Gives all their last attempts.
  void End() { Try(/*ends=*/true); }

 private:
  struct Waiting {
    Attempt attempt;
    uint64_t deadline_ms = 0;
    std::function<void()> then = {};
  };

  void Try(bool ends);

  Context& context_;
  std::list<Waiting> waiting_;
  // Not one of the strand's, which stand still while an upgrade waits for these answers.
  base::Timer timer_ = base::Timer::Bind<&Context::WantWork>(&context_);
};

}  // namespace martlet::jetstream
