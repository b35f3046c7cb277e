// What a reload may change of the settings for leaf nodes, and what it logs.
#pragma once

#include <string>
#include <vector>

#include <martlet/options.h>

#include "config/plan.h"

namespace martlet::config {

/// The place of these settings among the others: see Setting::order.
inline constexpr int kLeafOrder = 295;

// A key of which a reload applies only some parts is shown as `Field=value` for each of them, with
// the reference's names and a tab between two. Each remote has a line.
namespace show {
std::string LeafAuthorization(const Options& options);
std::string LeafCompression(const Options& options);
std::string LeafRemotes(const Options& options);
std::string LeafTls(const Options& options);
std::string LeafWriteTimeout(const Options& options);
}  // namespace show

// See Setting::refusal. Source: docs/internals/spec/leafnodes.md section 4.
std::string LeafFieldsRefusal(const std::string& before, const std::string& after);
std::string LeafRemotesRefusal(const std::string& before, const std::string& after);

/// The log lines for an applied change. None if it is not about leaf nodes.
std::vector<std::string> LeafReloadLines(const Change& change);

}  // namespace martlet::config
