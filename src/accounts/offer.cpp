#include "accounts/offer.h"

#include <algorithm>
#include <string>

#include "subject/subject.h"

namespace martlet::accounts {
namespace {

bool TokenIs(std::string_view filter, uint64_t position, std::string_view name) {
  bool is = false;
  subject::ForEachToken(filter, [&](std::string_view token) {
    if (--position == 0) is = token == name && token != "*" && token != ">";
    return position > 0;
  });
  return is;
}

// Why the exporter does not stand behind the token; empty: it does.
std::string_view CheckActivation(const Definition& importer, size_t place,
                                 const Definition& exporter, size_t export_place, int64_t now) {
  if (!importer.claims || !exporter.claims || place >= importer.claims->activations.size()) {
    return "an activation token is required";
  }
  const std::optional<auth::Activation>& token = importer.claims->activations[place];
  if (!token) return "an activation token is required";
  if (token->issuer != exporter.options.name &&
      !exporter.claims->signing_keys.contains(token->issuer)) {
    return "the activation token is not issued by the exporter";
  }
  if (token->expires > 0 && now >= token->expires) return "the activation token has expired";
  if (now < token->not_before) return "the activation token is not valid yet";
  const std::vector<auth::Revocations>& revocations = exporter.claims->export_revocations;
  if (export_place < revocations.size() &&
      auth::IsRevoked(revocations[export_place], importer.options.name, token->issued_at)) {
    return "the activation token is revoked";
  }
  return {};
}

}  // namespace

Offer::Offer(const Definition& exporter) : exporter_(exporter) {
  const std::vector<ExportOptions>& exports = exporter.options.exports;
  for (uint32_t place = 0; place < exports.size(); ++place) {
    if (subject::IsValidFilter(exports[place].subject)) places_.Add(exports[place].subject, place);
    for (const std::string& name : exports[place].accounts) named_.emplace_back(place, name);
  }
  std::sort(named_.begin(), named_.end());
}

bool Offer::IsSame(const Definition& a, const Definition& b) {
  if (a.options.exports != b.options.exports) return false;
  if (!a.claims || !b.claims) return !a.claims && !b.claims;
  return a.claims->expires == b.claims->expires &&
         a.claims->signing_keys == b.claims->signing_keys &&
         a.claims->export_revocations == b.claims->export_revocations;
}

// An export of exactly that subject decides; otherwise the first that covers it.
uint32_t Offer::Find(const ImportOptions& import) const {
  uint32_t exact = kNone;
  uint32_t covering = kNone;
  places_.ForEachMatching(import.subject, [&](uint32_t place) {
    const ExportOptions& one = exporter_.options.exports[place];
    if (one.is_service != import.is_service || !subject::Covers(one.subject, import.subject))
      return true;
    uint32_t& found = one.subject == import.subject ? exact : covering;
    found = std::min(found, place);
    return true;
  });
  return exact != kNone ? exact : covering;
}

absl::StatusOr<const ExportOptions*> Offer::Approve(const Definition& importer, size_t place,
                                                    int64_t now) const {
  const ImportOptions& import = importer.options.imports[place];
  const std::string_view name = importer.options.name;
  const auto denied = [&](std::string_view why = {}) {
    return absl::PermissionDeniedError(std::string(import.is_service ? "service" : "stream") +
                                       " import not authorized" + (why.empty() ? "" : ": ") +
                                       std::string(why));
  };
  if (!subject::IsValidFilter(import.subject)) return absl::InvalidArgumentError("invalid subject");
  const uint32_t found = Find(import);
  if (found == kNone) return denied();
  const ExportOptions& offer = exporter_.options.exports[found];
  if (offer.account_token_position > 0) {
    if (!TokenIs(import.subject, offer.account_token_position, name)) return denied();
  } else if (offer.token_required) {
    const std::string_view wrong = CheckActivation(importer, place, exporter_, found, now);
    if (!wrong.empty()) return denied(wrong);
  } else if (!offer.accounts.empty() &&
             !std::binary_search(named_.begin(), named_.end(), std::pair(found, name))) {
    return denied();
  }
  return &offer;
}

}  // namespace martlet::accounts
