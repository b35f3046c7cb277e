// Undoes the latest changes of a log in place.
#pragma once

#include <cstdint>
#include <vector>

#include "store/message_log.h"

namespace martlet::store {

/// A removed message keeps its entry and its record until its block is emptied, compacted or paged
/// out. So a rollback mostly costs only what it undoes. It writes no file.
///
/// Errors: after a false result some removed messages may be back. A log in files must then be
///         replaced by one that loads them.
class LogRevert {
 public:
  explicit LogRevert(MessageLog& log) : log_(log) {}

  /// In files, without a journal: to the last commit or committed savepoint.
  bool ToCommitted(int64_t last_time_ns);
  /// In memory. `removed` are the messages that have gone since, in order.
  bool To(uint64_t last_sequence, int64_t last_time_ns, const std::vector<uint64_t>& removed);

 private:
  MessageLog& log_;
};

}  // namespace martlet::store
