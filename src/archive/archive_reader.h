// The archive that nats-server writes for a backup since 2.15.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

namespace martlet::archive {

/// One entry: the state of the stream, a consumer, a message, or the mark at the end, which is
/// empty. The views are borrowed.
struct ArchiveEntry {
  std::string_view name;  // of a message: its subject
  int64_t time_ns = 0;    // since 1970
  uint64_t sequence = 0;  // 0: no message
  std::string_view headers;
  std::string_view body;

  bool is_end() const { return sequence == 0 && time_ns == 0 && headers.empty() && body.empty(); }
};

/// The first bytes of an archive.
inline constexpr std::string_view kArchiveMagic = "NATSARC1";

/// Reads an archive that comes in pieces of any size.
///
/// Bound:  keeps one entry and the piece that contained it. Sizes above the limits are refused
///         before their bytes arrive.
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 4.2; reference archive.go.
class ArchiveReader {
 public:
  /// Returns an error to end the reading.
  using Each = absl::FunctionRef<absl::Status(const ArchiveEntry& entry)>;

  /// `message_bytes_max`: headers and payload of a message together.
  explicit ArchiveReader(size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  /// After an error nothing more is read.
  absl::Status Read(std::string_view bytes, Each each);

 private:
  enum class Found : uint8_t { kEntry, kIncomplete };

  absl::Status ReadEntries(std::string_view& bytes, Each each);
  absl::Status ReadEntry(std::string_view& bytes, ArchiveEntry& entry, Found& found) const;

  const size_t message_bytes_max_;
  bool began_ = false;
  std::string kept_;  // of an entry that is incomplete
  absl::Status status_;
};

}  // namespace martlet::archive
