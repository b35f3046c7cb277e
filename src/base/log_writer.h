// The queue of the log and the thread that writes it.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include <absl/status/status.h>

#include "base/log_line.h"
#include "base/log_options.h"
#include "base/log_repeats.h"
#include "base/log_sink.h"

namespace martlet::base {

/// Callers hold the mutex only to append to `pending_`. The writer thread swaps `pending_` with
/// `batch_`, releases the mutex, and only then formats and writes. The two strings keep changing
/// places, so nobody allocates once both have grown.
///
///   pending_: [entry|text] [entry|text] [kReopen] [entry|text] [kChange] [entry|text] ...
///
/// Requests that must take effect between two lines are queued between them. If the destination
/// accepts nothing, a change of the options does not wait: the rest of the batch goes to the new
/// destination.
///
/// Thread: any for public functions; the writer thread, or the constructor before it starts, for
///         private ones.
/// Bound:  Log::kQueuedBytesMax for lines. Requests are few and always fit.
class LogWriter {
 public:
  LogWriter(const LogOptions& options, std::unique_ptr<LogSink> sink);
  /// Starts its thread, without which it is of no use. Returns 0 or errno.
  int Start();
  ~LogWriter();
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  void Append(LogLevel level, std::string_view text);
  void Flush(std::chrono::milliseconds timeout);
  void Reopen();
  absl::Status Reconfigure(const LogOptions& options);  // by one thread at a time
  uint64_t dropped_lines() const;

 private:
  using Lock = std::unique_lock<std::mutex>;
  using Clock = std::chrono::steady_clock;
  enum class Kind : uint8_t { kLine, kReopen, kChange };

  // The header of each text in the queue. The calling thread takes the time and the writer formats
  // it, because the C library converts local times under a process-wide lock.
  struct Entry {
    timespec at;
    size_t text_bytes;
    LogLevel level;
    Kind kind;
  };
  struct Change {
    LogOptions options;
    std::unique_ptr<LogSink> sink;  // null: the same destination
  };

  void Queue(Kind kind);
  void AppendEntry(const Entry& entry, std::string_view text);

  void Run();
  void WaitForWork(Lock& lock);
  void WriteBatch();
  void Perform(Kind kind);
  void OnLine(const LogLine& line);
  void Put(const LogLine& line);
  void FlushSink();
  bool WaitForSink();
  void SayRepeats();
  uint64_t SayDrops(uint64_t lines);
  bool TakeChange();

  mutable std::mutex mutex_;
  std::condition_variable work_;  // for the writer: something below changed
  std::condition_variable idle_;  // for Flush: turns_done_ moved on
  // Guarded by the mutex.
  std::string pending_;         // each entry is an Entry and its text
  std::deque<Change> changes_;  // in the order of their kChange entries, unless applied early
  uint64_t dropped_lines_ = 0;  // since the start
  uint64_t unsaid_lines_ = 0;   // of those, not yet reported in a WRN line
  uint64_t turns_asked_ = 0;    // turns of the writer that were requested ...
  uint64_t turns_done_ = 0;     // ... and the last of them that it finished
  bool stop_ = false;

  LogOptions wanted_;  // for Reconfigure(): the options after all changes so far

  // Used only by the writer thread.
  std::unique_ptr<LogSink> sink_;
  std::string batch_;
  LogRepeats repeats_;
  size_t taken_early_ = 0;   // changes that were applied before their entries were reached
  uint64_t lost_lines_ = 0;  // in this turn
  bool stopping_ = false;
  bool gave_up_ = false;
  Clock::time_point give_up_at_;
  std::thread thread_;
};

}  // namespace martlet::base
