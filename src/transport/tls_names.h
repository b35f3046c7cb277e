// Names of cipher suites, curves and alerts in configurations and logs, and in OpenSSL.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::transport {

inline constexpr std::string_view kNoSupportedCurve =
    "'curve_preferences' has only post-quantum curves, which need OpenSSL 3.5";

// As in Go, the order in a configuration does not matter, and no names mean the defaults.

/// The list for SSL_CTX_set_cipher_list. Suites of TLS 1.3 are left out, because they are fixed.
std::string CipherList(const std::vector<std::string>& suites);
/// The list for SSL_CTX_set1_groups_list. Curves that OpenSSL does not have are left out.
std::string GroupList(const std::vector<std::string>& curves);
/// The same for the library with that OpenSSL_version_num().
std::string GroupList(const std::vector<std::string>& curves, uint64_t openssl_version);
/// The name of a suite as Go writes it. `name` is OpenSSL's or the standard one.
std::string GoSuiteName(std::string_view name);
/// The description of an alert, for the log.
std::string AlertText(int alert);

}  // namespace martlet::transport
