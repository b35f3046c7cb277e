#include "transport/pem_files.h"

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

#include "base/go_text.h"
#include "base/unique_fd.h"

namespace martlet::transport {
namespace {

constexpr size_t kPemBytesMax = size_t{4} << 20U;

thread_local KeptPemFiles::Files* kept_files = nullptr;

absl::StatusOr<std::string> ReadFromDisk(const std::string& path) {
  const auto failed = [&](const char* call, int error) {
    return absl::InvalidArgumentError(call + path + ": " + base::GoErrno(error));
  };
  const base::UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd) return failed("open ", errno);
  std::string text;
  std::array<char, 4096> buffer;
  while (text.size() <= kPemBytesMax) {
    const ssize_t got = ::read(fd.get(), buffer.data(), buffer.size());
    if (got == 0) return text;
    if (got < 0 && errno != EINTR) return failed("read ", errno);
    if (got > 0) text.append(buffer.data(), static_cast<size_t>(got));
  }
  return failed("read ", EFBIG);
}

}  // namespace

absl::StatusOr<std::string> ReadPemFile(const std::string& path) {
  if (kept_files == nullptr) return ReadFromDisk(path);
  if (const auto found = kept_files->find(path); found != kept_files->end()) return found->second;
  absl::StatusOr<std::string> text = ReadFromDisk(path);
  if (text.ok()) kept_files->emplace(path, *text);
  return text;
}

KeptPemFiles::KeptPemFiles(Files& files) : before_(std::exchange(kept_files, &files)) {}
KeptPemFiles::~KeptPemFiles() { kept_files = before_; }

}  // namespace martlet::transport
