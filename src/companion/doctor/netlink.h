// Asks the drivers of network cards, and sets them, through generic netlink.
#pragma once

#include <string>

#include <absl/status/statusor.h>

#include "companion/doctor/settings.h"

namespace martlet::doctor {

/// The value as a number, or kUnsupported. Needs no privileges.
/// Source: Linux, "Netlink interface for ethtool".
absl::StatusOr<std::string> ReadCardSetting(const std::string& card, const CardSetting& setting);
absl::Status WriteCardSetting(const std::string& card, const CardSetting& setting,
                              const std::string& value);

/// The interrupts of the card's NAPI instances, one in a line. kNotFound if the kernel (before 6.8)
/// or the driver does not tell.
absl::StatusOr<std::string> ReadCardInterrupts(const std::string& card);

}  // namespace martlet::doctor
