// The defaults and the consistency of the settings for leaf nodes.
#pragma once

#include <string>
#include <string_view>

#include <martlet/options.h>

#include "config/config.h"

namespace martlet::config {

/// Fills in default ports and times, and expands placeholders in deny lists. What is wrong stays
/// for CheckLeafNodes().
void FinishLeafNodes(LeafOptions& leaf);

// Each returns the first fault, or an empty text.

/// Source: docs/internals/spec/leafnodes.md section 4.
std::string CheckLeafNodes(const Config& config);
std::string CheckLeafMinVersion(std::string_view version);
std::string CheckLeafProxy(const LeafProxyOptions& proxy);

}  // namespace martlet::config
