// Tells a binary what an upgrade has started it for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::handover {

/// It is passed in a variable of the environment, whose form is the same in all versions:
///
///   check:RECORD            take:RECORD:BINARY:PREVIOUS            back:RECORD:BINARY:REASON
struct Role {
  enum class Kind : uint8_t {
    kCheck,  // a child process: says whether it could take over
    kTake,   // takes over
    kBack,   // the previous binary again, after the next one has failed
  };
  static constexpr char kVariable[] = "MARTLET_HANDOVER";

  /// Nothing: it is no valid value of the variable.
  static std::optional<Role> Parse(std::string_view text);
  std::string Text() const;
  /// The variables of this process, with this role in the place of its own.
  std::vector<std::string> Environment() const;

  Kind kind = Kind::kCheck;
  // Descriptors.
  int record = -1;
  int binary = -1;    // the new one
  int previous = -1;  // the binary that has written the record
  std::string reason;
};

/// What a check prints first if it succeeds. The version follows.
inline constexpr std::string_view kCheckPassed = "martlet can take over: ";
/// Begins its second line, with its Features as a decimal number.
inline constexpr std::string_view kCheckFeatures = "\nfeatures: ";

}  // namespace martlet::handover
