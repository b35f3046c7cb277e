#include "handover/record_file.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <linux/close_range.h>
#include <string>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/go_text.h"

namespace martlet::handover {
namespace {

constexpr std::string_view kMagic = "martlet hand-over";
constexpr int kSeals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL;

absl::Status MemoryFileError(const std::string& what) {
  return absl::UnavailableError("cannot " + what + " a file in memory: " + base::GoErrno(errno));
}

}  // namespace

absl::StatusOr<base::UniqueFd> NewMemoryFile(const char* name) {
  base::UniqueFd file(::memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (!file || ::fchmod(file.get(), S_IRUSR | S_IWUSR) != 0) return MemoryFileError("create");
  return file;
}

absl::Status WriteRecord(int file, std::span<const Writer* const> parts, bool is_wiped) {
  Writer header;
  header.Text(kMagic);
  header.Number(kFormat);
  {
    const Writer::Group all(header);
    for (const Writer* const part : parts) {
      for (const int fd : part->descriptors()) header.Descriptor(fd);
    }
  }
  std::vector<std::string_view> texts = {header.bytes()};
  for (const Writer* const part : parts) texts.emplace_back(part->bytes());
  for (std::string_view rest : texts) {
    while (!rest.empty()) {
      const ssize_t written = ::write(file, rest.data(), rest.size());
      if (written < 0 && errno == EINTR) continue;
      if (written <= 0) return MemoryFileError("write");
      rest.remove_prefix(static_cast<size_t>(written));
    }
  }
  const int seals = is_wiped ? kSeals : kSeals | F_SEAL_WRITE;
  return ::fcntl(file, F_ADD_SEALS, seals) == 0 ? absl::OkStatus() : MemoryFileError("seal");
}

void WipeRecord(int file) {
  const std::string zeros(size_t{64} << 10, '\0');
  const off_t size = ::lseek(file, 0, SEEK_END);
  for (off_t at = 0; at < size;) {
    const size_t bytes = std::min(zeros.size(), static_cast<size_t>(size - at));
    const ssize_t written = ::pwrite(file, zeros.data(), bytes, at);
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return;
    at += written;
  }
}

void KeepOpen(std::span<const int> descriptors) {
  for (const int fd : descriptors) ::fcntl(fd, F_SETFD, 0);
}

void CloseOnExec(std::vector<int> descriptors) {
  std::ranges::sort(descriptors);
  for (size_t begin = 0, end = 0; begin < descriptors.size(); begin = end) {
    for (end = begin + 1; end < descriptors.size() && descriptors[end] - 1 == descriptors[end - 1];)
      ++end;
    if (::syscall(SYS_close_range, descriptors[begin], descriptors[end - 1], CLOSE_RANGE_CLOEXEC) ==
        0)
      continue;
    for (size_t i = begin; i < end; ++i) ::fcntl(descriptors[i], F_SETFD, FD_CLOEXEC);
  }
}

std::vector<int> ReadHeader(Reader& in) {
  if (in.Text() != kMagic) in.Fail("it has no header");
  if (const uint64_t format = in.Number(); format != kFormat) {
    in.Fail("it has format " + std::to_string(format) + ", and this version reads format " +
            std::to_string(kFormat));
  }
  std::vector<int> descriptors;
  for (Reader all = in.Group(); all.more();) descriptors.push_back(all.Descriptor());
  return descriptors;
}

MappedRecord::MappedRecord(int file) {
  struct stat facts {};
  const int seals = ::fcntl(file, F_GET_SEALS);
  if (seals < 0 || (seals & kSeals) != kSeals || ::fstat(file, &facts) != 0) return;
  const auto size = static_cast<size_t>(facts.st_size);
  void* const memory = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, file, 0);
  if (memory == MAP_FAILED) return;
  ::madvise(memory, size, MADV_DONTDUMP);
  bytes_ = {static_cast<const char*>(memory), size};
}

void MappedRecord::Unmap() {
  if (!bytes_.empty()) ::munmap(const_cast<char*>(bytes_.data()), bytes_.size());
  bytes_ = {};
}

}  // namespace martlet::handover
