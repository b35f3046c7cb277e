#include "transport/certificate_chain.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/strings/str_join.h>

#include "base/check.h"
#include "transport/certificate.h"
#include "transport/name_constraints.h"

namespace martlet::transport {
namespace {

// These two bound the work that a peer can cause.
constexpr int kIssuerChecksMax = 100;
constexpr int kKeyBitsMax = 8192;

constexpr int kHandledExtensions[] = {NID_basic_constraints,       NID_certificate_policies,
                                      NID_crl_distribution_points, NID_ext_key_usage,
                                      NID_inhibit_any_policy,      NID_key_usage,
                                      NID_name_constraints,        NID_policy_constraints,
                                      NID_policy_mappings,         NID_subject_alt_name};

ChainResult Rejected(std::string error, int code = X509_V_ERR_CERT_REJECTED) {
  return {.code = code, .error = std::move(error)};
}

std::string_view EncodedName(const X509_NAME* name) {
  const unsigned char* bytes = nullptr;
  size_t size = 0;
  CHECK(::X509_NAME_get0_der(name, &bytes, &size) == 1);  // cached when the name was decoded
  return {reinterpret_cast<const char*>(bytes), size};
}

bool HasUnhandledCriticalExtension(const X509* certificate) {
  for (int i = 0; i < ::X509_get_ext_count(certificate); ++i) {
    X509_EXTENSION* const extension = ::X509_get_ext(certificate, i);
    if (::X509_EXTENSION_get_critical(extension) != 1) continue;
    const int nid = ::OBJ_obj2nid(::X509_EXTENSION_get_object(extension));
    if (std::ranges::count(kHandledExtensions, nid) == 0) return true;
    const auto lacks = [&](int kind) { return AlternativeNames(certificate, kind).empty(); };
    if (nid == NID_subject_alt_name && lacks(GEN_DNS) && lacks(GEN_EMAIL) && lacks(GEN_URI) &&
        lacks(GEN_IPADD)) {
      return true;
    }
  }
  return false;
}

bool IsCurrent(const X509* certificate, int64_t now) {
  return SecondsOf(::X509_get0_notBefore(certificate)) <= now &&
         now <= SecondsOf(::X509_get0_notAfter(certificate));
}

bool HasStrongSignature(X509* certificate) {
  int digest = NID_undef;
  uint32_t flags = 0;
  return ::X509_get_signature_info(certificate, &digest, nullptr, nullptr, &flags) == 1 &&
         (flags & X509_SIG_INFO_TLS) != 0 && digest != NID_sha1;
}

bool MayIssue(X509* issuer, bool is_trusted) {
  // Older versions have no extensions with which they could say so.
  if (::X509_get_version(issuer) != X509_VERSION_3) return is_trusted;
  return (::X509_get_extension_flags(issuer) & EXFLAG_CA) != 0 &&
         (::X509_get_key_usage(issuer) & KU_KEY_CERT_SIGN) != 0;  // all bits without the extension
}

bool HasValidPolicies(const std::vector<X509*>& path) {
  const OpensslPtr<CertificateStack> stack(sk_X509_new_null());
  for (X509* const certificate : path) {
    CHECK(::X509_add_cert(stack.get(), certificate, X509_ADD_FLAG_UP_REF) == 1);
  }
  STACK_OF(ASN1_OBJECT)* const wanted = sk_ASN1_OBJECT_new_null();
  CHECK(sk_ASN1_OBJECT_push(wanted, ::OBJ_nid2obj(NID_any_policy)) > 0);
  X509_POLICY_TREE* tree = nullptr;
  int is_explicit = 0;
  const int result = ::X509_policy_check(&tree, &is_explicit, stack.get(), wanted, 0);
  ::X509_policy_tree_free(tree);
  sk_ASN1_OBJECT_free(wanted);
  return result == X509_PCY_TREE_VALID;
}

std::string HostError(const X509* certificate, const std::string& host) {
  if (!AddressBytes(host).empty()) {
    return AlternativeNames(certificate, GEN_IPADD).empty()
               ? "x509: cannot validate certificate for " + host +
                     " because it doesn't contain any IP SANs"
               : "x509: certificate is valid for other IP addresses, not " + host;
  }
  const std::vector<std::string> names = AlternativeNames(certificate, GEN_DNS);
  return names.empty()
             ? "x509: certificate is not valid for any names, but wanted to match " + host
             : "x509: certificate is valid for " + absl::StrJoin(names, ", ") + ", not " + host;
}

// A depth-first search that ends with the first acceptable path.
class PathSearch {
 public:
  PathSearch(X509_STORE_CTX* lookup, uint32_t usage, int64_t now)
      : lookup_(lookup), usage_(usage), now_(now), path_{::X509_STORE_CTX_get0_cert(lookup)} {}

  ChainResult Run() {
    if (IsTrusted(path_.front())) return CheckPath();
    if (Extend() || !result_.error.empty()) return result_;
    std::string error = "x509: certificate signed by unknown authority";
    if (!hint_.empty()) error.append(" (possibly because of \"x509: ").append(hint_).append("\")");
    return Rejected(std::move(error), X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
  }

 private:
  OpensslPtr<CertificateStack> TrustedWith(const X509_NAME* subject) const {
    return OpensslPtr<CertificateStack>(::X509_STORE_CTX_get1_certs(lookup_, subject));
  }

  bool IsTrusted(const X509* certificate) const {
    const auto trusted = TrustedWith(::X509_get_subject_name(certificate));
    for (int i = 0; i < sk_X509_num(trusted.get()); ++i) {
      if (::X509_cmp(sk_X509_value(trusted.get(), i), certificate) == 0) return true;
    }
    return false;
  }

  bool Extend() {
    const auto trusted = TrustedWith(::X509_get_issuer_name(path_.back()));
    return TryIssuers(trusted.get(), true) ||
           TryIssuers(::X509_STORE_CTX_get0_untrusted(lookup_), false);
  }

  bool TryIssuers(const CertificateStack* candidates, bool are_trusted) {
    const std::string_view wanted = EncodedName(::X509_get_issuer_name(path_.back()));
    for (int i = 0; i < sk_X509_num(candidates); ++i) {
      X509* const issuer = sk_X509_value(candidates, i);
      if (EncodedName(::X509_get_subject_name(issuer)) != wanted) continue;
      if (++checks_ > kIssuerChecksMax) return false;
      if (std::ranges::any_of(path_, [&](X509* one) { return ::X509_cmp(one, issuer) == 0; })) {
        continue;
      }
      if (const std::string_view error = IssuerError(issuer, are_trusted); !error.empty()) {
        if (hint_.empty()) hint_ = error;
        continue;
      }
      path_.push_back(issuer);
      if (are_trusted) result_ = CheckPath();
      const bool found = are_trusted ? result_.code == X509_V_OK : Extend();
      path_.pop_back();
      if (found) return true;
    }
    return false;
  }

  // Why `issuer` cannot be the next in the path. Empty: it can.
  std::string_view IssuerError(X509* issuer, bool is_trusted) const {
    X509* const child = path_.back();
    if (!MayIssue(issuer, is_trusted)) {
      return "invalid signature: parent certificate cannot sign this kind of certificate";
    }
    if (KeyTypeOf(issuer) == KeyType::kUnsupported || !HasStrongSignature(child)) {
      return "cannot verify signature: insecure or unsupported algorithm";
    }
    if (::X509_verify(child, ::X509_get0_pubkey(issuer)) != 1) return "invalid signature";
    if (HasUnhandledCriticalExtension(issuer)) return "unhandled critical extension";
    if (!IsCurrent(issuer, now_)) return "certificate has expired or is not yet valid";
    const long limit = ::X509_get_pathlen(issuer);
    if (limit >= 0 && std::ssize(path_) - 1 > limit) {
      return "too many intermediates for path length constraint";
    }
    return {};
  }

  // The rules for a whole path, which ends in a trusted certificate.
  ChainResult CheckPath() const {
    int64_t valid_until = INT64_MAX;
    for (size_t i = 0; i < path_.size(); ++i) {
      // All bits are set without the extension.
      if ((::X509_get_extended_key_usage(path_[i]) & (usage_ | XKU_ANYEKU)) == 0) {
        return Rejected("x509: certificate specifies an incompatible key usage");
      }
      for (size_t below = 0; below < i; ++below) {
        const std::string error = NameConstraintError(path_[i], path_[below]);
        if (error.empty()) continue;
        return Rejected(
            "x509: a root or intermediate certificate is not authorized to sign for this name: " +
            error);
      }
      valid_until = std::min(valid_until, SecondsOf(::X509_get0_notAfter(path_[i])));
    }
    if (!HasValidPolicies(path_)) return Rejected("x509: no valid chains built: invalid policies");
    // The connection takes it from here, for SSL_get0_verified_chain().
    CertificateStack* const verified = sk_X509_new_null();
    for (X509* const certificate : path_)
      ::X509_add_cert(verified, certificate, X509_ADD_FLAG_UP_REF);
    ::X509_STORE_CTX_set0_verified_chain(lookup_, verified);
    return {.code = X509_V_OK, .error = {}, .valid_until = valid_until};
  }

  X509_STORE_CTX* const lookup_;
  const uint32_t usage_;
  const int64_t now_;
  std::vector<X509*> path_;  // begins with the peer's own certificate
  int checks_ = 0;
  std::string_view hint_;  // why the first issuer with the right name was refused
  ChainResult result_;     // of the last complete path
};

}  // namespace

ChainResult VerifyChain(X509_STORE_CTX* lookup, std::span<const std::string> hosts, int64_t now) {
  const X509* const leaf = ::X509_STORE_CTX_get0_cert(lookup);
  const CertificateStack* const sent = ::X509_STORE_CTX_get0_untrusted(lookup);  // with the leaf
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    X509* const certificate = sk_X509_value(sent, i);
    const std::string_view error = FormatError(certificate);
    if (!error.empty()) return Rejected(std::string(error));
    if (KeyTypeOf(certificate) == KeyType::kRsa &&
        ::EVP_PKEY_get_bits(::X509_get0_pubkey(certificate)) > kKeyBitsMax) {
      return Rejected("x509: RSA key larger than " + std::to_string(kKeyBitsMax) + " bits");
    }
  }
  if (!HasTlsKey(leaf)) return Rejected("x509: insecure or unsupported public key");
  if (HasUnhandledCriticalExtension(leaf)) return Rejected("x509: unhandled critical extension");
  if (!IsCurrent(leaf, now)) {
    return Rejected("x509: certificate has expired or is not yet valid",
                    X509_V_ERR_CERT_HAS_EXPIRED);
  }
  const auto matches = [&](const std::string& host) { return IsValidForHost(leaf, host); };
  if (!hosts.empty() && std::ranges::none_of(hosts, matches)) {
    return Rejected(HostError(leaf, hosts.front()), X509_V_ERR_HOSTNAME_MISMATCH);
  }
  return FindPath(lookup, hosts.empty() ? XKU_SSL_CLIENT : XKU_SSL_SERVER, now);
}

ChainResult FindPath(X509_STORE_CTX* lookup, uint32_t usage, int64_t now) {
  return PathSearch(lookup, usage, now).Run();
}

}  // namespace martlet::transport
