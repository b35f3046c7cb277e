#include "config/system_environment.h"

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cpus.h"
#include "base/go_text.h"
#include "base/unique_fd.h"
#include "transport/certificate_files.h"

namespace martlet::config {
namespace {

constexpr size_t kPemBytesMax = size_t{4} << 20;

absl::Status ErrnoOf(const std::string& call, const std::string& path) {
  return absl::NotFoundError(call + " " + path + ": " + base::GoErrno(errno));
}

/// Whether the pipe has something to read within the time, or its end behind what it `gave`.
bool GoesOn(int pipe, bool gave, std::chrono::milliseconds patience) {
  pollfd waiting{.fd = pipe, .events = POLLIN, .revents = 0};
  return ::poll(&waiting, 1, static_cast<int>(patience.count())) > 0 &&
         (gave || (waiting.revents & POLLIN) != 0);
}

}  // namespace

absl::StatusOr<std::string> SystemEnvironment::ReadFile(const std::string& path, size_t bytes_max) {
  // A pipe without a writer must not hold us up for ever.
  const base::UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!fd) return ErrnoOf("open", path);
  struct stat info {};
  const bool is_pipe = ::fstat(fd.get(), &info) == 0 && S_ISFIFO(info.st_mode);
  std::string text;
  constexpr size_t kStep = size_t{64} << 10;
  for (;;) {
    const size_t before = text.size();
    text.resize(before + kStep);
    const ssize_t got = ::read(fd.get(), text.data() + before, kStep);
    if (got < 0 && errno == EINTR) {
      text.resize(before);
      continue;
    }
    // Before the first byte, 0 means that nobody writes yet.
    if (is_pipe && (got < 0 ? errno == EAGAIN : got == 0 && before == 0)) {
      text.resize(before);
      if (GoesOn(fd.get(), before > 0, pipe_patience_)) continue;
      return absl::UnavailableError("read " + path + ": nothing came through this pipe");
    }
    if (got < 0) return ErrnoOf("read", path);
    text.resize(before + static_cast<size_t>(got));
    if (text.size() > bytes_max) return absl::ResourceExhaustedError(path);
    if (got == 0) return text;
  }
}

std::optional<std::string> SystemEnvironment::Variable(const std::string& name) {
  // Nobody sets variables in this process.
  const char* value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe)
  if (value == nullptr) return std::nullopt;
  return value;
}

absl::Status SystemEnvironment::CheckKeyPair(const std::string& cert_file,
                                             const std::string& key_file) {
  const absl::StatusOr<std::string> cert_text = ReadFile(cert_file, kPemBytesMax);
  if (!cert_text.ok()) return cert_text.status();
  const absl::StatusOr<std::string> key_text = ReadFile(key_file, kPemBytesMax);
  if (!key_text.ok()) return key_text.status();
  return transport::ParseKeyPair(*cert_text, *key_text).status();
}

absl::Status SystemEnvironment::CheckCertificates(const std::string& ca_file) {
  const absl::StatusOr<std::string> text = ReadFile(ca_file, kPemBytesMax);
  if (!text.ok()) return text.status();
  return transport::ParseAuthorities(*text).status();
}

bool SystemEnvironment::IsWritableDirectory(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return true;
  return S_ISDIR(info.st_mode) && (info.st_mode & S_IWUSR) != 0;
}

std::vector<int> SystemEnvironment::UsableCpus() { return base::UsableCpus(); }

}  // namespace martlet::config
