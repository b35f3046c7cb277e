// The version of Martlet, and the release of the reference server whose behaviour it has.
#pragma once

namespace martlet {

inline constexpr char kVersion[] = "0.5.0";

/// The nats-server release whose behaviour is reproduced. INFO contains it as `version`, because
/// clients use it to decide which features a server has.
inline constexpr char kReferenceVersion[] = "2.15.4";

/// INFO `proto` of that release.
inline constexpr int kProtocol = 1;

/// INFO `api_lvl` of that release (JetStream API level, sent even with JetStream off).
inline constexpr int kApiLevel = 5;

}  // namespace martlet
