#include "io/durable_writer.h"

#include <array>
#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <string>
#include <sys/mman.h>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "base/unique_fd.h"

namespace martlet::io {
namespace {

TEST(DurableWriter, WritesAtAnOffsetOrTellsTheError) {
  for (const IoBackend backend : {IoBackend::kAuto, IoBackend::kEpoll}) {
    const auto writer = DurableWriter::Create(backend, std::chrono::seconds(1), [](bool) {});
    const base::UniqueFd file(::memfd_create("test", 0));
    EXPECT_EQ(writer->Write(file.get(), 7, "abc"), 3);
    std::string text(3, ' ');
    EXPECT_EQ(::pread(file.get(), text.data(), text.size(), 7), 3);
    EXPECT_EQ(text, "abc");
    const base::UniqueFd read_only(::open("/dev/null", O_RDONLY));
    EXPECT_EQ(writer->Write(read_only.get(), 0, "abc"), -EBADF);
  }
}

// The write to a full pipe cannot end before the stall was told.
TEST(DurableWriter, TellsOfAStallWhileItLasts) {
  for (const IoBackend backend : {IoBackend::kAuto, IoBackend::kEpoll}) {
    std::array<int, 2> ends{};
    ASSERT_EQ(::pipe(ends.data()), 0);
    const base::UniqueFd from(ends[0]);
    const base::UniqueFd to(ends[1]);
    std::string full(static_cast<size_t>(::fcntl(to.get(), F_GETPIPE_SZ)), 'x');
    ASSERT_GT(::write(to.get(), full.data(), full.size()), 0);
    std::vector<bool> told;
    const auto writer =
        DurableWriter::Create(backend, std::chrono::milliseconds(1), [&](bool stalled) {
          told.push_back(stalled);
          EXPECT_GT(::read(from.get(), full.data(), full.size()), 0);
        });
    EXPECT_EQ(writer->Write(to.get(), UINT64_MAX, "y"), 1);
    EXPECT_EQ(told, (std::vector<bool>{true, false}));
  }
}

}  // namespace
}  // namespace martlet::io
