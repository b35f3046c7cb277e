// The mesh's part of the server's settings.
#pragma once

#include <cstdint>
#include <string>

#include <martlet/options.h>

#include "cluster/events.h"
#include "gateway/actions.h"
#include "session/server_settings.h"

namespace martlet::control {

inline constexpr char kInsecureRoutes[] =
    "TLS certificate chain and hostname of solicited routes will not be verified. DO NOT USE IN "
    "PRODUCTION!";

/// Derives the settings of the mesh from the options. `name` is the name of the cluster, either
/// generated (`dynamic`) or configured, and `port` is the bound one.
cluster::Settings SettingsOf(const session::ServerSettings& server, const std::string& name,
                             bool dynamic, uint16_t port);

/// Whether clients must wait until the configured mesh is complete, or for a maximum time. Until
/// then their socket is bound but does not listen.
bool AwaitsMesh(const Options& options);

/// `port` is the bound one.
gateway::Settings GatewaySettingsOf(const session::ServerSettings& server, uint16_t port);
/// What this server announces to other clusters. Its `ip` may be a name.
cluster::Endpoint GatewayAddress(const GatewayOptions& options, uint16_t port);

}  // namespace martlet::control
