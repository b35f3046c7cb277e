// One line of the log, and its format as text or JSON.
#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>

#include <martlet/options.h>

namespace martlet::base {

/// Levels as the reference names them: `[INF]`, `[DBG]`, `[WRN]`, `[ERR]`, `[FTL]`, `[TRC]`.
enum class LogLevel : uint8_t { kInfo, kDebug, kWarning, kError, kFatal, kTrace };

/// A line on its way to a sink. The text is borrowed.
struct LogLine {
  timespec at;  // wall clock
  LogLevel level;
  std::string_view text;  // a final newline is not part of the message
};

/// A message of the log about itself.
struct LogNotice {
  LogLevel level;
  std::string text;
};

/// Formats times, and reuses the text until the second changes.
///
/// Thread: any one at a time.
class ClockText {
 public:
  /// `format` is for strftime and must never be freed. `utc` selects UTC instead of the local zone.
  ClockText(const char* format, bool utc) : format_(format), utc_(utc) {}

  /// Valid until the next call.
  std::string_view At(time_t second);

 private:
  const char* format_;
  bool utc_;
  time_t second_ = -1;
  size_t bytes_ = 0;
  char text_[64];
};

/// Appends a line as one JSON object and a newline, with the members `time` (RFC 3339 with
/// nanoseconds, UTC), `level`, `pid` and `msg`, in this order. docs/logs.md documents them.
class JsonLines {
 public:
  JsonLines();

  void Append(const LogLine& line, std::string& out);

 private:
  ClockText clock_{"%Y-%m-%dT%H:%M:%S", true};
  const std::string pid_;
};

struct LineStyle {
  LogFormat format = LogFormat::kText;
  bool timestamps = true;  // of text; JSON always has the time
  bool utc = false;        // of text
  bool colours = false;    // of text
};

/// Formats lines for a file or standard error.
///
/// Thread: any one at a time.
/// Source: docs/internals/spec/monitoring-and-logs.md section 3; reference logger/log.go.
class LineFormatter {
 public:
  explicit LineFormatter(const LineStyle& style);

  /// Appends the line. A newline is added if the text has none.
  void Append(const LogLine& line, std::string& out);

  /// Appends a message of the file about its own rotation. As in the reference, this has the local
  /// time whatever the style, and ends with CR LF. In JSON there is no difference.
  void AppendNotice(const LogLine& line, std::string& out);

 private:
  void AppendHead(const LogLine& line, ClockText& clock, std::string& out);

  LineStyle style_;
  std::string pid_prefix_;
  ClockText clock_;
  ClockText local_clock_;
  JsonLines json_;
};

}  // namespace martlet::base
