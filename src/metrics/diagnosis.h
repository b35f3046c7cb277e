// A problem of the server, in sentences for its operator.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::metrics {

struct Diagnosis {
  enum class Severity : uint8_t { kInfo, kWarning, kError };

  std::string_view kind;  // static text, listed in docs/monitoring.md
  Severity severity = Severity::kWarning;
  std::string text;
  std::string fix;
};

}  // namespace martlet::metrics
