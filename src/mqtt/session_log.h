// Which messages store a session: its record, and for a large one a log of changed filters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "mqtt/session_record.h"

namespace martlet::mqtt {

/// Follows the subject of a session, and matches the entries of all its logs.
inline constexpr std::string_view kAnyLogEntry = ".*.*";
/// Follows the subject of the session.
std::string LogEntrySuffix(const SessionRecord& record, uint64_t number);
/// Entries are applied in order, from 0. Returns false if the text is none.
bool ApplyLogEntry(std::string_view json, uint64_t number, SessionRecord& record);

/// A small session is always one message. A larger one appends its changes to a log until the next
/// snapshot. If it exceeds one message, it is split: the snapshot begins the new log with all
/// filters, and the record keeps only the shared ones, which sweepers need.
///
/// nats-server reads only the record. So a session that fits into it uses its log
/// only for small changes in quick succession, once they have spent an allowance.
class SessionLog {
 public:
  struct Write {
    std::string suffix;  // empty: it is the record
    std::string body;
  };
  struct Plan {
    std::vector<Write> writes = {};  // in this order; empty: one would be too large
    bool is_snapshot = false;        // earlier logs are unused after it
  };

  /// What stores the changes since the last plan. `new_log` is an unused name; empty: the stream
  /// cannot have logs.
  Plan Save(SessionRecord& record, size_t bytes_max, std::string_view new_log);
  /// Goes on with a log of `log_bytes` that has been read.
  void Resume(const SessionRecord& record, size_t log_bytes);
  void RequireSnapshot() { bytes_left_ = 0; }
  /// To be called a while after a save. Renews the allowance, and returns whether the record needs
  /// a save to catch up with its log.
  bool CatchUp();

 private:
  static constexpr size_t kAllowanceBytes = size_t{1} << 20;

  bool AffordsSnapshot(size_t changed_bytes);
  Plan Snapshot(SessionRecord& record, size_t bytes_max, std::string_view new_log);

  std::string head_;       // what no entry can change, as it was last saved
  size_t bytes_left_ = 0;  // for entries, until a snapshot is worth its cost
  size_t snapshot_bytes_ = 0;
  size_t allowance_bytes_ = kAllowanceBytes;
  bool is_record_behind_ = false;
};

}  // namespace martlet::mqtt
