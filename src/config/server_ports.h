// When the route and gateway ports admit servers only by their addresses, and what is said of it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <martlet/options.h>

namespace martlet::config {

enum class ServerPort : uint8_t { kRoutes, kGateways };

/// Whether the port admits only this host, and servers that are listed or announced: clients need
/// logins, and the port has neither a password, nor verified certificates, nor `allow_unlisted`.
bool IsGuarded(ServerPort port, const Options& options);

/// The names and addresses of the servers that the port's block lists.
std::vector<std::string> ListedHosts(ServerPort port, const Options& options);

/// Why the server at `address` is refused, with the cure. Both servers log it.
std::string RefusalOf(ServerPort port, const std::string& address);
/// The second sentence of that.
std::string CureOf(ServerPort port);

/// Adds a line for Adjustments() for each guarded port whose block looks like that of a seed.
void AddSeedWarnings(const Options& options, std::vector<std::string>& lines);

}  // namespace martlet::config
