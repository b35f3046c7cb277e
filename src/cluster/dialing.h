// The steps that attempts to reach a route and a hub have in common. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/url.h"
#include "cluster/events.h"

namespace martlet::cluster {

/// Whether `host` is an address, and so needs no look-up.
bool IsNumeric(const std::string& host);
/// Nothing if the URL has none, or one out of range.
std::optional<uint16_t> PortOf(const base::Url& url);
/// The error of the attempt for which `host` was looked up. Empty: there are addresses.
std::string LookUpFailure(const Resolved& answer, const std::string& host);
/// REQUIRES: there is one. Source: reference getRandomIP.
Endpoint ChooseAddress(const std::vector<Endpoint>& addresses, base::Random& random);
/// Whether a failure is logged as an error: the first in a row, and then one in `every`.
bool IsFailureReported(uint64_t failures, int64_t every);

}  // namespace martlet::cluster
