// The log: lines in the reference server's format, written by a thread of their own.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "base/log_line.h"
#include "base/log_options.h"

namespace martlet::base {

class LogWriter;

/// Takes lines from any thread and writes them from its own, so that a slow disk, a terminal or a
/// syslog daemon that hangs never delays a shard.
///
/// Thread:     every public function may be called from any thread.
/// Bound:      at most kQueuedBytesMax of text waits, and as much again may be on its way to the
///             destination. Further lines are dropped and counted, and a WRN line reports the count
///             when there is room again. Lines that the disk refuses also count as dropped.
/// Signals:    the writer thread blocks all of them.
/// Order:      lines of one thread keep their order. Repeated lines are collapsed into a count
///             (LogRepeats), except traces.
/// Source:     docs/internals/spec/monitoring-and-logs.md section 3; reference server/log.go.
class Log {
 public:
  static constexpr size_t kQueuedBytesMax = size_t{8} << 20;
  /// How long a destination that accepts nothing can delay the end of the process, and Flush().
  static constexpr std::chrono::seconds kEndPatience{1};
  static constexpr std::chrono::seconds kFlushPatience{10};

  /// Opens the destination, which may take a while (OpenLogSink), and starts the writer. Lines are
  /// appended to a file; a new one gets mode 0640. Errors have the reference's text: `error opening
  /// file: open x: permission denied`.
  static absl::StatusOr<std::unique_ptr<Log>> Open(const LogOptions& options);

  /// Writes everything queued, then ends the writer.
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  bool enabled(LogLevel level) const {
    const uint32_t mask = enabled_.load(std::memory_order_relaxed);  // guards nothing
    return (mask >> static_cast<unsigned>(level)) & 1U;
  }

  /// Queues one line of any length, unless the level is off. Adds pid, time and label, and a
  /// newline if it is missing. `text` is copied, WithoutSecrets(). Never waits for the disk.
  void Write(LogLevel level, std::string_view text);

  /// The same in printf style. Formats only if the level is on.
  [[gnu::format(printf, 3, 4)]] void Printf(LogLevel level, const char* format, ...);

  /// Returns when all lines that were queued before the call are written, or after `timeout`.
  void Flush(std::chrono::milliseconds timeout = kFlushPatience);

  /// For SIGUSR1: the writer reopens the file after the lines queued so far, and logs `File log
  /// re-opened`, or `File log re-open ignored, not a file logger`. Returns at once; Flush() waits
  /// for it. If the file cannot be opened, the old one stays in use.
  void Reopen();

  /// For a reload: applies all of the new options, or none. Lines queued so far still go to the old
  ///               destination, later ones to the new one; levels change at once. An unchanged
  ///               destination is not reopened. Blocks like Open(), and returns the same errors.
  absl::Status Reconfigure(const LogOptions& options);

  /// Lines dropped so far because the queue was full or a write failed.
  uint64_t dropped_lines() const;

 private:
  explicit Log(std::unique_ptr<LogWriter> writer, const LogOptions& options);

  std::mutex reconfigure_mutex_;  // one change at a time; the writer's thread does not use it
  std::atomic<uint32_t> enabled_;
  std::unique_ptr<LogWriter> writer_;
};

}  // namespace martlet::base

// Nothing is formatted when the level is off. `log` is a martlet::base::Log&.
#define MARTLET_LOG_AT(log, level, ...)    \
  do {                                     \
    if ((log).enabled(level)) [[unlikely]] \
      (log).Printf(level, __VA_ARGS__);    \
  } while (false)
#define LOG_INFO(log, ...) MARTLET_LOG_AT(log, ::martlet::base::LogLevel::kInfo, __VA_ARGS__)
#define LOG_DEBUG(log, ...) MARTLET_LOG_AT(log, ::martlet::base::LogLevel::kDebug, __VA_ARGS__)
#define LOG_WARN(log, ...) MARTLET_LOG_AT(log, ::martlet::base::LogLevel::kWarning, __VA_ARGS__)
#define LOG_ERROR(log, ...) MARTLET_LOG_AT(log, ::martlet::base::LogLevel::kError, __VA_ARGS__)
#define LOG_FATAL(log, ...) MARTLET_LOG_AT(log, ::martlet::base::LogLevel::kFatal, __VA_ARGS__)
#define LOG_TRACE(log, ...) MARTLET_LOG_AT(log, ::martlet::base::LogLevel::kTrace, __VA_ARGS__)
