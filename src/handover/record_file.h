// The hand-over record as a file in memory.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"
#include "handover/fields.h"

namespace martlet::handover {

/// An empty file that has no name and is on no disk. Only this user can open it through /proc.
absl::StatusOr<base::UniqueFd> NewMemoryFile(const char* name);

/// Writes the header and the fields of all parts, and seals the file. `is_wiped`: only its size,
/// for WipeRecord().
absl::Status WriteRecord(int file, std::span<const Writer* const> parts, bool is_wiped = false);
/// Overwrites the record with zeros, unless it is sealed against that.
void WipeRecord(int file);

/// Lets the descriptors stay open across an exec.
void KeepOpen(std::span<const int> descriptors);
/// Undoes that, with one call for each range.
void CloseOnExec(std::vector<int> descriptors);

/// Reads the header, whose first two fields are the same in all formats. Returns the descriptors
/// of the record. Fails `in` if the format is not kFormat.
std::vector<int> ReadHeader(Reader& in);

/// The bytes of a sealed file, for as long as this lives. They are left out of core dumps.
class MappedRecord {
 public:
  /// `file` is borrowed for the call.
  explicit MappedRecord(int file);
  ~MappedRecord() { Unmap(); }
  MappedRecord(const MappedRecord&) = delete;
  MappedRecord& operator=(const MappedRecord&) = delete;

  /// Empty if the descriptor is no such file.
  std::string_view bytes() const { return bytes_; }
  void Unmap();

 private:
  std::string_view bytes_;
};

}  // namespace martlet::handover
