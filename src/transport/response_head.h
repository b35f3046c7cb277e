// The head of the HTTP response after which a connection speaks another protocol.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::transport {

/// Takes the status line and the headers from the front of a stream. Pure.
///
/// Bound:      kBytesMax.
/// Invariants: the result does not depend on how the input is divided into chunks. Read() must not
///             be called after another result than kNeedMore.
/// Source:     RFC 9112 sections 4 and 5.
class ResponseHead {
 public:
  enum class Result : uint8_t { kNeedMore, kComplete, kMalformed };
  static constexpr size_t kBytesMax = size_t{64} << 10;

  /// Removes from `bytes` what belongs to the head.
  Result Read(std::string_view& bytes);

  // Of a complete head.
  /// "200".
  std::string_view code() const { return std::string_view(status_).substr(0, 3); }
  /// "200 OK": short and printable, for the log.
  const std::string& status() const { return status_; }
  /// The values of all headers of this name, with commas between them. Empty: there is none.
  std::string Header(std::string_view name) const;

 private:
  bool ReadStatus(std::string_view line);

  std::string text_;
  size_t line_start_ = 0;  // in text_, of the incomplete line
  std::string status_;     // empty: its line is incomplete
};

}  // namespace martlet::transport
