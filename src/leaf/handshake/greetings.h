// What this server says about itself on a link. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include <absl/status/statusor.h>

#include "leaf/events.h"
#include "proto/leaf_info.h"
#include "proto/server_info.h"

namespace martlet::leaf {

/// That of lines between servers: it says that messages are traced.
inline constexpr int64_t kLinkProtocol = 3;

/// The members that describe the server, whichever side has dialled.
proto::LeafInfo InfoAbout(const proto::ServerInfo& server, LinkId link);

/// The side that has dialled. Borrows everything.
struct Caller {
  const proto::ServerInfo& server;
  const Solicitation& solicitation;
  std::string_view cluster = {};  // empty: it has none, and its own name stands in
  std::string_view account = {};
  bool has_jetstream = false;  // in that account
  std::string_view compression = {};
};

/// Answers `greeting`, and signs its nonce. An error is a line for the log.
///
/// Source: docs/internals/spec/leafnodes.md sections 1.2 and 1.3.
absl::StatusOr<proto::LeafConnect> ConnectOf(const Caller& caller, const proto::LeafInfo& greeting);

}  // namespace martlet::leaf
