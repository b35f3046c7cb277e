#include "os/events.h"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <utility>

#include "os/chance.h"

namespace martlet::simulator {

void Epoll::Unwatch(File& file) const {
  std::erase_if(file.watches, [this](const Watch& watch) { return watch.address == this; });
}

int Epoll::Control(int change, int fd, const std::shared_ptr<File>& file,
                   const epoll_event* event) {
  const auto known = std::ranges::find_if(
      entries_, [&](const Entry& entry) { return entry.fd == fd && entry.file == file; });
  if (known != entries_.end()) {
    if (change == EPOLL_CTL_ADD) return -EEXIST;
    entries_.erase(known);
    Unwatch(*file);
  } else if (change != EPOLL_CTL_ADD) {
    return -ENOENT;
  }
  if (change == EPOLL_CTL_DEL) return 0;
  const uint32_t wanted = event->events | EPOLLERR | EPOLLHUP;
  entries_.push_back({fd, file, {wanted, event->data}});
  file->watches.push_back({this, wanted});
  return 0;
}

int Epoll::Await(std::span<epoll_event> found, Time deadline) {
  for (bool has_waited = false;; has_waited = true) {
    size_t count = 0;
    for (Entry& entry : entries_) {
      const File& file = *entry.file;
      const uint32_t ready = file.ready() & entry.event.events;
      if (ready == 0 || file.descriptors == 0 || count == found.size()) continue;
      if ((entry.event.events & EPOLLET) != 0 &&
          std::exchange(entry.reported, file.changes()) == file.changes())
        continue;
      found[count++] = {ready, entry.event.data};
      std::swap(found[count - 1], found[OsChance().Bits() % count]);
    }
    // A thread that polls must let the others run.
    if (count > 0 || (has_waited && Now() >= deadline)) return static_cast<int>(count);
    Wait(this, deadline);
  }
}

void Epoll::Close() {
  for (const Entry& entry : std::exchange(entries_, {})) Unwatch(*entry.file);
}

int64_t EventCounter::Read(std::span<char> into) {
  if (count_ == 0) return -EAGAIN;
  std::memcpy(into.data(), &count_, sizeof count_);
  count_ = 0;
  SetReady(0);
  return sizeof count_;
}

int64_t EventCounter::Write(std::string_view bytes) {
  uint64_t more = 0;
  std::memcpy(&more, bytes.data(), sizeof more);
  count_ += more;
  SetReady(EPOLLIN);
  return sizeof more;
}

void SignalQueue::Add(int signal, uint32_t value) {
  signals_.push_back({.ssi_signo = static_cast<uint32_t>(signal),
                      .ssi_code = SI_QUEUE,
                      .ssi_int = static_cast<int32_t>(value)});
  SetReady(EPOLLIN);
}

int64_t SignalQueue::Read(std::span<char> into) {
  if (signals_.empty()) return -EAGAIN;
  const signalfd_siginfo info = signals_.front();
  std::memcpy(into.data(), &info, sizeof info);
  signals_.pop_front();
  if (signals_.empty()) SetReady(0);
  return sizeof info;
}

}  // namespace martlet::simulator
