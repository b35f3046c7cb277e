#include "io/durable_writer.h"

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <sys/uio.h>
#include <thread>
#include <utility>

#include "io/ring.h"

namespace martlet::io {
namespace {

class RingWriter final : public DurableWriter {
 public:
  bool Open() { return ring_.Open(2, 4, {}) == 0; }

 private:
  void Start(int fd, uint64_t offset, std::string_view bytes) override {
    constexpr size_t kBytesMax = size_t{1} << 30;
    io_uring_sqe* const request = ring_.Next();
    io_uring_prep_write(request, fd, bytes.data(),
                        static_cast<unsigned>(std::min(bytes.size(), kBytesMax)), offset);
    request->rw_flags = RWF_DSYNC;
  }

  bool Wait(std::chrono::nanoseconds timeout, int64_t& result) override {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    while (ring_.ready() == 0) {
      const std::chrono::nanoseconds left = deadline - std::chrono::steady_clock::now();
      if (left.count() <= 0) return false;
      ring_.SubmitAndWait(left.count(), {});
    }
    result = ring_.Pop().res;
    return true;
  }

  LoopStats stats_;
  Ring ring_{stats_};
};

class ThreadWriter final : public DurableWriter {
 public:
  ~ThreadWriter() override {
    Hand({.fd = -1});
    thread_.join();
  }

 private:
  struct Job {
    int fd = -1;  // none: the thread ends
    uint64_t offset = 0;
    std::string_view bytes;
  };

  void Start(int fd, uint64_t offset, std::string_view bytes) override {
    Hand({fd, offset, bytes});
  }

  bool Wait(std::chrono::nanoseconds timeout, int64_t& result) override {
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, timeout, [&] { return result_.has_value(); })) return false;
    result = *std::exchange(result_, std::nullopt);
    return true;
  }

  void Hand(const Job& job) {
    {
      const std::lock_guard lock(mutex_);
      job_ = job;
    }
    changed_.notify_all();
  }

  void Run() {
    for (;;) {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [&] { return job_.has_value(); });
      const Job job = *std::exchange(job_, std::nullopt);
      if (job.fd < 0) return;
      lock.unlock();
      const iovec piece = {const_cast<char*>(job.bytes.data()), job.bytes.size()};
      int64_t written = ::pwritev2(job.fd, &piece, 1, static_cast<off_t>(job.offset), RWF_DSYNC);
      if (written < 0) written = -errno;
      lock.lock();
      result_ = written;
      lock.unlock();
      changed_.notify_all();
    }
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<Job> job_;
  std::optional<int64_t> result_;
  std::thread thread_{[this] { Run(); }};
};

}  // namespace

std::unique_ptr<DurableWriter> DurableWriter::Create(IoBackend backend,
                                                     std::chrono::nanoseconds patience,
                                                     OnStall on_stall) {
  std::unique_ptr<DurableWriter> writer;
  if (backend != IoBackend::kEpoll) {
    auto ring = std::make_unique<RingWriter>();
    if (ring->Open()) writer = std::move(ring);
  }
  if (writer == nullptr) writer = std::make_unique<ThreadWriter>();
  writer->patience_ = patience;
  writer->on_stall_ = std::move(on_stall);
  return writer;
}

int64_t DurableWriter::Write(int fd, uint64_t offset, std::string_view bytes) {
  int64_t result = 0;
  Start(fd, offset, bytes);
  if (Wait(patience_, result)) return result;
  on_stall_(true);
  while (!Wait(patience_, result)) continue;
  on_stall_(false);
  return result;
}

}  // namespace martlet::io
