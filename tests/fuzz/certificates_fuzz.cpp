// Certificate and key files, and the chain that a peer sends.
//
// Input: PEM text, or else certificates in DER one after the other.
// Held to be true: nothing is trusted without an authority; with the last certificate as the
// authority, a rejection has a reason and an accepted chain has not expired.
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <openssl/err.h>

#include "base/check.h"
#include "input.h"
#include "transport/certificate.h"
#include "transport/certificate_chain.h"
#include "transport/certificate_files.h"
#include "transport/name_constraints.h"

namespace martlet::transport {
namespace {

constexpr int64_t kNow = 2'000'000'000;  // the corpus is valid at this time

OpensslPtr<CertificateStack> ChainOf(std::string_view text) {
  if (auto parsed = ParseAuthorities(text); parsed.ok()) return *std::move(parsed);
  OpensslPtr<CertificateStack> chain(sk_X509_new_null());
  const auto* at = reinterpret_cast<const unsigned char*>(text.data());
  const unsigned char* const end = at + text.size();
  while (X509* const certificate = ::d2i_X509(nullptr, &at, end - at)) {
    CHECK(sk_X509_push(chain.get(), certificate) > 0);
  }
  return chain;
}

ChainResult Verify(CertificateStack* chain, X509* trusted, const std::vector<std::string>& hosts) {
  const OpensslPtr<X509_STORE> store(::X509_STORE_new());
  if (trusted != nullptr) ::X509_STORE_add_cert(store.get(), trusted);
  const OpensslPtr<X509_STORE_CTX> lookup(::X509_STORE_CTX_new());
  CHECK(::X509_STORE_CTX_init(lookup.get(), store.get(), sk_X509_value(chain, 0), chain) == 1);
  return VerifyChain(lookup.get(), hosts, kNow);
}

void CheckCertificates(std::string_view text) {
  if (const auto pair = ParseKeyPair(text, text); pair.ok()) {
    CHECK(::X509_check_private_key(pair->certificate.get(), pair->key.get()) == 1);
  }
  const OpensslPtr<CertificateStack> chain = ChainOf(text);
  const int count = sk_X509_num(chain.get());
  if (count <= 0) return;
  for (int i = 0; i < count; ++i) {
    const X509* const certificate = sk_X509_value(chain.get(), i);
    const proto::TlsFacts::Certificate facts = Describe(certificate);
    CHECK(facts.subject.starts_with(facts.short_subject));
    // Directly, because a mutation breaks the signatures that are checked first.
    CHECK(NameConstraintError(certificate, sk_X509_value(chain.get(), 0)).empty() ||
          ::X509_get_ext_by_NID(certificate, NID_name_constraints, -1) >= 0);
  }
  for (const auto& hosts : {std::vector<std::string>(), std::vector<std::string>(1, "localhost")}) {
    CHECK(Verify(chain.get(), nullptr, hosts).code != X509_V_OK);
    const ChainResult result = Verify(chain.get(), sk_X509_value(chain.get(), count - 1), hosts);
    CHECK(result.code == X509_V_OK ? result.valid_until >= kNow : !result.error.empty());
  }
}

}  // namespace
}  // namespace martlet::transport

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::transport::CheckCertificates(martlet::fuzz::Input(data, size).Rest());
  ::ERR_clear_error();
  return 0;
}
