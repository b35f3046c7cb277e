// Ownership of OpenSSL's objects, and views of its values.
#pragma once

#include <cstdint>
#include <ctime>
#include <memory>
#include <string_view>

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

namespace martlet::transport {

using CertificateStack = STACK_OF(X509);

struct FreeOpenssl {
  void operator()(BIO* bio) const { ::BIO_free_all(bio); }
  void operator()(CertificateStack* stack) const { sk_X509_pop_free(stack, ::X509_free); }
  void operator()(EVP_PKEY* key) const { ::EVP_PKEY_free(key); }
  void operator()(GENERAL_NAMES* names) const { ::GENERAL_NAMES_free(names); }
  void operator()(NAME_CONSTRAINTS* constraints) const { ::NAME_CONSTRAINTS_free(constraints); }
  void operator()(SSL_CTX* context) const { ::SSL_CTX_free(context); }
  void operator()(SSL* ssl) const { ::SSL_free(ssl); }
  void operator()(X509* certificate) const { ::X509_free(certificate); }
  void operator()(X509_STORE* store) const { ::X509_STORE_free(store); }
  void operator()(X509_STORE_CTX* lookup) const { ::X509_STORE_CTX_free(lookup); }
  void operator()(char* text) const { ::OPENSSL_free(text); }
};
template <class Object>
using OpensslPtr = std::unique_ptr<Object, FreeOpenssl>;

inline std::string_view BytesOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(::ASN1_STRING_get0_data(text)),
          static_cast<size_t>(::ASN1_STRING_length(text))};
}

/// Seconds since 1970. 0: the time is missing or malformed.
inline int64_t SecondsOf(const ASN1_TIME* time) {
  tm parts = {};
  return time != nullptr && ::ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

}  // namespace martlet::transport
