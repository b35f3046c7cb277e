// A setup as JSON, for captures and for the plan that is repeated at boot.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include "host/setup.h"

namespace martlet::doctor {

inline constexpr char kCapturedSetup[] = "/martlet/setup.json";

struct SetupFile {
  host::Setup setup;
  // Only in a plan: what `martlet tune` was asked and allowed to do.
  host::Texts only;
  bool link_may_pause = false;
};

std::string FormatSetupFile(const SetupFile& file);
/// Fails unless the result holds the invariants of host::Setup.
absl::StatusOr<SetupFile> ParseSetupFile(std::string_view text);
absl::StatusOr<SetupFile> ReadSetupFile(host::Tree& tree, const std::string& path);

const char* ProfileName(Profile profile);
std::optional<Profile> ProfileNamed(std::string_view name);

}  // namespace martlet::doctor
