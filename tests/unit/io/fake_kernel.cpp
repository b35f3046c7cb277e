#include "fake_kernel.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <poll.h>
#include <sys/un.h>
#include <utility>

#include <gtest/gtest.h>

#include "base/check.h"

namespace martlet::io {

// Peers ------------------------------------------------------------------------------------------

FakePeer::FakePeer() {
  int ends[2];
  CHECK(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) == 0);
  near_.Reset(ends[0]);
  far_.Reset(ends[1]);
}

bool FakePeer::sees_end() const {
  pollfd look = {.fd = far_.get(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&look, 1, 0) == 1 && (look.revents & (POLLRDHUP | POLLHUP)) != 0;
}

bool FakePeer::sees_close() const {
  pollfd look = {.fd = far_.get(), .events = 0, .revents = 0};
  return ::poll(&look, 1, 0) == 1 && (look.revents & POLLHUP) != 0;
}

/// Of the parts, without the first `skip` bytes, what there is room for; or -errno.
ssize_t FakePeer::TakeBytes(std::span<const iovec> parts, size_t skip) {
  if (sees_end()) return -EPIPE;
  if (send_error_ != 0) return -send_error_;
  size_t taken = 0;
  for (const iovec& part : parts) {
    const size_t skipped = std::min(skip, part.iov_len);
    skip -= skipped;
    const size_t bytes = std::min(part.iov_len - skipped, room_);
    received_.append(static_cast<const char*>(part.iov_base) + skipped, bytes);
    taken += bytes;
    if (room_ != SIZE_MAX) room_ -= bytes;
  }
  return taken > 0 ? static_cast<ssize_t>(taken) : -EAGAIN;
}

// Threads ----------------------------------------------------------------------------------------

FakeKernel::~FakeKernel() {
  for (const auto& thread : threads_) {
    if (!thread->ended) {
      std::fputs("a thread of the test has not ended\n", stderr);
      std::abort();
    }
    thread->thread.join();
  }
}

unsigned FakeKernel::Start(std::function<void(std::unique_ptr<Loop>)> body) {
  const auto number = static_cast<unsigned>(threads_.size());
  Thread& self = *threads_.emplace_back(std::make_unique<Thread>());
  std::unique_ptr<FakeLoop> loop(new FakeLoop(*this, number));
  self.loop = loop.get();
  self.thread =
      std::thread([this, &self, body = std::move(body), loop = std::move(loop)]() mutable {
        {
          std::unique_lock lock(mutex_);
          baton_.wait(lock, [&] { return self.runs; });
        }
        body(std::move(loop));
        const std::lock_guard lock(mutex_);
        self.ended = true;
        self.runs = false;
        baton_.notify_all();
      });
  return number;
}

void FakeKernel::Turn(unsigned number) {
  Thread& thread = *threads_[number];
  CHECK(!thread.ended);
  ++thread.turns;
  std::unique_lock lock(mutex_);
  thread.woken = false;
  thread.runs = true;
  baton_.notify_all();
  baton_.wait(lock, [&] { return !thread.runs; });
}

// On the thread itself: the others go on, until it gets its next turn.
void FakeKernel::Yield(Thread& thread) {
  std::unique_lock lock(mutex_);
  thread.runs = false;
  baton_.notify_all();
  baton_.wait(lock, [&] { return thread.runs; });
}

bool FakeKernel::HasWork(Thread& thread) {
  if (thread.ended || thread.held) return false;
  return thread.woken || thread.wakes_at_ns <= now_ns_ || thread.loop->Collect();
}

void FakeKernel::Settle() {
  unsigned turns = 0;
  for (bool worked = true; worked;) {
    worked = false;
    for (unsigned number = 0; number < threads_.size(); ++number) {
      if (!HasWork(*threads_[number])) continue;
      Turn(number);
      worked = true;
    }
    if (++turns < kTurnsMax) continue;
    ADD_FAILURE() << "the threads do not come to rest";
    return;
  }
}

void FakeKernel::Advance(uint64_t milliseconds) {
  const uint64_t until_ns = now_ns_ + milliseconds * 1'000'000;
  Settle();
  for (;;) {
    uint64_t next_ns = UINT64_MAX;
    for (const auto& thread : threads_) {
      if (!thread->ended && !thread->held) next_ns = std::min(next_ns, thread->wakes_at_ns);
    }
    now_ns_ = std::min(next_ns, until_ns);
    Settle();
    if (now_ns_ == until_ns) return;
  }
}

uint64_t FakeKernel::SleepsFor(unsigned thread) const {
  const uint64_t wakes_at_ns = threads_[thread]->wakes_at_ns;
  if (wakes_at_ns == UINT64_MAX) return UINT64_MAX;
  return wakes_at_ns <= now_ns_ ? 0 : (wakes_at_ns - now_ns_ + 999'999) / 1'000'000;
}

// Sockets ----------------------------------------------------------------------------------------

base::UniqueFd FakeKernel::Listen() {
  base::UniqueFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const sockaddr_un any = {.sun_family = AF_UNIX, .sun_path = {}};
  // Without a path the kernel finds a name that nobody has.
  CHECK(::bind(fd.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any.sun_family) == 0);
  return fd;
}

FakePeer& FakeKernel::Connect(int listen_fd) {
  FakePeer& peer = *peers_.emplace_back(std::make_unique<FakePeer>());
  queues_[listen_fd].push_back(&peer);
  return peer;
}

FakePeer& FakeKernel::Inherit(int& fd) {
  FakePeer& peer = *peers_.emplace_back(std::make_unique<FakePeer>());
  fd = peer.near_.Release();
  by_fd_[fd] = &peer;
  return peer;
}

FakePeer* FakeKernel::PeerOf(int fd) {
  const auto found = by_fd_.find(fd);
  return found == by_fd_.end() ? nullptr : found->second;
}

// Requests ---------------------------------------------------------------------------------------

/// What was received; gone as soon as nobody keeps it, so that a sanitizer sees who still looks.
struct FakeLoop::Buffer : base::KeptMemory {
  Buffer(FakeLoop& loop, std::string_view text) : owner(loop), bytes(text.begin(), text.end()) {
    unused = [](base::KeptMemory& self) {
      auto* buffer = static_cast<Buffer*>(&self);
      if (buffer->is_kept) --buffer->owner.kept_;
      delete buffer;
    };
    Keep();
  }
  FakeLoop& owner;
  bool is_kept = false;  // beyond its handler
  const std::vector<char> bytes;
};

FakeLoop::~FakeLoop() {
  for (const Answer& answer : answers_) {
    if (answer.buffer != nullptr) answer.buffer->Release();
  }
  EXPECT_EQ(kept_, 0u) << "receive buffers are kept for longer than there is a loop";
  EXPECT_TRUE(std::all_of(requests_.begin(), requests_.end(), [](const Request& request) {
    return request.kind == kPoll;
  })) << "requests are in flight, and their loop goes";
  kernel_.threads_[thread_]->loop = nullptr;
}

void FakeLoop::Begin(Operation& op, Kind kind, int fd) {
  CHECK(!op.in_flight());
  op.pending() = {.fd = fd, .kind = kind};
  op.Begin();
  requests_.push_back({.op = &op, .kind = kind, .fd = fd, .peer = kernel_.PeerOf(fd), .parts = {}});
}

void FakeLoop::Send(Operation& op, int fd, std::span<const iovec> parts) {
  CHECK(!parts.empty());
  CHECK(parts.size() <= kSendPartsMax);
  Begin(op, kSend, fd);
  requests_.back().parts.assign(parts.begin(), parts.end());
}

ssize_t FakeLoop::TrySend(int fd, std::span<const iovec> parts) {
  FakePeer* peer = kernel_.PeerOf(fd);
  CHECK(peer != nullptr);
  EXPECT_FALSE(sends(*peer)) << "a send overtakes the one that is in flight";
  return peer->TakeBytes(parts, 0);
}

void FakeLoop::Cancel(Operation& op) {
  for (Request& request : requests_) {
    if (request.peer != nullptr && request.peer->ignores_cancels_) continue;
    if (request.op == &op) request.cancelled = true;
  }
}

bool FakeLoop::receives(const FakePeer& peer) const {
  return std::any_of(requests_.begin(), requests_.end(), [&](const Request& request) {
    return request.peer == &peer && request.kind == kReceive;
  });
}

bool FakeLoop::sends(const FakePeer& peer) const {
  return std::any_of(requests_.begin(), requests_.end(), [&](const Request& request) {
    return request.peer == &peer && request.kind == kSend;
  });
}

size_t FakeLoop::connects() const {
  return static_cast<size_t>(
      std::count_if(requests_.begin(), requests_.end(),
                    [](const Request& request) { return request.kind == kConnect; }));
}

// Answers ----------------------------------------------------------------------------------------

bool FakeLoop::Collect() {
  for (Request& request : requests_) {
    if (!request.answered) Look(request);
  }
  return !answers_.empty();
}

void FakeLoop::Look(Request& request) {
  if (request.cancelled) {
    const bool partly = request.sent_bytes > 0;  // what has left cannot be called back
    return Finish(request, partly ? static_cast<int32_t>(request.sent_bytes) : -ECANCELED);
  }
  switch (request.kind) {
    case kAccept:
      return LookAtAccept(request);
    case kReceive:
      return LookAtReceive(request);
    case kSend:
      return LookAtSend(request);
    case kPoll:
      return LookAtPoll(request);
    case kConnect:
      return;  // nobody is there: it takes until it is cancelled
  }
}

void FakeLoop::Finish(Request& request, int32_t result) {
  request.answered = true;
  answers_.push_back({.op = request.op, .result = result, .more = false, .buffer = nullptr});
}

void FakeLoop::LookAtAccept(Request& request) {
  std::deque<FakePeer*>& queue = kernel_.queues_[request.fd];
  while (!queue.empty()) {
    if (!kernel_.accept_errors_.empty()) {
      const int error = kernel_.accept_errors_.front();
      kernel_.accept_errors_.pop_front();
      return Finish(request, -error);
    }
    FakePeer& peer = *queue.front();
    queue.pop_front();
    const int fd = peer.near_.Release();
    kernel_.by_fd_[fd] = &peer;
    answers_.push_back({.op = request.op, .result = fd, .more = true, .buffer = nullptr});
  }
}

void FakeLoop::LookAtReceive(Request& request) {
  FakePeer& peer = *request.peer;
  if (peer.sees_close()) return Finish(request, 0);
  for (; !peer.pieces_.empty(); peer.pieces_.pop_front()) {
    const std::string& piece = peer.pieces_.front();
    answers_.push_back({.op = request.op,
                        .result = static_cast<int32_t>(piece.size()),
                        .more = true,
                        .buffer = new Buffer(*this, piece)});
  }
  if (peer.end_ <= 0) Finish(request, peer.end_);
}

// As both backends do it: an answer means that the socket has taken everything, or is broken.
void FakeLoop::LookAtSend(Request& request) {
  FakePeer& peer = *request.peer;
  size_t wanted = 0;
  for (const iovec& part : request.parts) wanted += part.iov_len;
  const ssize_t taken = peer.TakeBytes(request.parts, request.sent_bytes);
  if (taken > 0) request.sent_bytes += static_cast<size_t>(taken);
  const bool broken = taken < 0 && taken != -EAGAIN;
  const bool cut = request.sent_bytes > 0 && std::exchange(peer.cuts_short_, false);
  if (!broken && !cut && request.sent_bytes < wanted) return;
  Finish(request, static_cast<int32_t>(request.sent_bytes > 0 ? request.sent_bytes : taken));
}

void FakeLoop::LookAtPoll(Request& request) {
  const bool waits = std::any_of(answers_.begin(), answers_.end(),
                                 [&](const Answer& answer) { return answer.op == request.op; });
  pollfd look = {.fd = request.fd, .events = POLLIN, .revents = 0};
  if (waits || ::poll(&look, 1, 0) != 1) return;
  answers_.push_back({.op = request.op, .result = look.revents, .more = true, .buffer = nullptr});
}

size_t FakeLoop::RunCompletions(const TurnBudget& budget) {
  size_t answered = 0;
  size_t received_bytes = 0;
  // Handlers make new requests; those are looked at when the thread has waited.
  for (size_t left = answers_.size(); left > 0; --left) {
    if (answered >= budget.completions || received_bytes >= budget.received_bytes) break;
    const Answer answer = answers_.front();
    answers_.pop_front();
    if (!answer.more) {
      std::erase_if(requests_, [&](const Request& request) { return request.op == answer.op; });
    }
    Completion done = {.result = answer.result, .more = answer.more, .data = {}};
    if (answer.buffer != nullptr) {
      received_bytes += answer.buffer->bytes.size();
      done.data = {answer.buffer->bytes.data(), answer.buffer->bytes.size()};
      if (kept_ < keepable_) done.memory = answer.buffer;
    }
    answer.op->Complete(done);
    if (answer.buffer != nullptr) {
      answer.buffer->is_kept = answer.buffer->keepers > 1;
      if (answer.buffer->is_kept) ++kept_;
      answer.buffer->Release();
    }
    ++answered;
  }
  stats_.completions.Add(answered);
  stats_.received_bytes.Add(received_bytes);
  return answered;
}

void FakeLoop::SubmitAndWait(int64_t timeout_ns) {
  FakeKernel::Thread& self = *kernel_.threads_[thread_];
  if (!answers_.empty()) timeout_ns = 0;
  self.wakes_at_ns =
      timeout_ns < 0 ? UINT64_MAX : kernel_.now_ns_ + static_cast<uint64_t>(timeout_ns);
  kernel_.Yield(self);
  Collect();
}

void FakeLoop::Wake(const Waker& target) {
  kernel_.threads_[static_cast<size_t>(target.event_fd)]->woken = true;
}

}  // namespace martlet::io
