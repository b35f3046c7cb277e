// A batch of the journal as bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::store {

/// One change of a file. Without bytes it revokes all earlier changes of that file.
struct JournalEntry {
  std::string_view path;
  uint64_t offset = 0;
  std::string_view bytes;
  uint32_t checksum = 0;  // CRC-32C of the bytes as they were written

  bool Matches(std::string_view text) const;
};

/// A batch that was found in a file. The views point into the file's text.
struct FoundBatch {
  uint64_t number = 0;
  std::vector<JournalEntry> entries;
  uint64_t end = 0;  // its offset in the file
};

/// Collects changes and encodes them as whole pages, little endian:
///
///   head | table of entries | their bytes | zeros | table of entries | head
///
/// Head and table are stored twice, so a bad sector costs only the bytes in it. Their checksum
/// starts from a secret seed and covers the batch's offset, so it rejects leftovers from an earlier
/// use of the file, misdirected writes, and payloads that imitate a batch.
///
/// Thread: one.
class JournalBatch {
 public:
  void Add(std::string_view path, uint64_t offset, std::string_view bytes);
  /// Removes the changes of one file.
  void Drop(std::string_view path);
  void Clear();

  bool empty() const { return table_.empty(); }
  /// Valid until the next change.
  std::vector<JournalEntry> Entries() const;
  size_t EncodedBytes() const;
  /// Replaces `out` with the batch, encoded for `offset` in a file.
  void Encode(uint64_t number, uint64_t offset, uint32_t seed, std::string& out) const;

  /// Returns the batches of a file that have a whole head and table, in order. Accepts any text.
  static std::vector<FoundBatch> FindAll(std::string_view file, uint32_t seed);

 private:
  std::string table_;
  std::string bytes_;
};

}  // namespace martlet::store
