#include "transport/tls_names.h"

#include <algorithm>
#include <span>

#include <openssl/crypto.h>
#include <openssl/ssl.h>

namespace martlet::transport {
namespace {

struct Names {
  std::string_view go;
  std::string_view openssl;
};

constexpr Names kSuites[] = {
    {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA"},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA"},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA"},
    {"TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA"},
};
// Only on request, and only with allow_insecure_cipher_suites.
constexpr Names kInsecureSuites[] = {
    {"TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"},
    {"TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"},
    {"TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"},
    {"TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"},
    {"TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"},
};
constexpr Names kHybridCurves[] = {{"X25519MLKEM768", "X25519MLKEM768"},
                                   {"SecP256r1MLKEM768", "SecP256r1MLKEM768"},
                                   {"SecP384r1MLKEM1024", "SecP384r1MLKEM1024"}};
constexpr Names kCurves[] = {
    {"X25519", "X25519"}, {"CurveP256", "P-256"}, {"CurveP384", "P-384"}, {"CurveP521", "P-521"}};

void Append(std::string_view name, std::string& list) {
  if (!list.empty()) list += ':';
  list += name;
}

std::string ChosenCurves(std::span<const Names> known, const std::vector<std::string>& curves) {
  std::string list;
  for (const Names& names : known) {
    if (curves.empty() || std::ranges::count(curves, names.go) > 0) Append(names.openssl, list);
  }
  return list;
}

}  // namespace

std::string CipherList(const std::vector<std::string>& suites) {
  std::string list;
  for (const Names& names : kSuites) {
    if (suites.empty() || std::ranges::count(suites, names.go) > 0) Append(names.openssl, list);
  }
  for (const Names& names : kInsecureSuites) {
    if (std::ranges::count(suites, names.go) > 0) Append(names.openssl, list);
  }
  return list;
}

// The library that is loaded may be newer than the headers of the build.
std::string GroupList(const std::vector<std::string>& curves) {
  return GroupList(curves, ::OpenSSL_version_num());
}

// Source: SSL_CTX_set1_curves(3) of OpenSSL 3.5. A server takes a group before the slash if the
// client supports one, even at the cost of another round trip, as Go does. A client sends key
// shares for the groups with a star, so that a peer without ML-KEM need not ask again.
std::string GroupList(const std::vector<std::string>& curves, uint64_t openssl_version) {
  constexpr uint64_t kFirstWithMlKem = 0x3050'0000;
  std::string classical = ChosenCurves(kCurves, curves);
  const std::string hybrid =
      openssl_version < kFirstWithMlKem ? "" : ChosenCurves(kHybridCurves, curves);
  if (hybrid.empty()) return classical;
  return "*" + hybrid + (classical.empty() ? "" : "/*" + classical);
}

std::string GoSuiteName(std::string_view name) {
  for (const Names& names : kSuites) {
    if (names.openssl == name) return std::string(names.go);
  }
  for (const Names& names : kInsecureSuites) {
    if (names.openssl == name) return std::string(names.go);
  }
  return std::string(name);
}

std::string AlertText(int alert) {
  switch (alert) {
    case SSL_AD_BAD_RECORD_MAC:
      return "bad record MAC";
    case SSL_AD_UNEXPECTED_MESSAGE:
      return "unexpected message";
    case SSL_AD_CERTIFICATE_EXPIRED:
      return "expired certificate";
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "certificate required";
    case SSL_AD_CERTIFICATE_UNKNOWN:
      return "unknown certificate";
    case SSL_AD_PROTOCOL_VERSION:
      return "protocol version not supported";
    case SSL_AD_UNKNOWN_CA:
      return "unknown certificate authority";
    default:
      return ::SSL_alert_desc_string_long(alert);
  }
}

}  // namespace martlet::transport
