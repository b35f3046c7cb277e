// The contents of certificate and key files. Errors have the reference's text.
#pragma once

#include <string_view>

#include <absl/status/statusor.h>

#include "transport/openssl.h"

namespace martlet::transport {

struct KeyPair {
  OpensslPtr<X509> certificate;
  OpensslPtr<CertificateStack> chain;  // the further certificates of the file
  OpensslPtr<EVP_PKEY> key;
};

/// The key may be PKCS #8, PKCS #1 or SEC 1, whatever the label of its block says.
absl::StatusOr<KeyPair> ParseKeyPair(std::string_view certificate_pem, std::string_view key_pem);

/// Returns at least one certificate. Damaged ones are skipped.
absl::StatusOr<OpensslPtr<CertificateStack>> ParseAuthorities(std::string_view pem);

}  // namespace martlet::transport
