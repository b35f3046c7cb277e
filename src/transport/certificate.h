// What a single certificate says, read as Go's crypto/x509 reads it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "proto/tls_facts.h"
#include "transport/openssl.h"

namespace martlet::transport {

enum class KeyType : uint8_t { kUnsupported, kRsa, kP224, kP256, kP384, kP521, kEd25519 };

/// RSA keys below 1024 bits are unsupported.
KeyType KeyTypeOf(const X509* certificate);
/// Whether the certificate's key can sign a handshake.
bool HasTlsKey(const X509* certificate);

/// Why Go would not parse the certificate although OpenSSL did. Empty: it would.
std::string_view FormatError(X509* certificate);

/// The subject alternative names of one kind: GEN_DNS, GEN_EMAIL, GEN_URI or GEN_IPADD.
std::vector<std::string> AlternativeNames(const X509* certificate, int kind);

/// The 4 or 16 bytes of an IP address, which may have a zone. Empty: `host` is a name.
std::string AddressBytes(const std::string& host);
/// Whether the certificate is for this name or address. The common name never counts.
bool IsValidForHost(const X509* certificate, const std::string& host);

proto::TlsFacts::Certificate Describe(const X509* certificate);

}  // namespace martlet::transport
