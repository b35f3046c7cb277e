// What /accountz shows of an account's configuration or JWT.
#pragma once

#include <string_view>

#include "accounts/version.h"
#include "json/writer.h"

namespace martlet::monitor {

/// The members for mappings, exports, imports and the JWT. Source: reference accountInfo.
void WriteDefinition(const accounts::Version& account, json::Writer& json);

/// Writes the claims as one value, as their issuer wrote them. REQUIRES: the JWT has been verified.
void WriteClaims(std::string_view jwt, json::Writer& json);

}  // namespace martlet::monitor
