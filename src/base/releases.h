// The earlier release that this one works with.
#pragma once

#include <cstring>
#include <string>

namespace martlet::base {

/// A server upgrades from it, goes back to it, and shares its JetStream with it.
inline constexpr char kPreviousRelease[] = "0.4.0";

/// An empty version is too old, because the first builds tell none.
inline bool IsTooOld(const std::string& version) {
  return ::strverscmp(version.c_str(), kPreviousRelease) < 0;
}

}  // namespace martlet::base
