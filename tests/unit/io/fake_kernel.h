// A kernel of a test's own: loops whose completions, clock and peers are in the test's hands.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <thread>
#include <utility>
#include <vector>

#include "base/unique_fd.h"
#include "io/loop.h"

namespace martlet::io {

class FakeLoop;

/// The other end of a connection that the code under test serves.
///
/// The descriptor that the code gets is a real one, of a socket pair that carries nothing: closing
/// and shutting it down do what they always do, and are seen here. Bytes go through the fake alone.
class FakePeer {
 public:
  FakePeer();

  /// What the peer does. Each text arrives as one completion, if a receive is armed then.
  void Send(std::string text) { pieces_.push_back(std::move(text)); }
  void SendEnd() { end_ = 0; }
  void Break(int error) { end_ = -error; }

  /// How many bytes the socket takes from now on, before it is full. No limit at first.
  void SetRoom(size_t bytes) { room_ = bytes; }
  /// Sends fail with this from now on.
  void RefuseBytes(int error) { send_error_ = error; }
  /// A send in flight ends with what it has got rid of, as when it is interrupted.
  void CutSendShort() { cuts_short_ = true; }

  /// Its requests stay in flight although they are cancelled.
  void IgnoreCancels() { ignores_cancels_ = true; }

  /// Everything that came since the last time.
  std::string Take() { return std::exchange(received_, {}); }

  /// Our side has closed its sending direction; or both, which is also what remains of a
  /// descriptor that was closed.
  bool sees_end() const;
  bool sees_close() const;
  /// What was sent here and not yet been received there.
  size_t unread() const { return pieces_.size(); }

 private:
  friend class FakeKernel;
  friend class FakeLoop;

  ssize_t TakeBytes(std::span<const iovec> parts, size_t skip);

  base::UniqueFd near_;  // until it is accepted
  base::UniqueFd far_;
  std::deque<std::string> pieces_;
  int end_ = 1;  // 0 or -errno: how the receive ends; 1: not at all
  size_t room_ = SIZE_MAX;
  int send_error_ = 0;
  bool ignores_cancels_ = false;
  bool cuts_short_ = false;
  std::string received_;
};

/// Runs threads that each have a loop, one at a time and in a fixed order, each until it waits:
/// what happens depends on the test alone, however busy the machine is.
///
///   test ──Turn()──> a thread: one turn of its own ──SubmitAndWait()──> test
///
/// A thread gets its turn only when its loop would have let it: there is a completion, somebody
/// has woken it, or its time is up. So a wake-up that is forgotten shows as something that does not
/// happen.
///
/// Thread: the test's. Between its calls all others stand still, so that it may look at what is
/// theirs.
class FakeKernel {
 public:
  FakeKernel() = default;
  explicit FakeKernel(uint64_t now_ns) : now_ns_(now_ns) {}
  ~FakeKernel();  // when all threads have ended
  FakeKernel(const FakeKernel&) = delete;
  FakeKernel& operator=(const FakeKernel&) = delete;

  /// A thread for `body`, which owns its loop; returns its number. It has done nothing yet.
  unsigned Start(std::function<void(std::unique_ptr<Loop>)> body);

  /// One turn: until the thread waits the next time. Whether it has something to do or not.
  void Turn(unsigned thread);
  /// Turns until all threads sleep. The clock stands still.
  void Settle();
  /// As if a message had come for the thread.
  void Wake(unsigned thread) { threads_[thread]->woken = true; }
  /// The thread gets no more turns, as when its CPU is taken away; until it is let go on.
  void Hold(unsigned thread, bool held) { threads_[thread]->held = held; }
  /// The clock moves on, from one time at which somebody wants to wake to the next.
  void Advance(uint64_t milliseconds);
  /// The clock moves on, and no thread gets a turn.
  void Jump(uint64_t milliseconds) { now_ns_ += milliseconds * 1'000'000; }

  uint64_t now_ns() const { return now_ns_; }
  /// Milliseconds until the thread wakes by itself, rounded up; UINT64_MAX: never.
  uint64_t SleepsFor(unsigned thread) const;
  bool HasEnded(unsigned thread) const { return threads_[thread]->ended; }
  unsigned turns(unsigned thread) const { return threads_[thread]->turns; }
  FakeLoop& loop(unsigned thread) { return *threads_[thread]->loop; }

  /// A listening socket, which the code under test owns: of a kind that has no ports.
  static base::UniqueFd Listen();
  /// Somebody connects to it: waits there until it is accepted.
  FakePeer& Connect(int listen_fd);
  /// A connection that was open before an exec. The code under test owns `fd`.
  FakePeer& Inherit(int& fd);
  /// So many accepts on any socket fail with this.
  void FailAccepts(int error, unsigned times) { accept_errors_.assign(times, error); }
  unsigned accepts_to_fail() const { return static_cast<unsigned>(accept_errors_.size()); }

 private:
  friend class FakeLoop;
  struct Thread {
    std::thread thread;
    FakeLoop* loop = nullptr;  // null: not begun, or gone
    bool runs = false;         // has the baton
    bool ended = false;
    bool held = false;
    bool woken = true;
    uint64_t wakes_at_ns = UINT64_MAX;
    unsigned turns = 0;
  };

  static constexpr unsigned kTurnsMax = 100'000;  // of a Settle() that comes to an end

  bool HasWork(Thread& thread);
  void Yield(Thread& thread);
  FakePeer* PeerOf(int fd);

  std::mutex mutex_;
  std::condition_variable baton_;
  std::vector<std::unique_ptr<Thread>> threads_;
  uint64_t now_ns_ = 1'000'000'000'000;
  std::vector<std::unique_ptr<FakePeer>> peers_;
  std::map<int, FakePeer*> by_fd_;               // the latest that had the number
  std::map<int, std::deque<FakePeer*>> queues_;  // by listening socket
  std::deque<int> accept_errors_;
};

/// The loop of one such thread.
///
/// Like the real ones it answers no request within the call that makes it, and what has come in
/// before a cancellation is still answered with what has come.
class FakeLoop final : public Loop {
 public:
  ~FakeLoop() override;

  // For the test.
  /// So many receive buffers may be kept beyond their handler; then completions offer none.
  void SetKeepable(size_t buffers) { keepable_ = buffers; }
  /// So many are.
  size_t kept() const { return kept_; }
  /// Whether a receive is armed for the peer.
  bool receives(const FakePeer& peer) const;
  /// ... or a send in flight.
  bool sends(const FakePeer& peer) const;
  /// Attempts to connect; nobody ever answers one.
  size_t connects() const;

  void Accept(Operation& op, int listen_fd) override { Begin(op, kAccept, listen_fd); }
  void Receive(Operation& op, int fd) override { Begin(op, kReceive, fd); }
  void Send(Operation& op, int fd, std::span<const iovec> parts) override;
  ssize_t TrySend(int fd, std::span<const iovec> parts) override;
  void Connect(Operation& op, int fd, const sockaddr*, socklen_t) override {
    Begin(op, kConnect, fd);
  }
  void PollReadable(Operation& op, int fd) override { Begin(op, kPoll, fd); }
  void Cancel(Operation& op) override;
  using Loop::RunCompletions;
  size_t RunCompletions(const TurnBudget& budget) override;
  bool Poll() override { return !answers_.empty(); }
  void SubmitAndWait(int64_t timeout_ns) override;
  void Wake(const Waker& target) override;
  uint64_t Now() const override { return kernel_.now_ns_; }
  void SetBatchTime(uint32_t) override {}
  void CapReceives(size_t) override {}
  void Trim() override {}
  Waker waker() const override { return {.ring_fd = -1, .event_fd = static_cast<int>(thread_)}; }
  const LoopStats& stats() const override { return stats_; }
  std::string Describe() const override { return "fake"; }
  bool is_uring() const override { return false; }

 private:
  friend class FakeKernel;
  enum Kind : uint8_t { kAccept, kReceive, kSend, kConnect, kPoll };
  struct Buffer;
  struct Request {
    Operation* op;
    Kind kind;
    int fd;
    FakePeer* peer;  // null: no connection of the fake's
    std::vector<iovec> parts;
    size_t sent_bytes = 0;
    bool cancelled = false;
    bool answered = false;  // for good
  };
  struct Answer {
    Operation* op;
    int32_t result;
    bool more;
    Buffer* buffer;
  };

  FakeLoop(FakeKernel& kernel, unsigned thread) : kernel_(kernel), thread_(thread) {}
  void Begin(Operation& op, Kind kind, int fd);
  /// Makes answers of what is there for the requests; whether there are any.
  bool Collect();
  void Look(Request& request);
  void LookAtAccept(Request& request);
  void LookAtReceive(Request& request);
  void LookAtSend(Request& request);
  void LookAtPoll(Request& request);
  void Finish(Request& request, int32_t result);

  FakeKernel& kernel_;
  const unsigned thread_;
  LoopStats stats_;
  std::vector<Request> requests_;  // in the order in which they were made
  std::deque<Answer> answers_;
  size_t keepable_ = SIZE_MAX;
  size_t kept_ = 0;
};

}  // namespace martlet::io
