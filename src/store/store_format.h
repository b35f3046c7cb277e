// The version number of a store.
#pragma once

#include <string_view>

#include "store/disk.h"

namespace martlet::store {

inline constexpr const char* kFormatFile = "format";
/// Every release reads it.
inline constexpr std::string_view kFormatPlain = "1\n";
/// Checkpoints may be followed by changes, which releases of format 1 would ignore.
inline constexpr std::string_view kFormatWithChanges = "2\n";

/// Makes it the durable content of kFormatFile. A missing file counts as
/// kFormatPlain. False: the disk says why.
bool SetFormat(Disk& disk, std::string_view format);

}  // namespace martlet::store
