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
  // What it is about, where the console has a page for that.
  std::string account = {};
  std::string stream = {};
  std::string consumer = {};
  uint64_t cid = 0;
  std::string server = {};  // whose absence is the cause, so that the console shows one problem

  std::string_view severity_name() const {
    if (severity == Severity::kInfo) return "info";
    return severity == Severity::kWarning ? "warning" : "error";
  }
};

}  // namespace martlet::metrics
