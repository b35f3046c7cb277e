#include "transport/name_constraints.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include <absl/strings/ascii.h>

#include "base/go_text.h"
#include "transport/certificate.h"

namespace martlet::transport {
namespace {

constexpr size_t kComparisonsMax = 250'000;

using Subtrees = STACK_OF(GENERAL_SUBTREE);

std::vector<std::string> ConstraintsOfKind(const Subtrees* subtrees, int kind) {
  std::vector<std::string> constraints;
  for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); ++i) {
    int found = 0;
    const void* value =
        ::GENERAL_NAME_get0_value(sk_GENERAL_SUBTREE_value(subtrees, i)->base, &found);
    if (found == kind) constraints.emplace_back(BytesOf(static_cast<const ASN1_STRING*>(value)));
  }
  return constraints;
}

// The domain in a name, in lower case. Empty: it has none that can be compared safely.
std::string DomainOf(std::string name, int kind) {
  if (kind == GEN_URI) {
    const size_t colon = name.find_first_of(":/?#");
    if (colon == name.npos || name.compare(colon, 3, "://") != 0) return {};
    name.erase(0, colon + 3);
    name = name.substr(0, name.find_first_of("/?#"));
    name.erase(0, name.rfind('@') + 1);
    name = name.substr(0, name.rfind(':'));
    if (name.find_first_of("[%:") != name.npos || !AddressBytes(name).empty()) return {};
  } else if (kind == GEN_EMAIL) {
    // Quoting would give an excluded mailbox a second spelling.
    const size_t at = name.find('@');
    if (at == name.npos || name.find_first_of("\"\\") != name.npos) return {};
    name.erase(0, at + 1);
  }
  const bool is_valid =
      !name.starts_with('.') && !name.ends_with('.') && name.find("..") == name.npos &&
      std::all_of(name.begin(), name.end(), [](char c) { return c > ' ' && c <= '~' && c != '@'; });
  return is_valid ? absl::AsciiStrToLower(name) : "";
}

// `network` is an address followed by its mask.
bool IsInNetwork(std::string_view address, std::string_view network) {
  if (network.size() != 2 * address.size()) return false;
  for (size_t i = 0; i < address.size(); ++i) {
    if (((address[i] ^ network[i]) & network[address.size() + i]) != 0) return false;
  }
  return true;
}

bool Covers(const std::string& constraint, const std::string& name, int kind, bool excludes) {
  if (kind == GEN_IPADD) return IsInNetwork(name, constraint);
  const std::string domain = DomainOf(name, kind);
  if (const size_t at = constraint.find('@'); kind == GEN_EMAIL && at != constraint.npos) {
    return name.starts_with(constraint.substr(0, at + 1)) && domain == DomainOf(constraint, kind);
  }
  const std::string suffix = absl::AsciiStrToLower(constraint);
  if (suffix.empty() || domain == suffix) return true;
  if (domain.ends_with(suffix.starts_with('.') ? suffix : "." + suffix)) return true;
  const size_t dot = suffix.find('.');
  return excludes && dot != suffix.npos && domain == "*" + suffix.substr(dot);
}

}  // namespace

std::string NameConstraintError(const X509* authority, const X509* certificate) {
  int critical = 0;  // -1: there is no such extension
  const OpensslPtr<NAME_CONSTRAINTS> all(static_cast<NAME_CONSTRAINTS*>(
      ::X509_get_ext_d2i(authority, NID_name_constraints, &critical, nullptr)));
  if (all == nullptr) return critical == -1 ? "" : "malformed name constraints";
  int unhandled = std::max(sk_GENERAL_SUBTREE_num(all->permittedSubtrees), 0) +
                  std::max(sk_GENERAL_SUBTREE_num(all->excludedSubtrees), 0);
  for (const int kind : {GEN_IPADD, GEN_DNS, GEN_URI, GEN_EMAIL}) {
    const std::vector<std::string> permitted = ConstraintsOfKind(all->permittedSubtrees, kind);
    const std::vector<std::string> excluded = ConstraintsOfKind(all->excludedSubtrees, kind);
    const std::vector<std::string> names = AlternativeNames(certificate, kind);
    const size_t count = permitted.size() + excluded.size();
    unhandled -= static_cast<int>(count);
    if (count * names.size() > kComparisonsMax) return "too many names and constraints";
    for (const std::string& name : names) {
      const std::string shown = kind == GEN_IPADD ? "an IP address" : base::GoQuote(name);
      if (kind != GEN_IPADD && DomainOf(name, kind).empty()) return "cannot parse " + shown;
      const auto any_covers = [&](const std::vector<std::string>& constraints, bool excludes) {
        return std::any_of(constraints.begin(), constraints.end(), [&](const std::string& one) {
          return Covers(one, name, kind, excludes);
        });
      };
      if (!permitted.empty() && !any_covers(permitted, false)) {
        return shown + " is not permitted by any constraint";
      }
      if (any_covers(excluded, true)) return shown + " is excluded by a constraint";
    }
  }
  return unhandled > 0 && critical == 1 ? "unhandled critical constraint" : "";
}

}  // namespace martlet::transport
