#include "io/hangup_watch.h"

#include <array>
#include <sys/epoll.h>
#include <sys/socket.h>

namespace martlet::io {

bool HangupWatch::Open(Loop& loop) {
  if (!loop.is_uring() || epoll_) return true;
  epoll_.Reset(::epoll_create1(EPOLL_CLOEXEC));
  if (!epoll_) return false;
  loop_ = &loop;
  loop.PollReadable(poll_, epoll_.get());
  return true;
}

bool HangupWatch::Add(Loop& loop, int fd) {
  if (!Open(loop)) return false;
  epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data = {.fd = fd}};
  return !epoll_ || ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0;
}

void HangupWatch::Remove(int fd) {
  // Closing is not enough while a forked child has a copy of the descriptor.
  if (epoll_) ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
  if (const auto index = static_cast<size_t>(fd); index < hung_up_.size()) hung_up_[index] = false;
}

// The peer has shut this direction down already, so this only wakes. Unread input stays.
void HangupWatch::WakeReceive(int fd) { ::shutdown(fd, SHUT_RD); }

void HangupWatch::OnEvents(const Completion& done) {
  std::array<epoll_event, 64> events;
  constexpr int kBatch = events.size();
  for (int count = kBatch; count == kBatch;) {
    count = ::epoll_wait(epoll_.get(), events.data(), kBatch, 0);
    for (int i = 0; i < count; ++i) {
      const int fd = events[static_cast<size_t>(i)].data.fd;
      const auto index = static_cast<size_t>(fd);
      if (index >= hung_up_.size()) hung_up_.resize(index + 1);
      hung_up_[index] = true;
      WakeReceive(fd);  // its last bytes may have been read already
    }
  }
  if (!done.more) loop_->PollReadable(poll_, epoll_.get());
}

}  // namespace martlet::io
