#include "transport/certificate_files.h"

#include <string>
#include <utility>
#include <vector>

#include <absl/strings/str_join.h>
#include <openssl/err.h>

#include "base/check.h"
#include "transport/certificate.h"
#include "transport/pem.h"

namespace martlet::transport {
namespace {

absl::Status BadFile(std::string_view text) {
  ::ERR_clear_error();
  return absl::InvalidArgumentError(std::string(text));
}

std::string AfterSkipping(const std::vector<std::string>& types) {
  return " input after skipping PEM blocks of the following types: [" + absl::StrJoin(types, " ") +
         "]";
}

OpensslPtr<X509> DecodeCertificate(const std::string& der) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(der.data());
  const unsigned char* at = begin;
  OpensslPtr<X509> certificate(::d2i_X509(nullptr, &at, static_cast<long>(der.size())));
  if (at != begin + der.size()) return nullptr;
  return certificate;
}

OpensslPtr<EVP_PKEY> DecodeKey(const std::string& der) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(der.data());
  const unsigned char* at = begin;
  OpensslPtr<EVP_PKEY> key(::d2i_AutoPrivateKey(nullptr, &at, static_cast<long>(der.size())));
  if (key != nullptr) return key;
  // OpenSSL 3.0 cannot read version 2 of PKCS #8, which some tools write for Ed25519. The seed
  // follows the version, the algorithm and two headers (RFC 8410 section 10.3).
  constexpr std::string_view kEd25519 = "\x02\x01\x01\x30\x05\x06\x03\x2B\x65\x70\x04\x22\x04\x20";
  constexpr size_t kSeedBytes = 32;
  const size_t found = der.find(kEd25519);
  if (found == der.npos || found + kEd25519.size() + kSeedBytes > der.size()) return nullptr;
  return OpensslPtr<EVP_PKEY>(::EVP_PKEY_new_raw_private_key(
      EVP_PKEY_ED25519, nullptr, begin + found + kEd25519.size(), kSeedBytes));
}

absl::StatusOr<OpensslPtr<CertificateStack>> ParseChain(std::string_view pem) {
  OpensslPtr<CertificateStack> chain(sk_X509_new_null());
  std::vector<std::string> skipped;
  for (const PemBlock& block : ParsePem(pem)) {
    if (block.type != "CERTIFICATE") {
      skipped.push_back(block.type);
      continue;
    }
    OpensslPtr<X509> certificate = DecodeCertificate(block.bytes);
    if (certificate == nullptr) return BadFile("x509: malformed certificate");
    CHECK(sk_X509_push(chain.get(), certificate.release()) > 0);
  }
  if (sk_X509_num(chain.get()) > 0) return chain;
  if (skipped.empty()) return BadFile("tls: failed to find any PEM data in certificate input");
  if (skipped.size() == 1 && skipped[0].ends_with("PRIVATE KEY")) {
    return BadFile(
        "tls: failed to find certificate PEM data in certificate input, but did find a private "
        "key; PEM inputs may have been switched");
  }
  return BadFile("tls: failed to find \"CERTIFICATE\" PEM block in certificate" +
                 AfterSkipping(skipped));
}

absl::StatusOr<OpensslPtr<EVP_PKEY>> ParseKey(std::string_view pem) {
  std::vector<std::string> skipped;
  for (const PemBlock& block : ParsePem(pem)) {
    if (block.type != "PRIVATE KEY" && !block.type.ends_with(" PRIVATE KEY")) {
      skipped.push_back(block.type);
      continue;
    }
    if (OpensslPtr<EVP_PKEY> key = DecodeKey(block.bytes)) return key;
    return BadFile(block.has_headers || block.type.starts_with("ENCRYPTED")
                       ? "tls: failed to parse private key: encrypted keys are not supported"
                       : "tls: failed to parse private key");
  }
  if (skipped.empty()) return BadFile("tls: failed to find any PEM data in key input");
  if (skipped.size() == 1 && skipped[0] == "CERTIFICATE") {
    return BadFile("tls: found a certificate rather than a key in the PEM for the private key");
  }
  return BadFile("tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key" +
                 AfterSkipping(skipped));
}

}  // namespace

absl::StatusOr<KeyPair> ParseKeyPair(std::string_view certificate_pem, std::string_view key_pem) {
  auto chain = ParseChain(certificate_pem);
  if (!chain.ok()) return chain.status();
  auto key = ParseKey(key_pem);
  if (!key.ok()) return key.status();
  OpensslPtr<X509> leaf(sk_X509_shift(chain->get()));
  if (const std::string_view error = FormatError(leaf.get()); !error.empty()) return BadFile(error);
  if (!HasTlsKey(leaf.get())) {
    return BadFile(
        "tls: unsupported key; use RSA with at least 1024 bits, Ed25519, or one of the named "
        "curves P-256, P-384 and P-521");
  }
  const int equal = ::EVP_PKEY_eq(::X509_get0_pubkey(leaf.get()), key->get());
  if (equal == -1) return BadFile("tls: private key type does not match public key type");
  if (equal != 1) return BadFile("tls: private key does not match public key");
  ::ERR_clear_error();
  return KeyPair{std::move(leaf), *std::move(chain), *std::move(key)};
}

absl::StatusOr<OpensslPtr<CertificateStack>> ParseAuthorities(std::string_view pem) {
  OpensslPtr<CertificateStack> authorities(sk_X509_new_null());
  for (const PemBlock& block : ParsePem(pem)) {
    if (block.type != "CERTIFICATE" || block.has_headers) continue;
    OpensslPtr<X509> certificate = DecodeCertificate(block.bytes);
    if (certificate == nullptr || !FormatError(certificate.get()).empty()) continue;
    CHECK(sk_X509_push(authorities.get(), certificate.release()) > 0);
  }
  if (sk_X509_num(authorities.get()) <= 0) return BadFile("failed to parse root ca certificate");
  ::ERR_clear_error();
  return authorities;
}

}  // namespace martlet::transport
