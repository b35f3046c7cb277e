// What a server does for Sparkplug B.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::mqtt {

/// The subject of `spBv1.0/`.
inline constexpr std::string_view kSparkplugPrefix = "spBv1//0.";
/// A birth message is also published and retained with this in front of its subject.
inline constexpr std::string_view kCertificatePrefix = "$sparkplug.certificates.";

enum class Sparkplug : uint8_t { kOther, kBirth, kDeath };
Sparkplug SparkplugKindOf(std::string_view subject);

/// The payload of a death message with another timestamp: the device wrote its will when it
/// connected. Unchanged if it is no protocol buffer.
std::string WithSparkplugTimestamp(std::string_view payload, int64_t now_ms);

}  // namespace martlet::mqtt
