#include "handover/record_file.h"

#include <cerrno>
#include <fcntl.h>
#include <string>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/go_text.h"

namespace martlet::handover {
namespace {

constexpr std::string_view kMagic = "martlet hand-over";
constexpr int kSeals = F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL;

absl::Status MemoryFileError(const std::string& what) {
  return absl::UnavailableError("cannot " + what + " a file in memory: " + base::GoErrno(errno));
}

}  // namespace

absl::StatusOr<base::UniqueFd> NewMemoryFile(const char* name) {
  base::UniqueFd file(::memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (!file || ::fchmod(file.get(), S_IRUSR | S_IWUSR) != 0) return MemoryFileError("create");
  return file;
}

absl::Status WriteRecord(int file, const Writer& fields) {
  Writer header;
  header.Text(kMagic);
  header.Number(kFormat);
  {
    const Writer::Group all(header);
    for (const int fd : fields.descriptors()) header.Descriptor(fd);
  }
  for (std::string_view rest :
       {std::string_view(header.bytes()), std::string_view(fields.bytes())}) {
    while (!rest.empty()) {
      const ssize_t written = ::write(file, rest.data(), rest.size());
      if (written < 0 && errno == EINTR) continue;
      if (written <= 0) return MemoryFileError("write");
      rest.remove_prefix(static_cast<size_t>(written));
    }
  }
  return ::fcntl(file, F_ADD_SEALS, kSeals) == 0 ? absl::OkStatus() : MemoryFileError("seal");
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
  if (memory != MAP_FAILED) bytes_ = {static_cast<const char*>(memory), size};
}

void MappedRecord::Unmap() {
  if (!bytes_.empty()) ::munmap(const_cast<char*>(bytes_.data()), bytes_.size());
  bytes_ = {};
}

}  // namespace martlet::handover
