#include "companion/tune/writer.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <string>
#include <sys/stat.h>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"
#include "companion/doctor/netlink.h"

namespace martlet::tune {
namespace {

constexpr char kUnfinished[] = ".martlet-new";

bool WriteLine(const base::UniqueFd& fd, const std::string& value) {
  const std::string line = value + "\n";
  for (size_t done = 0; done < line.size();) {
    const ssize_t written = ::write(fd.get(), line.data() + done, line.size() - done);
    if (written <= 0) return false;
    done += static_cast<size_t>(written);
  }
  return true;
}

absl::Status ReplaceFile(const std::string& path, const std::string& text) {
  const std::string unfinished = path + kUnfinished;
  ::unlink(unfinished.c_str());
  const base::UniqueFd fd(
      ::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644));
  if (!fd || !WriteLine(fd, text) || ::fsync(fd.get()) != 0 ||
      std::rename(unfinished.c_str(), path.c_str()) != 0) {
    const int error = errno;
    ::unlink(unfinished.c_str());
    return host::SystemError(path, error);
  }
  const base::UniqueFd folder(
      ::open(path.substr(0, path.rfind('/') + 1).c_str(), O_RDONLY | O_CLOEXEC));
  return folder && ::fsync(folder.get()) == 0 ? absl::OkStatus() : host::SystemError(path, errno);
}

}  // namespace

absl::Status Writer::Write(const std::string& path, const std::string& value) {
  if (!path.ends_with('/')) return ReplaceFile(root_ + path, value);
  return ::mkdir((root_ + path).c_str(), 0755) == 0 || errno == EEXIST
             ? absl::OkStatus()
             : host::SystemError(path, errno);
}

absl::Status Writer::Remove(const std::string& path) {
  ::unlink((root_ + path + kUnfinished).c_str());
  return ::remove((root_ + path).c_str()) == 0 || errno == ENOENT ? absl::OkStatus()
                                                                  : host::SystemError(path, errno);
}

absl::Status LiveWriter::Write(const std::string& path, const std::string& value) {
  const host::Texts parts = host::Split(path, "/");
  if (const doctor::CardSetting* setting = doctor::CardSettingAt(path))
    return doctor::WriteCardSetting(parts[2], *setting, value);
  if (path.starts_with("/martlet/allowed_cpus/"))
    return Systemctl({"set-property", "--runtime", parts.back(), "AllowedCPUs=" + value});
  if (!path.starts_with("/proc/") && !path.starts_with("/sys/")) return Writer::Write(path, value);
  const base::UniqueFd fd(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (fd && WriteLine(fd, doctor::Canonical(path, value))) return absl::OkStatus();
  // Depending on its release, the kernel refuses the write or makes the file read-only.
  const int error = errno;
  const bool managed = error == EIO || error == EPERM || (error == EACCES && ::geteuid() == 0);
  if (managed && path.starts_with("/proc/irq/"))
    return absl::UnimplementedError("the kernel manages this interrupt");
  return host::SystemError(path, error);
}

absl::Status LiveWriter::Systemctl(const host::Texts& arguments) {
  host::Texts command = arguments;
  command.insert(command.begin(), "systemctl");
  return run_(command);
}

}  // namespace martlet::tune
