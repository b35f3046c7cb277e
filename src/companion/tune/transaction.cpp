#include "companion/tune/transaction.h"

#include <cerrno>
#include <cstddef>
#include <fcntl.h>
#include <filesystem>
#include <set>
#include <string>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>

#include "base/unique_fd.h"
#include "companion/doctor/settings.h"

namespace martlet::tune {

std::string ChangeText(const std::string& path, const std::string& from, const std::string& to) {
  if (doctor::IsOwnFile(path)) return path + ": written";
  const auto shown = [&](const std::string& text) {
    return text.empty() ? "none" : doctor::Canonical(path, text);
  };
  const host::Texts parts = host::Split(path, "/");
  const std::string name = path.starts_with("/martlet/") && parts.size() > 2
                               ? parts[parts.size() - 2] + " " + parts.back()
                               : path;
  return absl::StrCat(name, ": ", shown(from), " -> ", shown(to));
}

std::vector<host::Texts> ReloadsFor(const host::Texts& paths) {
  const std::string all = absl::StrJoin(paths, " ");
  std::vector<host::Texts> calls;
  if (host::Mentions(all, "/systemd/")) calls.push_back({"daemon-reload"});
  if (host::Mentions(all, "irqbalance")) calls.push_back({"try-restart", "irqbalance.service"});
  return calls;
}

Transaction::Transaction(host::Tree& tree, Writer& writer, std::string journal_path, Say say)
    : tree_(tree),
      writer_(writer),
      path_(std::move(journal_path)),
      folder_(path_.substr(0, path_.rfind('/') + 1)),
      say_(std::move(say)) {}

Transaction::~Transaction() {
  // This fails while the folder has a journal.
  if (lock_ && path_ == kJournalPath) writer_.Remove(folder_).IgnoreError();
}

absl::Status Transaction::Open() {
  std::error_code error;
  std::filesystem::create_directories(writer_.root() + folder_, error);
  if (error) return host::SystemError(folder_, error.value());
  base::UniqueFd folder(::open((writer_.root() + folder_).c_str(), O_RDONLY | O_CLOEXEC));
  if (!folder) return host::SystemError(folder_, errno);
  if (::flock(folder.get(), LOCK_EX | LOCK_NB) != 0)
    return absl::UnavailableError("another martlet tune is running");
  lock_ = std::move(folder);
  const absl::StatusOr<std::string> boot = tree_.Read("/proc/sys/kernel/random/boot_id");
  if (!boot.ok() && writer_.root().empty()) return boot.status();  // captures have none
  journal_.origin = {tree_.Read("/etc/machine-id").value_or(""), boot.value_or(""),
                     tree_.Read("/martlet/network_namespace").value_or("")};
  return Load();
}

absl::Status Transaction::Load() {
  for (const std::string& path : {folder_, path_}) {
    struct stat info = {};
    if (::lstat((writer_.root() + path).c_str(), &info) != 0)
      return errno == ENOENT ? absl::OkStatus() : host::SystemError(path, errno);
    const mode_t others = S_ISDIR(info.st_mode) ? S_IWOTH : S_IWOTH | S_IWGRP;
    if (info.st_uid != ::geteuid() || (info.st_mode & others) != 0) {
      return absl::PermissionDeniedError(path +
                                         " belongs to another user, or others can write it: check "
                                         "it, then correct its owner and mode");
    }
  }
  const absl::StatusOr<std::string> text = tree_.Read(path_);
  if (!text.ok()) return text.status();
  absl::StatusOr<Journal> journal = ParseJournal(*text);
  if (journal.ok()) journal = Adopt(*journal, journal_.origin);
  if (!journal.ok())
    return {journal.status().code(), absl::StrCat(path_, " ", journal.status().message())};
  journal_ = *std::move(journal);
  return absl::OkStatus();
}

absl::Status Transaction::Save() {
  if (journal_.entries.empty()) return writer_.Remove(path_);
  return writer_.Write(path_, FormatJournal(journal_));
}

absl::Status Transaction::Perform(const Entry& entry) {
  // JSON cannot hold every byte, and a value that does not survive it could not be restored.
  const Journal alone{journal_.origin, {entry}};
  if (ParseJournal(FormatJournal(alone)).value_or(Journal()) != alone)
    return absl::InvalidArgumentError(entry.path + " is not text, so it cannot be recorded");
  journal_.entries.push_back(entry);
  if (absl::Status saved = Save(); !saved.ok()) return saved;
  touched_.push_back(entry.path);
  return writer_.Write(entry.path, entry.after);
}

absl::Status Transaction::CreateFoldersFor(const std::string& path) {
  for (size_t slash = 0; (slash = path.find('/', slash + 1)) != path.npos;) {
    const std::string folder = path.substr(0, slash + 1);
    if (!absl::IsNotFound(tree_.List(folder).status())) continue;
    if (absl::Status made = Perform({folder}); !made.ok()) return made;
  }
  return absl::OkStatus();
}

absl::Status Transaction::Apply(const host::Change& change) {
  const auto& [path, value] = change;
  Entry entry{.path = path, .after = value};
  const absl::StatusOr<std::string> before = tree_.Read(path);
  if (before.ok()) {
    entry.before = *before;
  } else if (!absl::IsNotFound(before.status()) || !doctor::IsOwnFile(path)) {
    return before.status();
  } else if (absl::Status made = CreateFoldersFor(path); !made.ok()) {
    return made;
  }
  absl::Status status = Perform(entry);
  if (absl::IsUnimplemented(status)) {
    say_(absl::StrCat(path, ": left alone, ", status.message()));
    journal_.entries.pop_back();
    return Save();
  }
  if (!status.ok()) return status;
  // The kernel may round a value or grant only a part, and Undo() must recognize the result.
  const std::string granted = doctor::Canonical(path, tree_.Read(path).value_or(value));
  say_(ChangeText(path, before.value_or(""), granted));
  if (granted == value || granted == entry.before) return status;
  journal_.entries.back().after = granted;
  return Save();
}

absl::Status Transaction::Reload() {
  absl::Status status;
  for (const host::Texts& call : ReloadsFor(std::exchange(touched_, {})))
    status.Update(writer_.Systemctl(call));
  return status;
}

absl::Status Transaction::Restore(const Entry& entry) {
  const std::string& path = entry.path;
  if (path.ends_with('/')) {
    if (!writer_.Remove(path).ok()) say_(path + ": left alone, it is not empty");
    return absl::OkStatus();
  }
  const absl::StatusOr<std::string> now = tree_.Read(path);
  if (absl::IsNotFound(now.status())) {
    if (!entry.before) return writer_.Remove(path);
    say_(path + ": no longer exists");
    return absl::OkStatus();
  }
  if (!now.ok() || *now == entry.before) return now.status();
  if (doctor::Canonical(path, *now) != entry.after) {
    say_(path + ": left alone, someone else has changed it since");
    return absl::OkStatus();
  }
  touched_.push_back(path);
  absl::Status status = entry.before ? writer_.Write(path, *entry.before) : writer_.Remove(path);
  if (status.ok()) say_(entry.before ? ChangeText(path, *now, *entry.before) : path + ": removed");
  return status;
}

absl::Status Transaction::Undo(size_t kept) {
  absl::Status status;
  std::set<std::string> stuck;  // older entries for these must wait, too
  for (size_t i = journal_.entries.size(); i-- > kept;) {
    const auto entry = journal_.entries.begin() + static_cast<ptrdiff_t>(i);
    if (stuck.contains(entry->path)) continue;
    const absl::Status restored = Restore(*entry);
    status.Update(restored);
    if (restored.ok()) {
      journal_.entries.erase(entry);
    } else {
      stuck.insert(entry->path);
    }
  }
  // Once is enough: repeating these steps after a kill leads to the same values.
  status.Update(Save());
  status.Update(Reload());
  return status;
}

}  // namespace martlet::tune
