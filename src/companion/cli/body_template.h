// Templates for message bodies.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

namespace martlet::cli {

/// The values that a template can use.
struct TemplateValues {
  int64_t count = 0;
  std::string_view request;  // for `reply`: the payload of the request; else empty
};

/// Replaces the expressions in {{ }}: Count, Cnt, Unix, UnixNano, TimeStamp, Time, ID, Request,
/// also with a leading dot, and Random MIN MAX. Go's templates have more; all others are errors
/// with their text. Source: natscli internal/util/headers.go, PubReplyBodyTemplate.
absl::StatusOr<std::string> ExpandTemplate(std::string_view text, const TemplateValues& values);

}  // namespace martlet::cli
