#include "transport/stapling.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <memory>
#include <utility>
#include <vector>

#include <openssl/err.h>
#include <openssl/ocsp.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/go_text.h"
#include "transport/ocsp_http.h"
#include "transport/tls_context_state.h"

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

// TLS feature 5 is the request for a status.
bool DemandsStaple(const X509* certificate) {
  constexpr long kStatusRequest = 5;
  auto* const features =
      static_cast<TLS_FEATURE*>(::X509_get_ext_d2i(certificate, NID_tlsfeature, nullptr, nullptr));
  bool demands = false;
  for (int i = 0; i < sk_ASN1_INTEGER_num(features); ++i) {
    demands |= ::ASN1_INTEGER_get(sk_ASN1_INTEGER_value(features, i)) == kStatusRequest;
  }
  ::TLS_FEATURE_free(features);
  return demands;
}

OpensslPtr<X509> IssuerAmong(const CertificateStack* candidates, X509* certificate) {
  for (int i = 0; i < sk_X509_num(candidates); ++i) {
    X509* const candidate = sk_X509_value(candidates, i);
    if (::X509_verify(certificate, ::X509_get0_pubkey(candidate)) != 1) continue;
    ::X509_up_ref(candidate);
    return OpensslPtr<X509>(candidate);
  }
  return nullptr;
}

// From the chain behind the certificate, or from the authorities.
OpensslPtr<X509> FindIssuer(const TlsContext::State& state) {
  X509* const certificate = state.first_certificate();
  if (auto issuer = IssuerAmong(state.pairs.front().chain.get(), certificate)) return issuer;
  const OpensslPtr<X509_STORE> system(::X509_STORE_new());
  const OpensslPtr<X509_STORE_CTX> lookup(::X509_STORE_CTX_new());
  if (system == nullptr || lookup == nullptr) return nullptr;
  X509_STORE* store = ::SSL_CTX_get_cert_store(state.context.get());
  if (state.options.ca_file.empty()) {
    store = system.get();
    ::X509_STORE_set_default_paths(store);
  }
  if (::X509_STORE_CTX_init(lookup.get(), store, certificate, nullptr) != 1) return nullptr;
  const OpensslPtr<CertificateStack> named(
      ::X509_STORE_CTX_get1_certs(lookup.get(), ::X509_get_issuer_name(certificate)));
  return IssuerAmong(named.get(), certificate);
}

std::vector<std::string> Responders(X509* certificate, const StaplingOptions& options) {
  if (!options.responder.empty()) return {options.responder};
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

std::string EncodeRequest(const OCSP_REQUEST* request) {
  unsigned char* bytes = nullptr;
  const int size = ::i2d_OCSP_REQUEST(request, &bytes);
  std::string der(bytes, bytes + std::max(size, 0));
  ::OPENSSL_free(bytes);
  return der;
}

Stapling::Answer Judge(const std::string& bytes, OCSP_CERTID* id, X509* issuer,
                       std::chrono::nanoseconds skew) {
  const auto wrong = [](const std::string& why) {
    return Stapling::Answer{.status = absl::UnavailableError(why), .verdict = {}};
  };
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  const OcspPtr<OCSP_RESPONSE> response(
      ::d2i_OCSP_RESPONSE(nullptr, &at, static_cast<long>(bytes.size())));
  if (response == nullptr) return wrong("no OCSP response");
  if (::OCSP_response_status(response.get()) != OCSP_RESPONSE_STATUS_SUCCESSFUL) {
    return wrong("ocsp: error from server");
  }
  const OcspPtr<OCSP_BASICRESP> basic(::OCSP_response_get1_basic(response.get()));
  const OpensslPtr<X509_STORE> trusted(::X509_STORE_new());
  const OpensslPtr<CertificateStack> signers(sk_X509_new_null());
  ::X509_STORE_add_cert(trusted.get(), issuer);
  ::X509_STORE_set_flags(trusted.get(), X509_V_FLAG_PARTIAL_CHAIN);
  ::X509_add_cert(signers.get(), issuer, X509_ADD_FLAG_UP_REF);
  if (basic == nullptr || ::OCSP_basic_verify(basic.get(), signers.get(), trusted.get(), 0) != 1) {
    return wrong("bad OCSP signature");
  }
  int status = V_OCSP_CERTSTATUS_UNKNOWN;
  ASN1_GENERALIZEDTIME* since = nullptr;
  ASN1_GENERALIZEDTIME* next = nullptr;
  if (::OCSP_resp_find_status(basic.get(), id, &status, nullptr, nullptr, &since, &next) != 1) {
    return wrong("no response for the certificate");
  }
  // OCSP_check_validity would allow the skew for an expired response as well.
  const int64_t now = ::time(nullptr);
  if (next != nullptr && SecondsOf(next) < now) {
    return wrong("invalid ocsp NextUpdate, is past time: " + std::string(BytesOf(next)));
  }
  if (SecondsOf(since) - now > std::chrono::ceil<std::chrono::seconds>(skew).count()) {
    return wrong("invalid ocsp ThisUpdate, is future time: " + std::string(BytesOf(since)) +
                 " (allowed clock skew " + base::GoDuration(skew) + ")");
  }
  const char* const verdict = status == V_OCSP_CERTSTATUS_GOOD      ? "good"
                              : status == V_OCSP_CERTSTATUS_REVOKED ? "revoked"
                                                                    : "unknown";
  return {.status = {}, .verdict = verdict, .next_update = SecondsOf(next)};
}

}  // namespace

bool Stapling::IsWanted(const TlsContext& context, const StaplingOptions& options) {
  using enum StaplingOptions::Mode;
  const X509* const certificate = context.state().first_certificate();
  if (certificate == nullptr || options.mode == kNever) return false;
  return options.mode == kAlways || DemandsStaple(certificate);
}

bool Stapling::IsStrict(const TlsContext& context, const StaplingOptions& options) {
  return options.mode != StaplingOptions::Mode::kAuto && IsWanted(context, options);
}

void Stapling::Show(const TlsContext& context, std::string staple, int64_t ends) {
  TlsContext::State& state = context.state();
  const std::lock_guard lock(state.staple_mutex);
  state.staple = std::move(staple);
  state.staple_ends = ends;
}

int64_t Stapling::NextUpdate(const TlsContext& context) {
  TlsContext::State& state = context.state();
  const std::lock_guard lock(state.staple_mutex);
  return state.staple_ends;
}

Stapling::Answer Stapling::Fetch(const TlsContext& context, const StaplingOptions& options) {
  const auto wrong = [](const std::string& why) {
    ::ERR_clear_error();
    return Answer{.status = absl::UnavailableError(why), .verdict = {}};
  };
  X509* const certificate = context.state().first_certificate();
  const OpensslPtr<X509> issuer = FindIssuer(context.state());
  if (issuer == nullptr) return wrong("no issuers found");
  const std::vector<std::string> responders = Responders(certificate, options);
  if (responders.empty()) return wrong("no available ocsp servers");
  const OcspPtr<OCSP_CERTID> id(::OCSP_cert_to_id(nullptr, certificate, issuer.get()));
  const OcspPtr<OCSP_REQUEST> request(::OCSP_REQUEST_new());
  if (id == nullptr || request == nullptr ||
      ::OCSP_request_add0_id(request.get(), ::OCSP_CERTID_dup(id.get())) == nullptr) {
    return wrong("out of memory");
  }
  std::string error;
  for (const std::string& url : responders) {
    std::string bytes = SendOcspRequest(url, EncodeRequest(request.get()));
    Answer answer = Judge(bytes, id.get(), issuer.get(), options.allowed_clock_skew);
    ::ERR_clear_error();
    if (answer.status.ok()) {
      Show(context, std::move(bytes), answer.next_update);
      return answer;
    }
    error = url + ": " + std::string(answer.status.message());
  }
  return wrong("exhausted ocsp servers: failed to get remote status from " + error);
}

bool Stapling::Inherit(const TlsContext& context, const TlsContext& from) {
  TlsContext::State& other = from.state();
  X509* const own = context.state().first_certificate();
  X509* const before = other.first_certificate();
  if (own == nullptr || before == nullptr || ::X509_cmp(own, before) != 0) return false;
  std::string staple;
  int64_t ends = 0;
  {
    const std::lock_guard lock(other.staple_mutex);
    staple = other.staple;
    ends = other.staple_ends;
  }
  if (staple.empty() || ends <= ::time(nullptr)) return false;
  Show(context, std::move(staple), ends);
  return true;
}

}  // namespace martlet::transport
