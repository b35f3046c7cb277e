#include "control/jobs/password_threads.h"

#include <utility>

#include "auth/bcrypt.h"

namespace martlet::control {

PasswordThreads::PasswordThreads(const char* name, size_t threads_max, Scheduling scheduling,
                                 size_t crowd_max)
    : threads_max_(threads_max),
      queue_(crowd_max),
      worker_(name, &PasswordThreads::Compare, threads_max, OpenWork::kAbandon, scheduling) {}

PasswordThreads::Result PasswordThreads::Compare(
    const auth::PasswordQueue::Comparison& comparison) {
  return {comparison.key, auth::MatchesBcrypt(comparison.password, comparison.hash) ||
                              auth::MatchesBcrypt(comparison.password, comparison.alternate_hash)};
}

bool PasswordThreads::Ask(auth::PasswordQueue::Question question) {
  if (queue_.Ask(std::move(question))) return true;
  StartMore();
  return false;
}

void PasswordThreads::StartMore() {
  while (in_work_ < threads_max_) {
    auto next = queue_.Next();
    if (!next) return;
    worker_.Ask(*std::move(next));
    ++in_work_;
  }
}

std::vector<auth::PasswordQueue::Answer> PasswordThreads::TakeAnswers() {
  std::vector<auth::PasswordQueue::Answer> answers;
  for (const Result& result : worker_.TakeAnswers()) {
    --in_work_;
    for (const auto& answer : queue_.Finish(result.key, result.right)) answers.push_back(answer);
  }
  StartMore();
  return answers;
}

}  // namespace martlet::control
