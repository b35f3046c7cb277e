// Splits the control lines of messages on routes into parts.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "proto/route_parser.h"

namespace martlet::proto {

/// The parts of an argument text: the first few, as many as the grammar needs, and the last two.
/// Only Add() initialises memory, because every message on a route passes here.
class RouteParts {
 public:
  static constexpr size_t kFirst = 6;

  explicit RouteParts(const char* text) : text_(text) {}

  /// Adds a part after the previous ones.
  void Add(size_t begin, size_t end) {
    const Part part = {static_cast<uint32_t>(begin), static_cast<uint32_t>(end)};
    if (count_ < kFirst) first_[count_] = part;
    before_last_ = last_;
    last_ = part;
    ++count_;
  }

  size_t count() const { return count_; }
  /// REQUIRES: `i` < count() and kFirst.
  std::string_view at(size_t i) const { return View(first_[i]); }
  std::string_view last() const { return View(last_); }
  /// REQUIRES: count() > 1.
  std::string_view before_last() const { return View(before_last_); }

 private:
  struct Part {
    uint32_t begin;
    uint32_t end;
  };

  std::string_view View(Part part) const { return {text_ + part.begin, part.end - part.begin}; }

  const char* const text_;
  size_t count_ = 0;
  Part last_ = {};
  Part before_last_;
  std::array<Part, kFirst> first_;
};

/// Splits at blanks and CR, and at sequences of them.
RouteParts SplitRouteArgument(std::string_view argument);

/// A line read by ScanRouteLine().
struct RouteLine {
  explicit RouteLine(const char* begin) : parts(begin) {}

  RouteOpKind kind = RouteOpKind::kRmsg;
  std::string_view argument;
  RouteParts parts;
  size_t bytes = 0;  // of the line, including its end
};

/// Reads the line at the front of `in`, where the text of `line` begins, if it is an RMSG (on a
/// link LMSG) or HMSG in the form that servers write: verb in upper case, one blank between the
/// parts, CR LF, at most 128 bytes. Returns false for all others, including incomplete, invalid and
/// unusual lines.
bool ScanRouteLine(std::string_view in, RouteLine& line, bool is_leaf_link = false);

/// A fault in the argument of a message, and its place.
struct RouteFault {
  RouteParseError error = RouteParseError::kNone;
  std::string_view input;
};

/// Interprets the parts of a message. Sets all of `op` except the payload. REQUIRES: `op.kind` and
/// `op.argument` are set. Source: docs/internals/spec/route-protocol.md section 5.1.
RouteFault ReadMessageParts(const RouteParts& parts, bool account_omitted, RouteOp& op,
                            uint32_t& payload_bytes);
/// The same on a link to a leaf node or a hub. Source: docs/internals/spec/leafnodes.md
/// section 2.1.
RouteFault ReadLeafMessageParts(const RouteParts& parts, uint32_t payload_bytes_max, RouteOp& op,
                                uint32_t& payload_bytes);

}  // namespace martlet::proto
