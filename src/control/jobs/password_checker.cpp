#include "control/jobs/password_checker.h"

#include <memory>
#include <utility>

#include "auth/bcrypt.h"
#include "base/cpu_quota.h"
#include "base/cpus.h"

namespace martlet::control {

PasswordChecker::PasswordChecker(io::Loop& loop, const base::TimerWheel& timers,
                                 delivery::ShardOutbox& outbox)
    : loop_(loop),
      timers_(timers),
      outbox_(outbox),
      threads_max_(base::ComputingThreadsMax(base::AllowedCpus().size(), base::CpuQuota())),
      worker_("logins", &PasswordChecker::Compare, threads_max_, OpenWork::kAbandon,
              Scheduling::kBatch) {}

PasswordChecker::Result PasswordChecker::Compare(
    const auth::PasswordQueue::Comparison& comparison) {
  return {comparison.key, auth::MatchesBcrypt(comparison.password, comparison.hash)};
}

void PasswordChecker::Ask(const session::CheckPasswordRecord& record) {
  const std::unique_ptr<auth::PasswordQueue::Question> question(record.question);
  if (closing_) return;
  const auth::PasswordQueue::Asker asker = question->asker;
  if (queue_.Ask(std::move(*question), timers_.now())) return Answer(asker, true);
  if (!ready_.in_flight()) loop_.PollReadable(ready_, worker_.ready_fd());
  StartMore();
}

void PasswordChecker::StartMore() {
  while (in_work_ < threads_max_) {
    auto next = queue_.Next(timers_.now());
    if (!next) return;
    worker_.Ask(*std::move(next));
    ++in_work_;
  }
}

void PasswordChecker::OnReady(const io::Completion& done) {
  for (const Result& result : worker_.TakeAnswers()) {
    --in_work_;
    for (const auto& asker : queue_.Finish(result.key, result.right)) Answer(asker, result.right);
  }
  if (closing_) return;
  StartMore();
  if (!done.more) loop_.PollReadable(ready_, worker_.ready_fd());
}

void PasswordChecker::Answer(const auth::PasswordQueue::Asker& asker, bool right) {
  outbox_.SendPlain(asker.shard, session::PasswordCheckedRecord{
                                     .right = right, .client = asker.client, .check = asker.check});
}

void PasswordChecker::Close() {
  closing_ = true;
  if (ready_.in_flight()) loop_.Cancel(ready_);
}

}  // namespace martlet::control
