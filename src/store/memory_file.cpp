#include "store/memory_file.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

namespace martlet::store {
namespace {

// Each block has pages of its own, whatever their size. The gaps take no memory.
constexpr uint64_t kBlockAlignment = uint64_t{64} << 10;

uint64_t AlignedBlockBytes(uint64_t bytes) {
  return (bytes + kBlockAlignment - 1) / kBlockAlignment * kBlockAlignment;
}

}  // namespace

struct MappedBytes::Mapping {
  Mapping(void* its_address, uint64_t its_offset, uint64_t its_bytes,
          std::shared_ptr<const char> its_file)
      : address(static_cast<char*>(its_address)),
        offset(its_offset),
        bytes(its_bytes),
        file(std::move(its_file)) {}
  ~Mapping() { ::munmap(address, bytes); }
  Mapping(const Mapping&) = delete;
  Mapping& operator=(const Mapping&) = delete;

  char* At(uint64_t in_file) const { return address + (in_file - offset); }

  char* const address;
  const uint64_t offset;
  const uint64_t bytes;
  const std::shared_ptr<const char> file;
};

MappedBytes::MappedBytes(std::shared_ptr<const Mapping> mapping, uint64_t offset, size_t bytes)
    : mapping_(std::move(mapping)), offset_(offset), view_(mapping_->At(offset), bytes) {}

// If this fails, the memory returns with the last block of the file.
MappedBytes::~MappedBytes() {
  char* const address = mapping_->At(offset_);
  const uint64_t bytes = AlignedBlockBytes(view_.size());
  if (!frees_ || ::madvise(address, bytes, MADV_REMOVE) == 0) return;
  // It refuses locked pages.
  if (::munlock(address, bytes) == 0) (void)::madvise(address, bytes, MADV_REMOVE);
}

bool MemoryFile::WriteAtEnd(std::string_view bytes) {
  if (!fd_) {
    base::UniqueFd fd(::memfd_create("martlet-streams", MFD_CLOEXEC));
    if (!fd || ::fchmod(fd.get(), S_IRUSR | S_IWUSR) != 0) return false;
    fd_ = std::move(fd);
  }
  for (uint64_t end = bytes_; !bytes.empty();) {
    const ssize_t written =
        ::pwrite(fd_.get(), bytes.data(), bytes.size(), static_cast<off_t>(end));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(written));
    end += static_cast<uint64_t>(written);
  }
  return true;
}

bool MemoryFile::Append(std::string_view bytes) {
  if (!WriteAtEnd(bytes)) return false;
  bytes_ += bytes.size();
  return true;
}

// Writable only because MADV_REMOVE requires it.
bool MemoryFile::Map(uint64_t offset, uint64_t bytes) {
  void* const address = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd_.get(),
                               static_cast<off_t>(offset));
  if (address == MAP_FAILED) return false;
  if (identity_ == nullptr) identity_ = std::make_shared<char>();
  mapping_ = std::make_shared<MappedBytes::Mapping>(address, offset, bytes, identity_);
  return true;
}

std::unique_ptr<MappedBytes> MemoryFile::AddBlock(std::string_view bytes) {
  // A process may have only some ten thousand mappings.
  constexpr uint64_t kMappedTogether = uint64_t{64} << 20;
  if (bytes_ != block_bytes_) {
    errno = EINVAL;
    return nullptr;
  }
  const uint64_t offset = bytes_;
  const uint64_t room = AlignedBlockBytes(bytes.size());
  if (!WriteAtEnd(bytes)) return nullptr;
  if ((mapping_ == nullptr || offset + room > mapping_->offset + mapping_->bytes) &&
      !Map(offset, std::max(room, kMappedTogether))) {
    return nullptr;
  }
  bytes_ = block_bytes_ = read_bytes_ = freed_bytes_ = offset + room;
  return std::unique_ptr<MappedBytes>(new MappedBytes(mapping_, offset, bytes.size()));
}

bool MemoryFile::Has(const MappedBytes& bytes) const { return bytes.mapping_->file == identity_; }

// A size from the record must not decide alone how much is allocated or mapped.
bool MemoryFile::CheckSize() {
  if (has_checked_size_) return true;
  struct stat status = {};
  if (::fstat(fd_.get(), &status) != 0) return false;
  errno = ENODATA;
  return has_checked_size_ = static_cast<uint64_t>(status.st_size) >= bytes_;
}

bool MemoryFile::CheckBlock(uint64_t offset, uint64_t bytes) {
  if (!CheckSize()) return false;
  errno = ENODATA;
  return offset % kBlockAlignment == 0 && offset < block_bytes_ && bytes > 0 &&
         bytes <= UINT32_MAX && AlignedBlockBytes(bytes) <= block_bytes_ - offset;
}

std::unique_ptr<MappedBytes> MemoryFile::MapBlock(uint64_t offset, uint64_t bytes) {
  constexpr int kPopulateRead = 22;  // MADV_POPULATE_READ; before Linux 5.14 the pages fault
  if (!CheckBlock(offset, bytes)) return nullptr;
  const bool has_all =
      mapping_ != nullptr && mapping_->offset == 0 && mapping_->bytes >= block_bytes_;
  if (!has_all && !Map(0, block_bytes_)) return nullptr;
  (void)::madvise(mapping_->At(offset), bytes, kPopulateRead);
  return std::unique_ptr<MappedBytes>(new MappedBytes(mapping_, offset, bytes));
}

bool MemoryFile::TakeBlock(uint64_t offset, uint64_t bytes, std::string& out) {
  if (!CheckBlock(offset, bytes) || !Read(offset, bytes, out)) return false;
  Free(offset, AlignedBlockBytes(bytes));
  return true;
}

bool MemoryFile::Read(uint64_t offset, uint64_t bytes, std::string& out) const {
  out.resize(bytes);
  for (size_t done = 0; done < bytes;) {
    const ssize_t got =
        ::pread(fd_.get(), out.data() + done, bytes - done, static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got == 0) errno = ENODATA;
    if (got <= 0) return false;
    done += static_cast<size_t>(got);
  }
  return true;
}

// If this fails, the memory returns when the file is closed.
void MemoryFile::Free(uint64_t offset, uint64_t bytes) const {
  (void)::fallocate(fd_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    static_cast<off_t>(offset), static_cast<off_t>(bytes));
}

bool MemoryFile::Take(uint64_t bytes, std::string& out) {
  // Whole huge pages, of which the kernel would only clear a part.
  constexpr uint64_t kFreedTogether = uint64_t{2} << 20;
  if (!CheckSize()) return false;
  errno = ENODATA;
  if (bytes > unread_bytes() || !Read(read_bytes_, bytes, out)) return false;
  read_bytes_ += bytes;
  // The mapped blocks keep the file, so nothing may be left at the end.
  const uint64_t end = read_bytes_ == bytes_ ? AlignedBlockBytes(bytes_)
                                             : read_bytes_ / kFreedTogether * kFreedTogether;
  if (end <= freed_bytes_) return true;
  Free(freed_bytes_, end - freed_bytes_);
  freed_bytes_ = end;
  return true;
}

}  // namespace martlet::store
