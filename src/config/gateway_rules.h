// Consistency of the block `gateway`, and what a reload may change of it.
#pragma once

#include <string>
#include <vector>

#include <martlet/options.h>

#include "config/config.h"
#include "config/plan.h"

namespace martlet::config {

/// The place of these settings among the others: see Setting::order.
inline constexpr int kGatewayOrder = 285;

/// Returns why a server does not start with these gateways, or an empty text.
std::string CheckGateway(const Config& config);
/// Adds the block's lines for Adjustments().
void AddGatewayAdjustments(const Options& options, std::vector<std::string>& lines);

namespace show {
std::string GatewayAuthorization(const Options& options);
std::string GatewayRemotes(const Options& options);
std::string GatewaysEnabled(const Options& options);
std::string GatewayTls(const Options& options);
std::string GatewayWriteTimeout(const Options& options);
}  // namespace show

// See Setting::refusal.
std::string GatewayBlockRefusal(const std::string& before, const std::string& after);
std::string GatewayTlsRefusal(const std::string& before, const std::string& after);

/// The log lines for an applied change. None unless it is one of `gateway.gateways`.
std::vector<std::string> GatewayReloadLines(const Change& change);

}  // namespace martlet::config
