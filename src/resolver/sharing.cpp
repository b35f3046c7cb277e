#include "resolver/sharing.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <absl/strings/match.h>

#include "auth/jwt.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "subject/subject.h"

namespace martlet::resolver {
namespace {

std::vector<std::string_view> TokensOf(std::string_view text) {
  std::vector<std::string_view> tokens;
  subject::ForEachToken(text, [&](std::string_view token) {
    tokens.push_back(token);
    return true;
  });
  return tokens;
}

// The jwt library's test, for which `*` also contains `>`. It decides only what is a valid JWT; the
// catalog decides what may be imported.
bool IsContainedIn(std::string_view narrow, std::string_view wide) {
  for (;;) {
    if (wide == ">") return true;
    const size_t left = narrow.find('.');
    const size_t right = wide.find('.');
    const std::string_view token = wide.substr(0, right);
    if (token != "*" && token != narrow.substr(0, left)) return false;
    if (left == narrow.npos || right == wide.npos) return left == right;
    narrow.remove_prefix(left + 1);
    wide.remove_prefix(right + 1);
  }
}

std::vector<ClaimObject::Item> SharesOf(const ClaimObject& nats, std::string_view member,
                                        Findings& findings) {
  std::vector<ClaimObject::Item> list = nats.List(member);
  if (list.size() <= kSharesMax) return list;
  findings.Add("the account has more than " + std::to_string(kSharesMax) + " " +
               std::string(member));
  return {};
}

bool IsService(const ClaimObject& object, std::string_view what, Findings& findings) {
  const std::string type = object.Text("type");
  if (type != "service" && type != "stream") {
    findings.Add("invalid " + std::string(what) + " type: ", type.empty() ? "unknown" : type);
  }
  return type == "service";
}

void ReadResponse(const ClaimObject& object, ExportOptions& one, Findings& findings) {
  const std::string type = object.Text("response_type");
  if (!one.is_service && !type.empty()) {
    findings.Add("invalid response type for stream: ", type);
  } else if (type == "Stream") {
    one.response = ExportOptions::Response::kStream;
  } else if (type == "Chunked") {
    one.response = ExportOptions::Response::kChunked;
  } else if (!type.empty() && type != "Singleton") {
    findings.Add("invalid response type for service: ", type);
  }
  const int64_t threshold = object.Number("response_threshold");
  if (threshold < 0) findings.Add("negative response threshold is invalid");
  if (threshold > 0 && !one.is_service) findings.Add("response threshold only valid for services");
  one.response_threshold = std::chrono::nanoseconds(threshold);
}

void ReadLatency(const ClaimObject& latency, ExportOptions& one, Findings& findings) {
  if (!one.is_service) findings.Add("latency tracking only permitted for services");
  const ClaimObject::Item* const sampling = latency.Find("sampling");
  if (sampling != nullptr && !absl::EqualsIgnoreCase(sampling->text, "headers")) {
    one.latency_sampling = latency.NumberOf(sampling);
  }
  if (one.latency_sampling < 0 || one.latency_sampling > 100) {
    findings.Add("sampling percentage needs to be between 1-100");
  }
  one.latency_subject = latency.Text("results");
  findings.CheckSubject(one.latency_subject);
  if (subject::HasWildcard(one.latency_subject)) {
    findings.Add("results subject can not contain wildcards");
  }
}

void ReadTokenPosition(const ClaimObject& object, ExportOptions& one, Findings& findings) {
  const int64_t position = object.Number("account_token_position");
  if (position < 0) object.Fail("negative account_token_position");
  if (position <= 0) return;
  one.account_token_position = static_cast<uint64_t>(position);
  const std::vector<std::string_view> tokens = TokensOf(one.subject);
  const std::string start = "Account Token Position " + std::to_string(position);
  if (!subject::HasWildcard(one.subject)) {
    findings.Add("Account Token Position can only be used with wildcard subjects: ", one.subject);
  } else if (one.account_token_position > tokens.size()) {
    findings.Add(start + " exceeds length of subject ", one.subject);
  } else if (tokens[one.account_token_position - 1] != "*") {
    findings.Add(start + " must match a * in: ", one.subject);
  }
}

ExportOptions ReadExport(const ClaimObject& object, Findings& findings) {
  ExportOptions one = {.subject = object.Text("subject"),
                       .is_service = IsService(object, "export", findings),
                       .token_required = object.Flag("token_req"),
                       .allow_trace = object.Flag("allow_trace")};
  ReadResponse(object, one, findings);
  if (one.allow_trace && !one.is_service) findings.Add("AllowTrace only valid for service export");
  if (object.Find("service_latency") != nullptr) {
    ReadLatency(object.Object("service_latency"), one, findings);
  }
  findings.CheckSubject(one.subject);
  ReadTokenPosition(object, one, findings);
  findings.CheckInfo(object);
  return one;
}

// The n of `$n`.
std::optional<int64_t> ReferenceOf(std::string_view token) {
  return token.starts_with('$') ? base::ParseGoInt(token.substr(1)) : std::nullopt;
}

std::string WithStars(std::string_view local) {
  std::string filter;
  for (const std::string_view token : TokensOf(local)) {
    filter.append(ReferenceOf(token) ? "*" : token).push_back('.');
  }
  filter.pop_back();
  return filter;
}

void CheckRenaming(std::string_view local, std::string_view remote, Findings& findings) {
  findings.CheckSubject(local);
  const std::vector<std::string_view> from = TokensOf(remote);
  const std::vector<std::string_view> to = TokensOf(local);
  if ((from.back() == ">") != (to.back() == ">")) {
    findings.Add("both, renaming subject and subject, need to end or not end in >");
  }
  const int64_t stars = std::ranges::count(from, "*");
  int64_t used = 0;
  for (const std::string_view token : to) {
    const std::optional<int64_t> number = ReferenceOf(token);
    if (number > stars) {
      findings.Add("Reference " + std::string(token) + " in ", local, " has no * to refer to");
    } else if (number || token == "*") {
      ++used;
    }
  }
  if (used != stars)
    findings.Add("subject does not contain enough * or reference wildcards $[0-9]");
}

// `import` still has its placeholders, as the token does.
std::optional<auth::Activation> ReadActivation(const std::string& token,
                                               auth::Signatures signatures,
                                               const ImportOptions& import,
                                               std::string_view importer, Findings& findings) {
  if (token.empty()) return std::nullopt;
  const absl::StatusOr<auth::Jwt> jwt = auth::DecodeJwt(token, signatures);
  std::string fault;
  const bool is_old = jwt.ok() && jwt->version <= 1;
  const ClaimObject nats(jwt.ok() ? jwt->nats : "", fault);
  const std::string kind = nats.Text(is_old ? "type" : "kind");
  const std::string granted = nats.Text("subject");
  const std::string account =
      is_old ? ClaimObject(jwt->claims, fault).Text("issuer_account") : nats.Text("issuer_account");
  if (!jwt.ok() || jwt->type != "activation" || !fault.empty() ||
      (jwt->issuer_kind != auth::NkeyKind::kAccount &&
       jwt->issuer_kind != auth::NkeyKind::kOperator)) {
    findings.Add("import ", import.subject, " contains an invalid activation token");
    return std::nullopt;
  }
  if ((account.empty() ? jwt->issuer : account) != import.account) {
    findings.Add("activation token doesn't match account for import ", import.subject);
  }
  if (jwt->subject != importer) {
    findings.Add("activation token doesn't match account it is being included in, ",
                 import.subject);
  }
  if (kind != (import.is_service ? "service" : "stream")) {
    findings.Add("mismatch between token import type ", kind, " and type of import");
  }
  findings.CheckSubject(granted);
  if (!IsContainedIn(import.subject, granted)) {
    findings.Add("activation token import subject ", granted,
                 " doesn't match import " + base::GoQuote(import.subject));
  }
  // A token for `a.*` must not open `a.>`. The JWT is valid, but that import has no token.
  if (!subject::IsValidFilter(granted) || !subject::IsValidFilter(import.subject) ||
      !subject::Covers(granted, import.subject)) {
    return std::nullopt;
  }
  return auth::Activation{jwt->issuer, jwt->issued_at, jwt->expires, jwt->not_before};
}

ImportOptions ReadImport(const ClaimObject& object, Findings& findings) {
  ImportOptions one = {.account = object.Text("account"),
                       .subject = object.Text("subject"),
                       .is_service = IsService(object, "import", findings),
                       .to = object.Text("local_subject"),
                       .share = object.Flag("share"),
                       .allow_trace = object.Flag("allow_trace")};
  if (one.is_service && one.allow_trace) findings.Add("AllowTrace only valid for stream import");
  if (one.account.empty()) findings.Add("account to import from is not specified");
  findings.CheckSubject(one.subject);
  if (one.share && !one.is_service) {
    findings.Add("sharing information (for latency tracking) is only valid for services: ",
                 one.subject);
  }
  std::string old_to = object.Text("to");
  if (!one.to.empty()) {
    CheckRenaming(one.to, one.subject, findings);
    if (!old_to.empty()) findings.Add("Local Subject replaces To");
  } else if (!old_to.empty() && one.is_service) {
    // Here `subject` is the local one.
    one.to = std::exchange(one.subject, std::move(old_to));
  } else if (!old_to.empty()) {
    // A prefix.
    one.to = old_to + (old_to.ends_with('.') ? "" : ".") + one.subject;
  }
  return one;
}

// `names` has the subject by which the jwt library compares each import.
void CheckOverlaps(const std::vector<ImportOptions>& imports, const std::vector<std::string>& names,
                   Findings& findings) {
  for (size_t i = 0; i < imports.size() && findings.empty(); ++i) {
    for (size_t k = 0; k < i && imports[i].is_service; ++k) {
      if (!imports[k].is_service || imports[k].account != imports[i].account) continue;
      if (!IsContainedIn(names[i], names[k]) && !IsContainedIn(names[k], names[i])) continue;
      findings.Add("overlapping subject namespace for ", names[i],
                   " and " + base::GoQuote(names[k]) + " in same account " +
                       base::GoQuote(imports[i].account));
    }
  }
}

}  // namespace

auth::Revocations ReadRevocations(const ClaimObject& parent) {
  auth::Revocations revocations;
  const ClaimObject object = parent.Object("revocations");
  for (const ClaimObject::Item& item : object.items())
    revocations[item.name] = object.NumberOf(&item);
  return revocations;
}

void ReadExports(const ClaimObject& nats, accounts::Definition& account, Findings& findings) {
  std::vector<ExportOptions>& exports = account.options.exports;
  std::vector<auth::Revocations>& revocations = account.claims->export_revocations;
  const std::vector<ClaimObject::Item> list = SharesOf(nats, "exports", findings);
  exports.reserve(list.size());
  for (const ClaimObject::Item& item : list) {
    const ClaimObject object = nats.ObjectOf(item);
    exports.push_back(ReadExport(object, findings));
    auth::Revocations revoked = ReadRevocations(object);
    if (revoked.empty()) continue;
    revocations.resize(list.size());
    revocations[exports.size() - 1] = std::move(revoked);
  }
  for (const ExportOptions& wide : exports) {
    if (!findings.empty()) return;
    for (const ExportOptions& narrow : exports) {
      if (&wide == &narrow || wide.is_service != narrow.is_service) continue;
      if (!IsContainedIn(narrow.subject, wide.subject)) continue;
      findings.Add(wide.is_service ? "service export subject " : "stream export subject ",
                   wide.subject, " already exports " + base::GoQuote(narrow.subject));
    }
  }
  for (ExportOptions& one : exports)
    one.subject = findings.Expand(one.subject, account.options.name);
}

void ReadImports(const ClaimObject& nats, auth::Signatures signatures,
                 accounts::Definition& account, Findings& findings) {
  const std::string& name = account.options.name;
  std::vector<ImportOptions>& imports = account.options.imports;
  const std::vector<ClaimObject::Item> list = SharesOf(nats, "imports", findings);
  imports.reserve(list.size());
  account.claims->activations.reserve(list.size());
  std::vector<std::string> names;
  for (const ClaimObject::Item& item : list) {
    const ClaimObject object = nats.ObjectOf(item);
    ImportOptions& one = imports.emplace_back(ReadImport(object, findings));
    account.claims->activations.push_back(
        ReadActivation(object.Text("token"), signatures, one, name, findings));
    names.push_back(one.to.empty() || !object.Text("to").empty() ? one.subject : WithStars(one.to));
    one.subject = findings.Expand(one.subject, name, one.account);
    one.to = findings.Expand(one.to, name, one.account);
  }
  CheckOverlaps(imports, names, findings);
}

}  // namespace martlet::resolver
