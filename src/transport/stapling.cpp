#include "transport/stapling.h"

#include <chrono>
#include <ctime>
#include <memory>
#include <utility>
#include <vector>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/go_text.h"
#include "transport/ocsp_http.h"
#include "transport/ocsp_messages.h"
#include "transport/system_trust.h"
#include "transport/tls_context_state.h"

namespace martlet::transport {
namespace {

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
    TrustSystemAuthorities(store);
  }
  if (::X509_STORE_CTX_init(lookup.get(), store, certificate, nullptr) != 1) return nullptr;
  const OpensslPtr<CertificateStack> named(
      ::X509_STORE_CTX_get1_certs(lookup.get(), ::X509_get_issuer_name(certificate)));
  return IssuerAmong(named.get(), certificate);
}

std::string OcspTimeText(int64_t seconds) {
  const time_t at = seconds;
  tm parts = {};
  ::gmtime_r(&at, &parts);
  char text[32];
  return {text, ::strftime(text, sizeof text, "%Y%m%d%H%M%SZ", &parts)};
}

Stapling::Answer Judge(const absl::StatusOr<OcspStatus>& status, std::chrono::nanoseconds skew) {
  const auto wrong = [](const std::string& why) {
    return Stapling::Answer{.status = absl::UnavailableError(why), .verdict = {}};
  };
  if (!status.ok()) return {.status = status.status(), .verdict = {}};
  // The skew is not allowed for an expired response, which clients would refuse.
  const int64_t now = ::time(nullptr);
  if (status->next_update != 0 && status->next_update < now) {
    return wrong("invalid ocsp NextUpdate, is past time: " + OcspTimeText(status->next_update));
  }
  if (status->this_update - now > std::chrono::ceil<std::chrono::seconds>(skew).count()) {
    return wrong("invalid ocsp ThisUpdate, is future time: " + OcspTimeText(status->this_update) +
                 " (allowed clock skew " + base::GoDuration(skew) + ")");
  }
  return {.status = {}, .verdict = status->name(), .next_update = status->next_update};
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
  const std::vector<std::string> responders =
      options.responder.empty() ? OcspResponders(certificate) : std::vector{options.responder};
  if (responders.empty()) return wrong("no available ocsp servers");
  const std::string request = MakeOcspRequest(certificate, issuer.get());
  if (request.empty()) return wrong("out of memory");
  std::string error;
  for (const std::string& url : responders) {
    absl::StatusOr<std::string> bytes = SendOcspRequest(url, request);
    Answer answer =
        Judge(bytes.ok() ? ReadOcspResponse(*bytes, certificate, issuer.get()) : bytes.status(),
              options.allowed_clock_skew);
    ::ERR_clear_error();
    if (answer.status.ok()) {
      Show(context, *std::move(bytes), answer.next_update);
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
