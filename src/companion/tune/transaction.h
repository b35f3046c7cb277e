// Changes a host so that every change can be taken back.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"
#include "companion/tune/journal.h"
#include "companion/tune/writer.h"
#include "host/exam.h"

namespace martlet::tune {

/// Receives a line for the operator.
using Say = std::function<void(const std::string& line)>;

/// The only way in which `martlet tune` writes.
///
/// Lifetime:   borrows the tree and the writer; excludes other runs from Open() to its end.
/// Invariants: a change is in the journal, on disk, before it is made, and stays there until it is
///             undone. So the process may be killed at any moment.
class Transaction {
 public:
  Transaction(host::Tree& tree, Writer& writer, std::string journal_path, Say say);
  ~Transaction();

  /// Fails if another run is active, or if the journal is damaged or not this user's and host's.
  absl::Status Open();
  absl::Status Apply(const host::Change& change);
  /// Makes systemd and irqbalance read the files that were written or removed since the last call.
  absl::Status Reload();
  /// Undoes all entries but the first `kept`, newest first. A value that someone else has changed
  /// since is named and left. What cannot be restored stays in the journal, and is the error.
  absl::Status Undo(size_t kept = 0);

  const std::vector<Entry>& entries() const { return journal_.entries; }

 private:
  absl::Status Load();
  absl::Status Save();
  absl::Status Perform(const Entry& entry);
  absl::Status CreateFoldersFor(const std::string& path);
  absl::Status Restore(const Entry& entry);

  host::Tree& tree_;
  Writer& writer_;
  const std::string path_;
  const std::string folder_;
  const Say say_;
  base::UniqueFd lock_;
  Journal journal_;
  host::Texts touched_;
};

/// "path: old -> new", or "path: written" for a whole file.
std::string ChangeText(const std::string& path, const std::string& from, const std::string& to);
/// The arguments of each systemctl call that changes to `paths` need.
std::vector<host::Texts> ReloadsFor(const host::Texts& paths);

}  // namespace martlet::tune
