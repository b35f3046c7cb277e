#include "control/jobs/job_threads.h"

#include <utility>

namespace martlet::control {

void JobThreads::Run(size_t bytes, Job job) {
  if (closing_) return;
  if (!ready_.in_flight()) loop_.PollReadable(ready_, worker_.ready_fd());
  bytes_ += bytes;
  worker_.Ask({bytes, std::move(job)});
}

void JobThreads::OnReady(const io::Completion&) {
  for (const Answer& answer : worker_.TakeAnswers()) {
    bytes_ -= answer.bytes;
    if (!closing_ && answer.then) answer.then();
  }
  if (!ready_.in_flight() && !closing_) loop_.PollReadable(ready_, worker_.ready_fd());
}

void JobThreads::Close() {
  closing_ = true;
  if (ready_.in_flight()) loop_.Cancel(ready_);
}

}  // namespace martlet::control
