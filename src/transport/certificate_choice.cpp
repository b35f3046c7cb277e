#include "transport/certificate_choice.h"

#include <algorithm>
#include <vector>

#include "transport/certificate.h"

namespace martlet::transport {
namespace {

// The numbers are those of RFC 8446 section 4.2.3. Only TLS 1.3 ties an ECDSA scheme to a curve.
bool CanSignWith(KeyType key, int scheme, bool tls13) {
  const bool any_curve = !tls13 && key != KeyType::kRsa && key != KeyType::kEd25519;
  switch (scheme) {
    case 0x0401:
    case 0x0501:
    case 0x0601:
      return key == KeyType::kRsa && !tls13;
    case 0x0804:
    case 0x0805:
    case 0x0806:
      return key == KeyType::kRsa;
    case 0x0403:
      return key == KeyType::kP256 || any_curve;
    case 0x0503:
      return key == KeyType::kP384 || any_curve;
    case 0x0603:
      return key == KeyType::kP521 || any_curve;
    case 0x0807:
      return key == KeyType::kEd25519;
    default:
      return false;
  }
}

bool SharesSignatureScheme(SSL* ssl, KeyType key, bool tls13) {
  unsigned char low = 0;
  unsigned char high = 0;
  for (int i = 0; ::SSL_get_sigalgs(ssl, i, nullptr, nullptr, nullptr, &low, &high) > 0; ++i) {
    if (CanSignWith(key, high * 256 + low, tls13)) return true;
  }
  return false;
}

bool SharesSuite(SSL* ssl, KeyType key) {
  const int auth = key == KeyType::kRsa ? NID_auth_rsa : NID_auth_ecdsa;
  const auto* const ours = ::SSL_get_ciphers(ssl);
  const auto* const theirs = ::SSL_get_client_ciphers(ssl);
  for (int i = 0; i < sk_SSL_CIPHER_num(ours); ++i) {
    const SSL_CIPHER* const suite = sk_SSL_CIPHER_value(ours, i);
    if (::SSL_CIPHER_get_auth_nid(suite) != auth) continue;
    for (int j = 0; j < sk_SSL_CIPHER_num(theirs); ++j) {
      if (sk_SSL_CIPHER_value(theirs, j) == suite) return true;
    }
  }
  return false;
}

bool OffersCurveOf(SSL* ssl, KeyType key) {
  if (key == KeyType::kRsa || key == KeyType::kEd25519) return true;
  const int curve = key == KeyType::kP256   ? NID_X9_62_prime256v1
                    : key == KeyType::kP384 ? NID_secp384r1
                                            : NID_secp521r1;
  std::vector<int> offered(static_cast<size_t>(SSL_get1_groups(ssl, nullptr)));
  SSL_get1_groups(ssl, offered.data());
  return std::ranges::count(offered, curve) > 0;
}

bool HasRequestedIssuer(const SSL* ssl, const KeyPair& pair) {
  const auto* const names = ::SSL_get0_peer_CA_list(ssl);
  for (int i = 0; i < sk_X509_NAME_num(names); ++i) {
    const auto issued = [&](const X509* certificate) {
      return ::X509_NAME_cmp(::X509_get_issuer_name(certificate), sk_X509_NAME_value(names, i)) ==
             0;
    };
    if (issued(pair.certificate.get())) return true;
    for (int j = 0; j < sk_X509_num(pair.chain.get()); ++j) {
      if (issued(sk_X509_value(pair.chain.get(), j))) return true;
    }
  }
  return sk_X509_NAME_num(names) <= 0;
}

bool PeerCanUse(SSL* ssl, const KeyPair& pair) {
  const KeyType key = KeyTypeOf(pair.certificate.get());
  const bool tls13 = ::SSL_version(ssl) == TLS1_3_VERSION;
  if (!SharesSignatureScheme(ssl, key, tls13)) return false;
  if (::SSL_is_server(ssl) == 0) return HasRequestedIssuer(ssl, pair);
  const char* const name = ::SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
  if (name != nullptr && !IsValidForHost(pair.certificate.get(), name)) return false;
  return tls13 || (SharesSuite(ssl, key) && OffersCurveOf(ssl, key));
}

}  // namespace

const KeyPair& ChooseKeyPair(SSL* ssl, std::span<const KeyPair> pairs) {
  if (pairs.size() == 1) return pairs.front();
  for (const KeyPair& pair : pairs) {
    if (PeerCanUse(ssl, pair)) return pair;
  }
  return pairs.front();
}

}  // namespace martlet::transport
