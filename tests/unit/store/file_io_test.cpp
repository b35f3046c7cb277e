#include "store/file_io.h"

#include <cerrno>
#include <string>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <thread>

#include <gtest/gtest.h>

#include "base/unique_fd.h"
#include "forbid_call.h"

namespace martlet::store {
namespace {

TEST(FileIo, ADurableWriteSyncsAlsoWithoutFlagsForWrites) {
  std::thread([] {
    FileIo io;
    const base::UniqueFd file(::memfd_create("test", MFD_CLOEXEC));
    ASSERT_TRUE(ForbidCall(SYS_pwritev2, ENOSYS));
    EXPECT_EQ(io.Write(file.get(), 7, "kept", true), 4);
    std::string found(4, ' ');
    EXPECT_EQ(io.Read(file.get(), 7, found), 4);
    EXPECT_EQ(found, "kept");

    ASSERT_TRUE(ForbidCall(SYS_fdatasync, EIO));
    EXPECT_EQ(io.Write(file.get(), 7, "lost", true), -1);
    EXPECT_EQ(errno, EIO);
  }).join();
}

}  // namespace
}  // namespace martlet::store
