#include "shard/client/acceptor.h"

#include <algorithm>
#include <cerrno>

namespace martlet::shard {

void Acceptor::Start(io::Loop& loop, base::TimerWheel& timers, int listen_fd) {
  loop_ = &loop;
  timers_ = &timers;
  fd_ = listen_fd;
  Accept();
}

void Acceptor::Suspend() {
  fd_ = -1;
  retry_.Disarm();
}

void Acceptor::Stop() {
  Suspend();
  if (accept_.in_flight()) return loop_->Cancel(accept_);
  handlers_.stopped();
}

void Acceptor::Accept() {
  if (!accept_.in_flight()) loop_->Accept(accept_, fd_);
}

void Acceptor::OnAccept(const io::Completion& done) {
  base::UniqueFd fd(std::max(done.result, -1));
  if (fd) loop_->OfferDescriptor(fd);
  if (fd) {
    pause_ms_ = first_pause_ms_;
    handlers_.accepted(std::move(fd));
  }
  if (done.more) return;
  if (fd_ < 0) return handlers_.stopped();
  if (done.result >= 0 || done.result == -ECONNABORTED) return Accept();
  handlers_.failed(-done.result, pause_ms_);
  timers_->Arm(retry_, pause_ms_);
  pause_ms_ = std::min(pause_ms_ * 2, kPauseMaxMs);
}

}  // namespace martlet::shard
