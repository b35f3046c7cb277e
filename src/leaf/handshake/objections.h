// Why a link is refused, and what its peer and the log are told. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "leaf/events.h"
#include "proto/close_reason.h"
#include "proto/leaf_info.h"

namespace martlet::leaf {

/// Of a peer's server, cluster, account and domain, which are kept while the link lasts.
inline constexpr size_t kNameBytesMax = 4096;

/// Source: docs/internals/spec/leafnodes.md section 1.5.
struct Objection {
  std::string error = {};  // for -ERR; empty: none is sent
  std::string log = {};    // empty: none
  proto::CloseReason reason = proto::CloseReason::kProtocolViolation;
  Refusal refusal = Refusal::kNone;
};

/// Judges the CONNECT of a peer that has authenticated. `own_cluster` and `min_version` may be
/// empty.
std::optional<Objection> CheckConnect(const proto::LeafConnect& connect,
                                      std::string_view own_cluster, std::string_view min_version);

/// Judges whether the first INFO on a dialled connection is that of a port for leaf nodes.
std::optional<Objection> CheckPort(const proto::LeafInfo& info);
/// Judges the names in an INFO on a dialled connection.
std::optional<Objection> CheckNames(const proto::LeafInfo& info);

Objection LoopObjection(std::string_view account);
Objection PermissionObjection(bool is_message, std::string_view subject);

/// What an -ERR of the peer means for the next attempt.
Refusal RefusalIn(std::string_view error);

/// Compares major, minor and patch. A text that is no version counts as 0.0.0.
bool IsVersionAtLeast(std::string_view version, std::string_view minimum);

}  // namespace martlet::leaf
