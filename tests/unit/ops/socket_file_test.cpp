#include "ops/socket_file.h"

#include <atomic>
#include <chrono>
#include <fstream>
#include <latch>
#include <string>
#include <sys/socket.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "base/unique_fd.h"
#include "base/unix_socket.h"

namespace martlet::ops {
namespace {

struct BoundSocket {
  explicit BoundSocket(const std::string& path, uint32_t mode = 0600)
      : file(SocketFile::Bind(fd.get(), path, mode, std::chrono::milliseconds(0))) {}

  const base::UniqueFd fd{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const absl::StatusOr<SocketFile> file;
};

class SocketFileTest : public testing::Test {
 protected:
  void TearDown() override { ::unlink(path_.c_str()); }

  /// Type and permissions; 0: there is no file.
  mode_t Mode() const {
    struct stat facts {};
    return ::lstat(path_.c_str(), &facts) == 0 ? facts.st_mode : 0;
  }
  void LeaveStaleSocket() const {
    const base::UniqueFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const base::SocketAddress address = base::UnixAddress(path_);
    ASSERT_EQ(::bind(fd.get(), address.get(), address.length), 0);
  }

  const std::string path_ = testing::TempDir() + "socket_file_test_" + std::to_string(::getpid());
};

TEST_F(SocketFileTest, HasItsModeWhateverTheUmaskIs) {
  for (const mode_t mask : {0U, 077U}) {
    const mode_t before = ::umask(mask);
    const BoundSocket bound(path_, 0660);
    ::umask(before);
    EXPECT_EQ(Mode(), S_IFSOCK | 0660U) << bound.file.status();
  }
  EXPECT_EQ(Mode(), 0U);
}

TEST_F(SocketFileTest, ASocketThatDoesNotListenYetIsNotStale) {
  const BoundSocket first(path_);
  EXPECT_EQ(BoundSocket(path_, 0666).file.status().message(),
            "another process is using this socket");
  EXPECT_EQ(Mode(), S_IFSOCK | 0600U);
}

TEST_F(SocketFileTest, LeavesAFileThatHasTakenItsPlace) {
  {
    const BoundSocket bound(path_);
    ::unlink(path_.c_str());
    std::ofstream(path_) << "kept";
  }
  EXPECT_TRUE(S_ISREG(Mode()));
}

TEST_F(SocketFileTest, OneOfManyReplacesAStaleSocket) {
  constexpr int kThreads = 4;
  for (int round = 0; round < 200; ++round) {
    LeaveStaleSocket();
    std::atomic<int> winners = 0;
    std::latch begin(kThreads);
    std::latch end(kThreads);
    std::vector<std::thread> threads;
    threads.reserve(kThreads);
    for (int i = 0; i < kThreads; ++i) {
      threads.emplace_back([&] {
        begin.arrive_and_wait();
        const BoundSocket bound(path_);
        if (bound.file.ok()) ++winners;
        end.arrive_and_wait();
      });
    }
    for (std::thread& thread : threads) thread.join();
    ASSERT_EQ(winners, 1) << "round " << round;
  }
}

}  // namespace
}  // namespace martlet::ops
