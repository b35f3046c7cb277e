// A file in memory that takes its time like a network volume. slow_disk.py makes a disk of it.
#define FUSE_USE_VERSION 31

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <fuse_lowlevel.h>
#include <poll.h>
#include <sys/mman.h>

namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kDeviceBytes = size_t{4} << 30;

struct Device {
  struct Write {
    fuse_req_t request;
    size_t bytes;
    Clock::time_point end;
  };

  static Device& Of(fuse_req_t request) {
    return *static_cast<Device*>(fuse_req_userdata(request));
  }

  Clock::duration latency;
  Clock::duration interval;  // between the starts of two writes
  char* bytes;
  Clock::time_point next_start = {};
  std::deque<Write> writes = {};  // the kernel bounds them
};

size_t BytesWithin(size_t bytes, off_t offset) {
  return std::min(bytes, kDeviceBytes - std::min(kDeviceBytes, static_cast<size_t>(offset)));
}

fuse_lowlevel_ops Operations() {
  fuse_lowlevel_ops operations = {};
  operations.init = [](void*, fuse_conn_info* connection) { connection->max_background = 64; };
  operations.getattr = [](fuse_req_t request, fuse_ino_t, fuse_file_info*) {
    struct stat status = {};
    status.st_mode = S_IFREG | S_IRUSR | S_IWUSR;
    status.st_nlink = 1;
    status.st_size = kDeviceBytes;
    fuse_reply_attr(request, &status, 3600);
  };
  operations.read = [](fuse_req_t request, fuse_ino_t, size_t bytes, off_t offset,
                       fuse_file_info*) {
    fuse_reply_buf(request, Device::Of(request).bytes + offset, BytesWithin(bytes, offset));
  };
  operations.write = [](fuse_req_t request, fuse_ino_t, const char* from, size_t bytes,
                        off_t offset, fuse_file_info*) {
    Device& device = Device::Of(request);
    const Clock::time_point start = std::max(Clock::now(), device.next_start);
    device.next_start = start + device.interval;
    std::memcpy(device.bytes + offset, from, BytesWithin(bytes, offset));
    device.writes.push_back({request, BytesWithin(bytes, offset), start + device.latency});
  };
  return operations;
}

// Until it is unmounted.
void Serve(Device& device, fuse_session* session) {
  fuse_buf buffer = {};
  while (true) {
    const Clock::time_point now = Clock::now();
    for (; !device.writes.empty() && device.writes.front().end <= now; device.writes.pop_front())
      fuse_reply_write(device.writes.front().request, device.writes.front().bytes);
    const std::chrono::nanoseconds wait =
        device.writes.empty() ? std::chrono::seconds(1) : device.writes.front().end - now;
    const timespec timeout = {wait.count() / std::nano::den, wait.count() % std::nano::den};
    pollfd input = {fuse_session_fd(session), POLLIN, 0};
    if (::ppoll(&input, 1, &timeout, nullptr) <= 0) continue;
    if (fuse_session_receive_buf(session, &buffer) <= 0) return;
    fuse_session_process_buf(session, &buffer);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: slow-device FILE LATENCY_US INTERVAL_US\n", stderr);
    return 2;
  }
  const auto time = [](const char* text) {
    return std::chrono::microseconds(std::strtol(text, nullptr, 10));
  };
  void* const memory = ::mmap(nullptr, kDeviceBytes, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  Device device = {time(argv[2]), time(argv[3]), static_cast<char*>(memory)};
  const fuse_lowlevel_ops operations = Operations();
  fuse_args arguments = {1, argv, 0};
  fuse_session* const session =
      fuse_session_new(&arguments, &operations, sizeof operations, &device);
  if (memory == MAP_FAILED || session == nullptr || fuse_session_mount(session, argv[1]) != 0)
    return 1;
  Serve(device, session);
}
