#include "transport/ocsp_messages.h"

#include <algorithm>
#include <memory>

#include <openssl/err.h>
#include <openssl/ocsp.h>

namespace martlet::transport {
namespace {

struct FreeOcsp {
  void operator()(OCSP_REQUEST* request) const { ::OCSP_REQUEST_free(request); }
  void operator()(OCSP_RESPONSE* response) const { ::OCSP_RESPONSE_free(response); }
  void operator()(OCSP_BASICRESP* response) const { ::OCSP_BASICRESP_free(response); }
  void operator()(OCSP_CERTID* id) const { ::OCSP_CERTID_free(id); }
};
template <class Object>
using OcspPtr = std::unique_ptr<Object, FreeOcsp>;

bool IsSignedFor(OCSP_BASICRESP* response, X509* issuer) {
  const OpensslPtr<X509_STORE> trusted(::X509_STORE_new());
  const OpensslPtr<CertificateStack> signers(sk_X509_new_null());
  if (response == nullptr || trusted == nullptr || signers == nullptr) return false;
  ::X509_STORE_add_cert(trusted.get(), issuer);
  ::X509_STORE_set_flags(trusted.get(), X509_V_FLAG_PARTIAL_CHAIN);
  ::X509_add_cert(signers.get(), issuer, X509_ADD_FLAG_UP_REF);
  return ::OCSP_basic_verify(response, signers.get(), trusted.get(), OCSP_NOEXPLICIT) == 1;
}

// The responder chooses the hash with which it names the issuer.
bool IsAbout(const OCSP_SINGLERESP* single, const X509* certificate, const X509* issuer) {
  auto* const named = const_cast<OCSP_CERTID*>(::OCSP_SINGLERESP_get0_id(single));
  ASN1_OBJECT* algorithm = nullptr;
  ::OCSP_id_get0_info(nullptr, &algorithm, nullptr, nullptr, named);
  const EVP_MD* const hash = EVP_get_digestbyobj(algorithm);
  if (hash == nullptr) return false;
  const OcspPtr<OCSP_CERTID> id(::OCSP_cert_to_id(hash, certificate, issuer));
  return id != nullptr && ::OCSP_id_cmp(id.get(), named) == 0;
}

OCSP_SINGLERESP* FindResponseAbout(OCSP_BASICRESP* all, const X509* certificate,
                                   const X509* issuer) {
  for (int i = 0; i < ::OCSP_resp_count(all); ++i) {
    OCSP_SINGLERESP* const single = ::OCSP_resp_get0(all, i);
    if (IsAbout(single, certificate, issuer)) return single;
  }
  return nullptr;
}

}  // namespace

std::vector<std::string> OcspResponders(X509* certificate) {
  std::vector<std::string> urls;
  STACK_OF(OPENSSL_STRING)* const named = ::X509_get1_ocsp(certificate);
  const int count = std::max(sk_OPENSSL_STRING_num(named), 0);  // below 0: there are none
  urls.reserve(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) {
    urls.emplace_back(sk_OPENSSL_STRING_value(named, i));
  }
  ::X509_email_free(named);
  return urls;
}

std::string MakeOcspRequest(const X509* certificate, const X509* issuer) {
  const OcspPtr<OCSP_CERTID> id(::OCSP_cert_to_id(nullptr, certificate, issuer));
  const OcspPtr<OCSP_REQUEST> request(::OCSP_REQUEST_new());
  if (id == nullptr || request == nullptr ||
      ::OCSP_request_add0_id(request.get(), ::OCSP_CERTID_dup(id.get())) == nullptr) {
    return {};
  }
  unsigned char* bytes = nullptr;
  const int size = ::i2d_OCSP_REQUEST(request.get(), &bytes);
  std::string der(bytes, bytes + std::max(size, 0));
  ::OPENSSL_free(bytes);
  return der;
}

absl::StatusOr<OcspStatus> ReadOcspResponse(std::string_view bytes, const X509* certificate,
                                            X509* issuer) {
  const auto wrong = [](const char* why) {
    ::ERR_clear_error();
    return absl::UnavailableError(why);
  };
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  const OcspPtr<OCSP_RESPONSE> response(
      ::d2i_OCSP_RESPONSE(nullptr, &at, static_cast<long>(bytes.size())));
  if (response == nullptr) return wrong("no OCSP response");
  if (::OCSP_response_status(response.get()) != OCSP_RESPONSE_STATUS_SUCCESSFUL) {
    return wrong("ocsp: error from server");
  }
  const OcspPtr<OCSP_BASICRESP> basic(::OCSP_response_get1_basic(response.get()));
  if (!IsSignedFor(basic.get(), issuer)) return wrong("bad OCSP signature");
  OCSP_SINGLERESP* const single = FindResponseAbout(basic.get(), certificate, issuer);
  if (single == nullptr) return wrong("no response for the certificate");
  ASN1_GENERALIZEDTIME* since = nullptr;
  ASN1_GENERALIZEDTIME* next = nullptr;
  const int status = ::OCSP_single_get0_status(single, nullptr, nullptr, &since, &next);
  ::ERR_clear_error();
  using enum OcspStatus::Kind;
  return OcspStatus{.kind = status == V_OCSP_CERTSTATUS_GOOD      ? kGood
                            : status == V_OCSP_CERTSTATUS_REVOKED ? kRevoked
                                                                  : kUnknown,
                    .this_update = SecondsOf(since),
                    .next_update = SecondsOf(next)};
}

}  // namespace martlet::transport
