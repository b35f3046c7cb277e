// An event loop without a kernel, whose thread runs only when a driver lets it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <semaphore>
#include <span>
#include <string>
#include <vector>

#include "io/loop.h"

namespace martlet::lockstep {

/// The client's end of a connection.
struct Socket {
  unsigned shard = 0;
  io::Operation* receive = nullptr;  // null: the server does not read
  std::string to_server;
  std::string from_server;
};

/// What the loops of one server share.
struct Kernel {
  /// The descriptor of the first socket. No open file has such a number.
  static constexpr int kFirstFd = 1 << 30;

  std::deque<Socket> sockets;
  std::vector<uint8_t> woken;  // by shard, and the control shard
  uint64_t now_ns = 1'000'000'000'000;
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  uint64_t sends = 0;
  uint64_t wake_ups = 0;
  uint64_t sleeps = 0;
};

/// Each shard has a thread, so that it has its own heap and thread-local data. Only one thread runs
/// at a time, and the driver says which, so the scheduler has no influence. Sockets take any number
/// of bytes at once.
///
/// Valgrind's tools count only while the shard's own code runs; see README.md.
class Loop final : public io::Loop {
 public:
  Loop(Kernel& kernel, unsigned shard) : kernel_(kernel), shard_(shard) {}

  // For the driver.
  /// Turns the socket's input into a completion, if the server reads it.
  void Offer(Socket& socket);
  /// Has the shard call `task` like the handler of a completion.
  void Post(std::function<void()> task) { tasks_.push_back(std::move(task)); }
  /// Lets the shard run until it sleeps, if a kernel would wake it. False: it would not.
  bool RunIfReady();

  /// The first call on the shard's thread.
  void AwaitDriver();

  void Receive(io::Operation& op, int fd) override;
  void Send(io::Operation& op, int fd, std::span<const iovec> parts) override;
  ssize_t TrySend(int fd, std::span<const iovec> parts) override;
  void Cancel(io::Operation& op) override;
  using io::Loop::RunCompletions;
  size_t RunCompletions(const io::TurnBudget& budget) override;
  bool Poll() override { return !completions_.empty(); }
  void SubmitAndWait(int64_t timeout_ns) override;
  void Wake(const io::Waker& target) override;
  uint64_t Now() const override { return kernel_.now_ns; }
  io::Waker waker() const override { return {.event_fd = static_cast<int>(shard_)}; }
  const io::LoopStats& stats() const override { return stats_; }
  std::string Describe() const override { return "lockstep"; }
  bool is_uring() const override { return true; }

  // The driver makes the connections, and there are no other descriptors.
  void Accept(io::Operation& op, int fd) override;
  void Connect(io::Operation& op, int fd, const sockaddr* address, socklen_t length) override;
  void PollReadable(io::Operation& op, int fd) override;
  void CapReceives(size_t /*bytes*/) override {}
  void SetBatchTime(uint32_t /*usec*/) override {}
  void Trim() override {}

 private:
  struct alignas(64) Buffer : base::KeptMemory {
    std::string data;
    Loop* loop = nullptr;
  };
  struct Completion {
    io::Operation* op;
    int32_t result;
    Buffer* buffer;  // null: no receive
  };
  // As many as io_uring has buffers for in one system call.
  static constexpr size_t kReceivesAtOnce = 48;

  Socket& SocketOf(int fd) { return kernel_.sockets[static_cast<size_t>(fd - Kernel::kFirstFd)]; }
  Buffer& TakeBuffer();
  ssize_t Transmit(int fd, std::span<const iovec> parts);

  Kernel& kernel_;
  const unsigned shard_;
  std::binary_semaphore shard_runs_{0};
  std::binary_semaphore driver_runs_{0};
  uint64_t wakes_at_ns_ = 0;
  std::vector<std::function<void()>> tasks_;
  std::deque<Completion> completions_;
  std::deque<Buffer> buffers_;
  std::vector<Buffer*> spare_;
  io::LoopStats stats_;
};

}  // namespace martlet::lockstep
