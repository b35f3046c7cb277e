// Which messages may go to the other members of the cluster. Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include <martlet/options.h>

#include "delivery/message.h"
#include "delivery/origin.h"
#include "subject/subject.h"

namespace martlet::delivery {

[[gnu::noinline]] inline bool IsDeniedBy(const SubjectRules& rules, std::string_view subject) {
  const auto matches = [&](const std::string& rule) { return subject::Matches(rule, subject); };
  return std::ranges::any_of(rules.deny, matches) ||
         (!rules.allow.empty() && std::ranges::none_of(rules.allow, matches));
}

/// `permissions.export` refuses interest in a denied subject, but not a wider wildcard.
inline bool IsExported(const Message& message, const Options& options) {
  const SubjectRules& rules = options.cluster.exports;
  return (rules.deny.empty() && rules.allow.empty()) || !IsDeniedBy(rules, message.subject);
}

inline bool ReachesRoutes(const Message& message, const Source& source, const Options& options) {
  return source.rules().reaches_routes && IsExported(message, options);
}

}  // namespace martlet::delivery
