// Answers the system account's requests for upgrades in place.
#pragma once

#include <cstdint>
#include <string_view>

#include "http/response.h"
#include "ops/upgrade_command.h"

namespace martlet::control {

class Upgrader;

/// Answers at once, with the state of the upgrade. The client repeats its request until there is a
/// result, so nothing is lost with a connection or a route that the upgrade closes.
///
/// `upgrader` is null in an embedded server. REQUIRES: the request is from the system account.
http::Response ServeUpgrade(std::string_view body, Upgrader* upgrader,
                            ops::UpgradeReservation& reservation, uint64_t now_ms);

}  // namespace martlet::control
