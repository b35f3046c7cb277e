// The requests about an account's clients, which every link announces. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include <martlet/options.h>

#include "subject/subject.h"

namespace martlet::leaf {

inline constexpr std::array<std::string_view, 4> kReportSubjects = {
    "$SYS.REQ.ACCOUNT.PING.CONNZ", "$SYS.REQ.ACCOUNT.PING.STATZ", "$SYS.REQ.SERVER.PING.CONNZ",
    "$SYS.REQ.USER.INFO"};

/// Whether `subject` is one of those, and no allow entry of the link names it. An entry that begins
/// with a wildcard does not: its author was not thinking of the server's own subjects.
inline bool IsUnnamedReport(std::string_view subject, const SubjectRules& takes) {
  const auto names_it = [&](const std::string& entry) {
    return entry.starts_with("$SYS.") && subject::Matches(entry, subject);
  };
  return std::ranges::count(kReportSubjects, subject) > 0 &&
         std::ranges::none_of(takes.allow, names_it);
}

}  // namespace martlet::leaf
