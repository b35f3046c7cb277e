// Makes receives on Unix sockets report the end of the stream.
#pragma once

#include <vector>

#include "base/unique_fd.h"
#include "io/loop.h"

namespace martlet::io {

/// A multishot receive stops reading when the socket says that it is empty, until the next wake-up.
/// TCP counts its end as input, but a Unix socket does not. So if the peer closes before its last
/// bytes are read, the receive never reports the end. This class learns of the close through an
/// epoll set, and from then on wakes the socket after each completion. Single-shot receives would
/// also help, but cost a request for each read.
///
/// Thread:   its loop's.
/// Lifetime: its poll stays in flight, so the loop must run no completions after its end.
/// Source:   https://github.com/axboe/liburing/issues/1549
class HangupWatch {
 public:
  /// Takes its descriptor now, while there are some; else Add() does. False: see errno.
  bool Open(Loop& loop);

  /// Watches a connected Unix socket, if the loop needs that. False: see errno.
  bool Add(Loop& loop, int fd);
  /// After Add(), for each completion with data.
  void OnInput(int fd) const {
    const auto index = static_cast<size_t>(fd);
    if (index < hung_up_.size() && hung_up_[index]) WakeReceive(fd);
  }
  /// Before the socket is closed. Harmless without Add().
  void Remove(int fd);

 private:
  static void WakeReceive(int fd);
  void OnEvents(const Completion& done);

  Loop* loop_ = nullptr;
  base::UniqueFd epoll_;
  std::vector<bool> hung_up_;  // by descriptor
  Operation poll_ = Operation::Bind<&HangupWatch::OnEvents>(this);
};

}  // namespace martlet::io
