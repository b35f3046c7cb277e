#include "control/jobs/password_checker.h"

#include <memory>
#include <utility>

#include "base/cpu_quota.h"
#include "base/cpus.h"

namespace martlet::control {
namespace {

// At the usual cost, a thread needs minutes for so many.
constexpr size_t kPasswordCrowdMax = 1024;

}  // namespace

PasswordChecker::PasswordChecker(io::Loop& loop, delivery::ShardOutbox& outbox)
    : loop_(loop),
      outbox_(outbox),
      threads_("logins", base::ComputingThreadsMax(base::AllowedCpus().size(), base::CpuQuota()),
               Scheduling::kBatch, kPasswordCrowdMax) {}

void PasswordChecker::Ask(const session::CheckPasswordRecord& record) {
  const std::unique_ptr<auth::PasswordQueue::Question> question(record.question);
  if (closing_) return;
  const auth::PasswordQueue::Asker asker = question->asker;
  if (threads_.Ask(std::move(*question)))
    return Send({asker, auth::PasswordQueue::Outcome::kRight});
  if (!ready_.in_flight()) loop_.PollReadable(ready_, threads_.ready_fd());
}

void PasswordChecker::OnReady(const io::Completion& done) {
  if (closing_) return;
  for (const auth::PasswordQueue::Answer& answer : threads_.TakeAnswers()) Send(answer);
  if (!done.more) loop_.PollReadable(ready_, threads_.ready_fd());
}

void PasswordChecker::Send(const auth::PasswordQueue::Answer& answer) {
  const auth::PasswordQueue::Asker& asker = answer.asker;
  outbox_.SendPlain(asker.shard,
                    session::PasswordCheckedRecord{
                        .outcome = answer.outcome, .client = asker.client, .check = asker.check});
}

void PasswordChecker::Close() {
  closing_ = true;
  if (ready_.in_flight()) loop_.Cancel(ready_);
}

}  // namespace martlet::control
