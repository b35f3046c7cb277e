#include "jetstream/stream/waiting_answers.h"

#include "base/check.h"

namespace martlet::jetstream {

void WaitingAnswers::Add(Attempt attempt) {
  const uint64_t now = context_.engine.timers.now();
  if (size() < kAnswersMax) return waiting_.push_back({std::move(attempt), now + kWaitMs});
  const bool has_answered = attempt(/*is_last=*/true);
  CHECK(has_answered);
}

void WaitingAnswers::Try(bool ends) {
  constexpr uint64_t kAttemptMs = 20;
  for (; !empty(); waiting_.pop_front()) {
    const Waiting& first = waiting_.front();
    const bool is_last = ends || context_.engine.timers.now() >= first.deadline_ms;
    if (!first.attempt(is_last)) {
      CHECK(!is_last);
      if (!timer_.armed()) context_.engine.timers.Arm(timer_, kAttemptMs);
      return;
    }
    if (first.then) first.then();
  }
}

}  // namespace martlet::jetstream
