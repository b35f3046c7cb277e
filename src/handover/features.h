// The kinds of connections and state that not every binary can take over.
#pragma once

#include <cstdint>

namespace martlet::handover {

/// A set of the bits below. The check tells those of the next binary, and a record contains no
/// part that needs another one. A bit keeps its meaning for good.
using Features = uint64_t;

inline constexpr Features kWebsocket = 1U << 0U;
inline constexpr Features kTls = 1U << 1U;
/// It keeps the queue groups of accounts apart; see subject/group_name.h.
inline constexpr Features kGroupsApart = 1U << 12U;
/// No binary has it: for a state that cannot be exported.
inline constexpr Features kNotExportable = Features{1} << 63U;

/// Every binary that can take over has these, but 0.4.0 still asks for them: bits 2 to 5, 8 and 9.
inline constexpr Features kCommonFeatures = 0x33c;

/// What this binary exports and imports.
inline constexpr Features kOwnFeatures = kCommonFeatures | kWebsocket | kTls | kGroupsApart;

}  // namespace martlet::handover
