// The record of what was changed, and its format.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "host/tree.h"

namespace martlet::tune {

/// Not in the server's state directory: its user could then make root write anything.
inline constexpr char kJournalPath[] = "/var/lib/martlet-tune/journal";

struct Entry {
  std::string path;                   // with a slash at the end, a folder that was created
  std::optional<std::string> before;  // none: it did not exist
  std::string after;
  friend bool operator==(const Entry&, const Entry&) = default;
};

/// Where a journal was written.
struct Origin {
  std::string machine;
  std::string boot;
  std::string network_namespace;
  friend bool operator==(const Origin&, const Origin&) = default;
};

struct Journal {
  Origin origin;
  std::vector<Entry> entries;  // oldest first
  friend bool operator==(const Journal&, const Journal&) = default;
};

/// A line of JSON for the origin and for each entry, then a line with a checksum.
std::string FormatJournal(const Journal& journal);
/// kDataLoss unless `text` is exactly what FormatJournal() wrote.
absl::StatusOr<Journal> ParseJournal(std::string_view text);

/// The part of a journal that is still in effect `here`: after a reboot, only files in /etc. Fails
/// if the journal is from another machine or network namespace.
absl::StatusOr<Journal> Adopt(Journal journal, const Origin& here);

}  // namespace martlet::tune
