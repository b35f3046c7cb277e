#include "lockstep_loop.h"

#include <callgrind.h>
#include <cerrno>
#include <utility>

#include "base/check.h"

namespace martlet::lockstep {
namespace {

void ToggleCounting() { CALLGRIND_TOGGLE_COLLECT; }

/// For work that stands for the kernel's, or for the driver's.
struct Uncounted {
  Uncounted() { ToggleCounting(); }
  ~Uncounted() { ToggleCounting(); }
  Uncounted(const Uncounted&) = delete;
  Uncounted& operator=(const Uncounted&) = delete;
};

}  // namespace

Loop::Buffer& Loop::TakeBuffer() {
  if (spare_.empty()) {
    Buffer& made = buffers_.emplace_back();
    made.loop = this;
    made.scarce = true;
    made.unused = [](base::KeptMemory& memory) {
      auto& buffer = static_cast<Buffer&>(memory);
      buffer.loop->spare_.push_back(&buffer);
    };
    spare_.push_back(&made);
  }
  Buffer& buffer = *spare_.back();
  spare_.pop_back();
  buffer.Keep();
  return buffer;
}

void Loop::Offer(Socket& socket) {
  if (socket.receive == nullptr || socket.to_server.empty()) return;
  Buffer& buffer = TakeBuffer();
  buffer.data.assign(socket.to_server);
  socket.to_server.clear();
  kernel_.received_bytes += buffer.data.size();
  completions_.push_back({socket.receive, static_cast<int32_t>(buffer.data.size()), &buffer});
}

bool Loop::RunIfReady() {
  const bool was_woken = std::exchange(kernel_.woken[shard_], 0) != 0;
  if (!was_woken && completions_.empty() && tasks_.empty() && wakes_at_ns_ > kernel_.now_ns)
    return false;
  shard_runs_.release();
  driver_runs_.acquire();
  return true;
}

void Loop::AwaitDriver() {
  shard_runs_.acquire();
  ToggleCounting();
}

void Loop::SubmitAndWait(int64_t timeout_ns) {
  if (timeout_ns == 0 || !completions_.empty()) return;
  const Uncounted uncounted;
  ++kernel_.sleeps;
  wakes_at_ns_ = timeout_ns < 0 ? UINT64_MAX : kernel_.now_ns + static_cast<uint64_t>(timeout_ns);
  driver_runs_.release();
  shard_runs_.acquire();
}

void Loop::Wake(const io::Waker& target) {
  const Uncounted uncounted;
  ++kernel_.wake_ups;
  kernel_.woken[static_cast<size_t>(target.event_fd)] = 1;
}

void Loop::Receive(io::Operation& op, int fd) {
  const Uncounted uncounted;
  op.pending().fd = fd;
  op.Begin();
  SocketOf(fd).receive = &op;
}

void Loop::Cancel(io::Operation& op) {
  const Uncounted uncounted;
  if (!op.in_flight() || SocketOf(op.pending().fd).receive != &op) return;
  SocketOf(op.pending().fd).receive = nullptr;
  completions_.push_back({&op, -ECANCELED, nullptr});
}

ssize_t Loop::Transmit(int fd, std::span<const iovec> parts) {
  size_t bytes = 0;
  for (const iovec& part : parts) {
    SocketOf(fd).from_server.append(static_cast<const char*>(part.iov_base), part.iov_len);
    bytes += part.iov_len;
  }
  ++kernel_.sends;
  kernel_.sent_bytes += bytes;
  return static_cast<ssize_t>(bytes);
}

ssize_t Loop::TrySend(int fd, std::span<const iovec> parts) {
  const Uncounted uncounted;
  return Transmit(fd, parts);
}

void Loop::Send(io::Operation& op, int fd, std::span<const iovec> parts) {
  const Uncounted uncounted;
  op.pending().fd = fd;
  op.Begin();
  completions_.push_back({&op, static_cast<int32_t>(Transmit(fd, parts)), nullptr});
}

size_t Loop::RunCompletions(const io::TurnBudget& budget) {
  for (const auto& task : std::exchange(tasks_, {})) task();
  size_t count = 0;
  size_t receives = 0;
  size_t bytes = 0;
  for (; !completions_.empty() && count < budget.completions && bytes < budget.received_bytes &&
         receives < kReceivesAtOnce;
       ++count) {
    const Completion next = completions_.front();
    {
      const Uncounted uncounted;
      completions_.pop_front();
    }
    if (next.buffer == nullptr) {
      next.op->Complete({.result = next.result});
      continue;
    }
    ++receives;
    bytes += next.buffer->data.size();
    next.op->Complete(
        {.result = next.result, .more = true, .data = next.buffer->data, .memory = next.buffer});
    next.buffer->Release();
  }
  stats_.received_bytes.Add(bytes);
  return count;
}

void Loop::Accept(io::Operation& /*op*/, int /*fd*/) { CHECK(false); }
void Loop::Connect(io::Operation& /*op*/, int /*fd*/, const sockaddr* /*address*/,
                   socklen_t /*length*/) {
  CHECK(false);
}
void Loop::PollReadable(io::Operation& /*op*/, int /*fd*/) { CHECK(false); }

}  // namespace martlet::lockstep
