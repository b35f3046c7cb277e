#include "companion/doctor/capture.h"

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <system_error>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "companion/doctor/settings.h"
#include "companion/doctor/setup_file.h"
#include "companion/doctor/threads.h"

namespace martlet::doctor {
namespace {

std::string RedactThreads(const std::string& text) {
  std::string kept;
  for (const std::string& line : host::Split(text, "\n")) {
    const host::Texts words = host::Split(line);
    if (words.size() < 6 || words[3] != "0" || words[5] == "irqbalance" || words[5] == "tuned") {
      kept += line + "\n";
    } else if (words[1] == "1") {
      kept += "1 1 0 0 0 init\n";
    }
  }
  return kept;
}

std::string RedactMemoryMap(const std::string& text) {
  std::string kept;
  for (const std::string& line : host::Split(text, "\n")) {
    if (host::Mentions(line, "file=")) continue;
    absl::StrAppend(&kept, "0 ", line.substr(line.find(' ') + 1), "\n");
  }
  return kept;
}

std::string RedactArguments(const std::string& text) {
  const std::string end(1, '\0');
  std::string kept = "irqbalance" + end;
  for (const int64_t interrupt : BannedInterrupts(host::Split(text, end)))
    absl::StrAppend(&kept, "--banirq=", interrupt, end);
  return kept;
}

std::string Redact(const std::string& path, const std::string& text) {
  if (path == kThreadsFile) return RedactThreads(text);
  if (path.ends_with("/numa_maps")) return RedactMemoryMap(text);
  if (path.ends_with("/cmdline")) return RedactArguments(text);
  if (path == "/run/.containerenv" || path == kIrqbalanceEnvironment) return "";
  return text + "\n";
}

absl::Status SaveFile(const std::filesystem::path& path, const std::string& text) {
  std::error_code ignored;  // the write fails as well
  std::filesystem::create_directories(path.parent_path(), ignored);
  std::ofstream file(path, std::ios::binary);
  return file << text << std::flush ? absl::OkStatus() : host::SystemError(path, errno);
}

}  // namespace

absl::StatusOr<std::string> Capture::Read(const std::string& path) {
  const auto [file, is_new] = files_.try_emplace(path);
  if (is_new) file->second = source_.Read(path);
  return file->second;
}

absl::StatusOr<host::Texts> Capture::List(const std::string& path) {
  absl::StatusOr<host::Texts> names = source_.List(path);
  if (!names.ok()) return names;
  entries_.insert(path);
  if (path.starts_with("/sys/fs/cgroup")) return names;  // its entries name other services
  for (const std::string& name : *names) entries_.insert(absl::StrCat(path, "/", name));
  return names;
}

absl::Status Capture::Save(const std::string& folder, const host::Setup& setup) const {
  std::error_code error;
  if (std::filesystem::exists(folder, error) && !std::filesystem::is_empty(folder, error)) {
    return absl::AlreadyExistsError(folder + " is not empty: capture into a new folder");
  }
  absl::Status status = SaveFile(folder + kCapturedSetup, FormatSetupFile({setup}) + "\n");
  // A folder stands for an entry that was only listed, and for a file that could not be read.
  std::set<std::string> folders = entries_;
  for (const auto& [path, text] : files_) {
    if (text.ok()) {
      status.Update(SaveFile(folder + path, Redact(path, *text)));
    } else if (!absl::IsNotFound(text.status())) {
      folders.insert(path);
    }
  }
  for (const std::string& path : folders) {
    if (std::filesystem::exists(folder + path, error)) continue;
    std::filesystem::create_directories(folder + path, error);
    if (error) status.Update(host::SystemError(folder + path, error.value()));
  }
  return status;
}

}  // namespace martlet::doctor
