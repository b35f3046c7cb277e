// Who may connect as a leaf node. Pure.
#pragma once

#include <martlet/options.h>

namespace martlet::leaf {

/// The users of `leafnodes.authorization` if there are any, and otherwise the rules for clients.
///
/// Source: docs/internals/spec/leafnodes.md section 1.3.
AccessOptions AccessOfLinks(const Options& options, bool over_websocket = false);

}  // namespace martlet::leaf
