// epoll(7), eventfd(2) and signalfd(2).
#pragma once

#include <deque>
#include <memory>
#include <sys/epoll.h>
#include <sys/signalfd.h>

#include "os/file.h"

namespace martlet::simulator {

class Epoll final : public File {
 public:
  static constexpr Kind kKind = Kind::kEpoll;

  Epoll() : File(kKind) {}

  int Control(int change, int fd, const std::shared_ptr<File>& file, const epoll_event* event);
  int Await(std::span<epoll_event> found, Time deadline);
  void Close() override;

 private:
  struct Entry {
    int fd;
    std::shared_ptr<File> file;
    epoll_event event;
    uint64_t reported = 0;
  };

  void Unwatch(File& file) const;

  std::vector<Entry> entries_;
};

class EventCounter final : public File {
 public:
  int64_t Read(std::span<char> into) override;
  int64_t Write(std::string_view bytes) override;

 private:
  uint64_t count_ = 0;
};

class SignalQueue final : public File {
 public:
  /// As sigqueue(3).
  void Add(int signal, uint32_t value = 0);
  int64_t Read(std::span<char> into) override;

 private:
  std::deque<signalfd_siginfo> signals_;
};

}  // namespace martlet::simulator
