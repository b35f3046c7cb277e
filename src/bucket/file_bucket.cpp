#include "bucket/file_bucket.h"

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <dirent.h>
#include <fcntl.h>
#include <optional>
#include <span>
#include <string_view>
#include <sys/file.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include <absl/status/status.h>
#include <absl/strings/str_cat.h>
#include <openssl/rand.h>

#include "base/check.h"
#include "base/go_text.h"
#include "base/unique_fd.h"

namespace martlet::bucket {
namespace {

class FileBucket final : public Bucket {
 public:
  FileBucket(std::string root, const Cancelled& cancelled)
      : root_(std::move(root)), cancelled_(cancelled) {}

  absl::Status Put(const std::string& name, std::span<const std::string> parts) override {
    // Members may run as different users of one group.
    constexpr mode_t kFolderMode = 0770;
    constexpr mode_t kObjectMode = 0660;
    if (cancelled_) return absl::CancelledError();
    if (::mkdir(FolderOf(name).c_str(), kFolderMode) != 0 && errno != EEXIST)
      return Failed("create", name);
    const base::UniqueFd file(::open((root_ + name).c_str(),
                                     O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW,
                                     kObjectMode));
    if (file.get() < 0) return Failed("create", name);
    for (std::string_view rest : parts) {
      while (!rest.empty()) {
        if (cancelled_) return absl::CancelledError();
        const ssize_t bytes = ::write(file.get(), rest.data(), rest.size());
        if (bytes < 0) return Failed("write", name);
        rest.remove_prefix(static_cast<size_t>(bytes));
      }
    }
    return ::fsync(file.get()) == 0 && SyncNames(FolderOf(name)) && SyncNames(root_)
               ? absl::OkStatus()
               : Failed("sync", name);
  }

  absl::Status Get(const std::string& name, uint64_t offset, size_t bytes,
                   std::string& out) override {
    if (cancelled_) return absl::CancelledError();
    const base::UniqueFd file(::open((root_ + name).c_str(), O_RDONLY | O_CLOEXEC));
    if (file.get() < 0) return Failed("open", name);
    out.resize(bytes);
    for (size_t done = 0; done < bytes;) {
      const ssize_t read =
          ::pread(file.get(), &out[done], bytes - done, static_cast<off_t>(offset + done));
      if (read < 0) return Failed("read", name);
      if (read == 0) return absl::DataLossError("object " + name + " is truncated");
      done += static_cast<size_t>(read);
    }
    return absl::OkStatus();
  }

  absl::Status Delete(const std::string& name) override {
    if (cancelled_) return absl::CancelledError();
    if (::unlink((root_ + name).c_str()) != 0) return UnlessAbsent(Failed("remove", name));
    RemoveIfEmpty(FolderOf(name));
    return absl::OkStatus();
  }

  absl::Status List(const std::string& folder, const std::string& prefix,
                    std::vector<std::string>& out) override {
    out.clear();
    DIR* const directory = ::opendir((root_ + folder).c_str());
    if (directory == nullptr) return UnlessAbsent(Failed("list", folder));
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream
    for (errno = 0; const dirent* const entry = ::readdir(directory); errno = 0) {
      const std::string_view name = entry->d_name;
      if (name.starts_with(prefix) && !name.starts_with('.')) out.emplace_back(name);
    }
    absl::Status status = errno == 0 ? absl::OkStatus() : Failed("list", folder);
    ::closedir(directory);
    return status;
  }

  absl::Status ListFolders(std::vector<std::string>& out) override { return List("", "", out); }

  // The text is its own version, behind a mark that keeps it from being empty.
  absl::Status GetVersioned(const std::string& name, VersionedText& out) override {
    constexpr size_t kStepBytes = size_t{64} << 10;
    if (cancelled_) return absl::CancelledError();
    out = {};
    const base::UniqueFd file(::open((root_ + name).c_str(), O_RDONLY | O_CLOEXEC));
    if (file.get() < 0) return UnlessAbsent(Failed("open", name));
    for (ssize_t read = 1; read > 0;) {
      const size_t done = out.text.size();
      if (done > kVersionedBytesMax) return absl::DataLossError("object " + name + " is too large");
      out.text.resize(done + kStepBytes);
      read = ::pread(file.get(), &out.text[done], kStepBytes, static_cast<off_t>(done));
      if (read < 0) return Failed("read", name);
      out.text.resize(done + static_cast<size_t>(read));
    }
    out.version = "=" + out.text;
    return absl::OkStatus();
  }

  absl::Status Swap(const std::string& name, const std::optional<std::string>& version,
                    const std::string& text) override {
    uint64_t random = 0;
    CHECK(::RAND_bytes(reinterpret_cast<unsigned char*>(&random), sizeof random) == 1);
    const std::string draft =
        absl::StrCat(name.substr(0, name.find('/') + 1), kDraftPrefix, absl::Hex(random));
    absl::Status status = PutVerified(draft, {&text, 1});
    if (status.ok()) status = Install(draft, name, version);
    (void)::unlink((root_ + draft).c_str());
    if (!status.ok()) RemoveIfEmpty(FolderOf(name));
    if (status.ok() && !SyncNames(FolderOf(name))) status = Failed("sync", name);
    return status;
  }

 private:
  // Whoever has read the present text has opened the present file, so all such writers lock the
  // same one. NFS grants that lock only on a file that is open for writing.
  absl::Status Install(const std::string& draft, const std::string& name,
                       const std::optional<std::string>& version) {
    const std::string from = root_ + draft;
    const std::string to = root_ + name;
    const auto changed = [&] { return absl::AbortedError(to + " has changed"); };
    if (version && version->empty()) {
      if (::linkat(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), 0) == 0) return absl::OkStatus();
      return errno == EEXIST ? changed() : UnsupportedOrFailed("link", name);
    }
    base::UniqueFd locked;
    if (version) {
      locked = base::UniqueFd(::open(to.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
      if (locked.get() < 0) return errno == ENOENT ? changed() : Failed("open", name);
      if (!Lock(locked.get())) return UnsupportedOrFailed("lock", name);
      VersionedText present;
      if (absl::Status got = GetVersioned(name, present); !got.ok()) return got;
      if (present.version != *version) return changed();
    }
    return ::rename(from.c_str(), to.c_str()) == 0 ? absl::OkStatus() : Failed("replace", name);
  }

  bool Lock(int file) const {
    constexpr std::chrono::milliseconds kStep(20);
    for (int steps_left = 250; ::flock(file, LOCK_EX | LOCK_NB) != 0; --steps_left) {
      if (errno != EWOULDBLOCK || steps_left == 0 || cancelled_) return false;
      std::this_thread::sleep_for(kStep);
    }
    return true;
  }

  absl::Status UnsupportedOrFailed(const char* action, const std::string& name) const {
    const bool is_unsupported = errno == EOPNOTSUPP || errno == ENOSYS || errno == EPERM;
    const absl::Status status = Failed(action, name);
    return is_unsupported ? absl::UnimplementedError(status.message()) : status;
  }

  static void RemoveIfEmpty(const std::string& folder) {
    (void)::unlinkat(AT_FDCWD, folder.c_str(), AT_REMOVEDIR);
  }

  static absl::Status UnlessAbsent(const absl::Status& status) {
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  // Some network file systems have nothing to sync in a directory, and say EINVAL.
  static bool SyncNames(const std::string& path) {
    const base::UniqueFd directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return directory.get() >= 0 && (::fsync(directory.get()) == 0 || errno == EINVAL);
  }

  std::string FolderOf(const std::string& name) const {
    return root_ + name.substr(0, name.find('/'));
  }

  absl::Status Failed(const char* action, const std::string& name) const {
    const int error = errno;
    if (error == ENOENT && ::access(root_.c_str(), F_OK) != 0)
      return absl::UnavailableError("the directory " + root_ +
                                    " does not exist: mount or create it");
    return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
            absl::StrCat(action, " ", root_, name, ": ", base::GoErrno(error))};
  }

  const std::string root_;
  const Cancelled& cancelled_;
};

}  // namespace

std::unique_ptr<Bucket> OpenDirectory(const std::string& root, const Cancelled& cancelled) {
  return std::make_unique<FileBucket>(root, cancelled);
}

}  // namespace martlet::bucket
