// Writes interest in the form of the route protocol.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::proto {

namespace internal {

inline void AppendInterest(std::string_view verb, std::string_view account,
                           std::string_view subject, std::string_view queue, std::string& out) {
  out += verb;
  if (!account.empty()) {
    out += account;
    out += ' ';
  }
  out += subject;
  if (queue.empty()) return;
  out += ' ';
  out += queue;
}

}  // namespace internal

/// Appends `RS+ <account> <subject>`. The account is omitted if it is empty, for routes dedicated
/// to one account. Source: docs/internals/spec/route-protocol.md section 4.
inline void AppendRoutedSub(std::string_view account, std::string_view subject, std::string& out) {
  internal::AppendInterest("RS+ ", account, subject, {}, out);
  out += "\r\n";
}

/// Appends `RS+ <account> <subject> <queue> <weight>`. The weight is the number of members on this
/// server.
inline void AppendRoutedSub(std::string_view account, std::string_view subject,
                            std::string_view queue, uint32_t weight, std::string& out) {
  internal::AppendInterest("RS+ ", account, subject, queue, out);
  char digits[10];
  const auto end = std::to_chars(digits, digits + sizeof(digits), weight).ptr;
  out += ' ';
  out.append(digits, end);
  out += "\r\n";
}

/// Appends `RS- <account> <subject> [queue]`.
inline void AppendRoutedUnsub(std::string_view account, std::string_view subject,
                              std::string_view queue, std::string& out) {
  internal::AppendInterest("RS- ", account, subject, queue, out);
  out += "\r\n";
}

/// Appends LS+, or LS- for a weight of 0. On a route `front` has origin and account; on a link it
/// is empty. Source: docs/internals/spec/leafnodes.md section 2.1.
inline void AppendLeafInterest(std::string_view front, std::string_view subject,
                               std::string_view queue, uint32_t weight, std::string& out) {
  internal::AppendInterest(weight == 0 ? "LS- " : "LS+ ", front, subject, queue, out);
  if (weight != 0 && !queue.empty()) out.append(" ").append(std::to_string(weight));
  out += "\r\n";
}

}  // namespace martlet::proto
