// The interface to the kernel: requests and completions, for io_uring and epoll alike.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <utility>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "base/clock.h"
#include "base/counter.h"
#include "base/pages.h"
#include "base/unique_fd.h"
#include "io/operation.h"
#include "io/send_now.h"

namespace martlet::io {

/// How other threads wake a sleeping loop. Plain values, copied to every thread at start.
struct Waker {
  int ring_fd = -1;   // for wake-ups by ring messages; -1 if they are not used
  int event_fd = -1;  // always set; the only way for a thread without a ring
};

/// Counters of one loop. Its thread writes them, and the monitor reads them.
struct LoopStats {
  base::Counter enters;  // io_uring_enter or epoll_wait calls
  base::Counter completions;
  base::Counter buffers_exhausted;  // receives that found no free buffer and were rearmed
  base::Counter completion_overflows;
  base::Counter received_bytes;
};

/// How long a sleeping loop collects work before it wakes. By default it does not.
///
/// A sleep lasts at least `usec`, unless `completions` arrive earlier. If nothing arrives in that
/// time, the next completion ends it at once. After a turn that already had a full batch, the loop
/// does not wait for another one.
struct Batching {
  uint32_t usec = 0;
  unsigned completions = 1;
};
inline bool IsFull(const Batching& batching, size_t completions, size_t received_bytes) {
  constexpr size_t kManyBytes = size_t{64} << 10;
  return completions >= batching.completions || received_bytes >= kManyBytes;
}

/// How much work one RunCompletions() does before it returns, so that the caller can send.
struct TurnBudget {
  size_t completions = SIZE_MAX;
  size_t received_bytes = SIZE_MAX;  // the completion that exceeds it is the last
};

struct LoopOptions {
  IoBackend backend = IoBackend::kAuto;
  unsigned submission_entries = 2048;
  unsigned completion_entries = 32768;
  unsigned receive_buffers = 16;  // a power of two; see BufferRing for when there are more
  size_t receive_buffer_bytes = size_t{256} << 10;
  bool receives = true;  // false: no buffer ring (the control shard's loop needs none)
  Batching batching;
  // After this many bytes, a connection with more to read lets the others go first. 0: the kernel
  // decides, and may fill all receive buffers. Works with io_uring from Linux 6.17 on, and with
  // single-shot receives.
  size_t receive_cap_bytes = 0;
  uint32_t busy_poll_usec = 0;  // how long a wait polls the network card before it sleeps
  HugePages huge_pages = HugePages::kOff;  // for the receive buffers
};

/// What the kernel answered to the options that a loop can work without.
struct LoopGrants {
  int busy_poll_error = 0;  // errno
  base::PoolPages pool;
};

/// A call on a regular file.
struct FileRequest {
  enum Kind : uint8_t { kRead, kWrite, kWriteDurably, kSyncData };

  Kind kind = kRead;
  int fd = -1;
  uint64_t offset = 0;
  char* data = nullptr;  // borrowed until the completion
  size_t bytes = 0;
};

/// Sends requests to the kernel and passes the results to their operations.
///
/// There is one indirect call for each request to the kernel, and none for a message.
///
/// Ownership:  owns the ring or epoll set, the receive buffers and the wake-up descriptor. It
///             borrows operations, and nothing else unless a function says so.
/// Thread:     created, used and destroyed on one thread. To wake another loop, a thread passes
///             that loop's waker to Wake() of its own.
/// Lifetime:   outlives every operation in flight.
/// Errors:     the kernel's -errno in the completion. The loop itself recovers from full queues,
///             exhausted receive buffers and completion overflows. It counts them in stats(), and
///             handlers never see them.
class Loop {
 public:
  /// Creates a loop with the requested backend. kAuto tries io_uring and falls back to epoll;
  /// `*fallback_reason` then says why (errno text and what to do), and otherwise is empty. kUring
  /// fails if the kernel refuses.
  static absl::StatusOr<std::unique_ptr<Loop>> Create(const LoopOptions& options,
                                                      std::string* fallback_reason);
  virtual ~Loop() = default;
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  /// Accepts connections on a listening socket. Each completion has a new close-on-exec descriptor
  /// (`more` true), or -errno (EMFILE, ENFILE, ENOMEM, ...) with `more` false; the caller then
  /// decides when to call Accept() again. -ECANCELED is the end after Cancel().
  ///
  /// The socket may be blocking or not; Accept() and Connect() change it to the mode that the
  /// backend needs. New sockets are non-blocking with epoll and blocking with io_uring (which never
  /// blocks the thread), so direct system calls on them need MSG_DONTWAIT.
  virtual void Accept(Operation& op, int listen_fd) = 0;

  /// Receives until the end of the stream: completions with data (`more` true), then a last one
  /// with `more` false and 0, or -errno. It stays armed in between, even if the kernel supports
  /// only single-shot receives. A descriptor can have at most one reading operation (Accept,
  /// Receive, PollReadable) and one writing operation (Send, Connect). A handler may keep the
  /// memory that contains the data, unless too much is kept already; then the completion offers
  /// none.
  virtual void Receive(Operation& op, int fd) = 0;

  /// Sends all of `parts` (at most kSendPartsMax). The iovec array is borrowed only for the call,
  /// the bytes until the completion. The result is the number of bytes sent, which may be too small
  /// on a broken connection, or -errno. The completion never comes during the call.
  virtual void Send(Operation& op, int fd, std::span<const iovec> parts) = 0;
  static constexpr size_t kSendPartsMax = 512;

  /// Sends what the socket accepts at once, like SendNow: there is no completion, and nothing stays
  /// borrowed. REQUIRES: no Send() is in flight on the descriptor.
  virtual ssize_t TrySend(int fd, std::span<const iovec> parts) { return SendNow(fd, parts); }

  /// Connects a socket. The result is 0 or -errno. The address is borrowed only for the call.
  virtual void Connect(Operation& op, int fd, const sockaddr* address, socklen_t length) = 0;

  /// Completes whenever `fd` is readable (`more` true, the result is the poll mask), until
  /// cancelled. The handler must read all available data.
  virtual void PollReadable(Operation& op, int fd) = 0;

  /// The result is that of the system call, or -errno. Returns false, and starts nothing, if the
  /// backend has no such requests.
  virtual bool StartFile(Operation& /*op*/, const FileRequest& /*request*/) { return false; }

  /// Ends an operation in flight early. Its last completion has -ECANCELED, or its result if that
  /// came first. Has no effect on an operation that is not in flight.
  virtual void Cancel(Operation& op) = 0;

  /// Runs the handlers of available completions, within the budget, and returns their number. The
  /// others follow at the next call; until then SubmitAndWait does not wait.
  virtual size_t RunCompletions(const TurnBudget& budget) = 0;
  size_t RunCompletions() { return RunCompletions(TurnBudget{}); }

  /// Whether there are completions, or would be after SubmitAndWait(0). Used for spinning: it takes
  /// two loads with io_uring and a system call with epoll. Submits nothing.
  virtual bool Poll() = 0;

  /// Submits all requests, then waits for a completion or a wake-up, for at most `timeout_ns`; 0:
  /// does not wait, negative: no limit. Handlers run in the next RunCompletions().
  virtual void SubmitAndWait(int64_t timeout_ns) = 0;

  /// Ends SubmitAndWait() of the loop of `target`, or its next call. Takes effect at once, not with
  /// the next submission.
  virtual void Wake(const Waker& target) = 0;
  /// The same for several, with one system call where the backend can.
  virtual void WakeAll(std::span<const Waker> targets) {
    for (const Waker& target : targets) Wake(target);
  }

  /// The monotonic clock in nanoseconds, for the timers of the loop's users. Called once or twice
  /// per turn. In tests, the test moves this clock.
  virtual uint64_t Now() const { return base::MonotonicNanoseconds(); }

  /// Changes LoopOptions::receive_cap_bytes for receives that begin or continue after the call.
  virtual void CapReceives(size_t bytes) = 0;

  /// Changes Batching::usec for the waits after the call.
  virtual void SetBatchTime(uint32_t usec) = 0;

  /// Returns the memory of empty receive buffers to the system. Call it between turns, not from a
  /// handler.
  virtual void Trim() = 0;

  virtual Waker waker() const = 0;
  virtual const LoopStats& stats() const = 0;

  /// Describes the selected modes for the log line at start, for example `io_uring (multishot
  /// receive, ring-message wake-ups, deferred task work)`.
  virtual std::string Describe() const = 0;
  virtual bool is_uring() const = 0;
  virtual LoopGrants grants() const { return {}; }

  /// For a part of the process whose need for descriptors comes before that of new connections.
  void SetDescriptorClaim(std::function<void(base::UniqueFd&)> claim) { claim_ = std::move(claim); }
  /// Offers an accepted socket to that part. `fd` is empty afterwards if it was taken.
  void OfferDescriptor(base::UniqueFd& fd) const {
    if (claim_) claim_(fd);
  }

 protected:
  Loop() = default;

 private:
  std::function<void(base::UniqueFd&)> claim_;
};

}  // namespace martlet::io
