#include "resolver/account_jwt.h"

#include <algorithm>
#include <utility>

#include "resolver/claim_object.h"
#include "resolver/findings.h"
#include "resolver/sharing.h"
#include "subject/subject.h"

namespace martlet::resolver {
namespace {

AccountJwt Faulty(AccountJwt::Fault fault, std::string_view error, std::string_view account = {}) {
  AccountJwt result;
  result.fault = fault;
  result.error = std::string(error);
  if (IsAccountKey(account)) result.definition.options.name = account;
  return result;
}

bool IsKeyOf(auth::NkeyKind kind, std::string_view text) {
  const auto key = auth::DecodePublicKey(text);
  return key && key->kind == kind;
}

AccountJetStreamOptions ReadStreamLimits(const ClaimObject& limits) {
  const auto positive = [&](std::string_view name) {
    const int64_t value = limits.Number(name);
    return value > 0 ? value : -1;
  };
  return {.max_memory_bytes = limits.Number("mem_storage"),
          .max_store_bytes = limits.Number("disk_storage"),
          .max_streams = limits.Number("streams"),
          .max_consumers = limits.Number("consumer"),
          .max_ack_pending = positive("max_ack_pending"),
          .max_memory_stream_bytes = positive("mem_max_stream_bytes"),
          .max_store_stream_bytes = positive("disk_max_stream_bytes"),
          .max_bytes_required = limits.Flag("max_bytes_required")};
}

bool HasStorage(const AccountJetStreamOptions& limits) {
  return limits.max_memory_bytes != 0 || limits.max_store_bytes != 0;
}

void ReadJetStream(const ClaimObject& limits, AccountOptions& options, Findings& findings) {
  const AccountJetStreamOptions plain = ReadStreamLimits(limits);
  const ClaimObject tiers = limits.Object("tiered_limits");
  if (tiers.items().empty() && HasStorage(plain)) options.jetstream = plain;
  for (const ClaimObject::Item& item : tiers.items()) {
    if (item.name.empty()) {
      findings.Add(R"(Tiered JetStream Limits can not contain a blank "" tier name)");
    }
    const AccountJetStreamOptions tier = ReadStreamLimits(tiers.ObjectOf(item));
    options.jetstream_tiers[item.name] = tier;
    if (HasStorage(tier)) options.jetstream.emplace();
  }
  if (!options.jetstream) options.jetstream_tiers.clear();
}

// After the imports and exports.
void ReadLimits(const ClaimObject& limits, accounts::Definition& account, Findings& findings) {
  // Only -1 means that there is no limit.
  const auto limit = [&](std::string_view name) {
    const int64_t value = limits.Number(name);
    return value == -1 ? -1 : std::clamp<int64_t>(value, 0, INT32_MAX);
  };
  AccountOptions& options = account.options;
  options.max_connections = limit("conn");
  options.max_leafnodes = limit("leaf");
  options.max_subscriptions = limit("subs");
  options.max_payload_bytes = limit("payload");
  account.claims->disallow_bearer = limits.Flag("disallow_bearer");
  if (limit("imports") != -1 && std::ssize(options.imports) > limit("imports")) {
    findings.Add("the account contains more imports than allowed by the operator");
  }
  if (limit("exports") == -1) return;
  if (std::ssize(options.exports) > limit("exports")) {
    findings.Add("the account contains more exports than allowed by the operator");
  }
  const auto has_wildcard = [](const ExportOptions& one) {
    return subject::HasWildcard(one.subject);
  };
  if (!limits.Flag("wildcards") && std::ranges::any_of(options.exports, has_wildcard)) {
    findings.Add("the account contains wildcard exports that are not allowed by the operator");
  }
}

void ReadSigningKeys(const ClaimObject& nats, auth::AccountClaims& claims, Findings& findings) {
  for (const ClaimObject::Item& item : nats.List("signing_keys")) {
    std::string key = item.text;
    auth::AccountClaims::SigningKey value;
    if (item.kind != json::Kind::kString) {
      const ClaimObject scope = nats.ObjectOf(item);
      if (scope.Text("kind") != "user_scope") nats.Fail("unknown signing key scope");
      key = scope.Text("key");
      value = {
          .is_scoped = true, .role = scope.Text("role"), .user_template = scope.Json("template")};
      if (value.user_template.empty()) value.user_template = "{}";
    }
    // A post-quantum key signs nothing that this server accepts, but the others stay usable.
    if (auth::IsPostQuantumKey(key)) continue;
    if (!IsAccountKey(key)) findings.Add("", key, " is not a valid account signing key");
    const auto known = claims.signing_keys.find(key);
    if (known != claims.signing_keys.end() && known->second.is_scoped != value.is_scoped) {
      nats.Fail("duplicate signing key");
    }
    claims.signing_keys[key] = std::move(value);
  }
}

void ReadDefaultPermissions(const ClaimObject& nats, auth::AccountClaims& claims,
                            Findings& findings) {
  const ClaimObject permissions = nats.Object("default_permissions");
  const ClaimObject replies = permissions.Object("resp");
  (void)replies.Number("max");  // for their types
  (void)replies.Number("ttl");
  bool has_any = permissions.Find("resp") != nullptr;
  for (const std::string_view direction : {"sub", "pub"}) {
    for (const std::string_view list : {"allow", "deny"}) {
      for (const std::string& entry : permissions.Object(direction).Texts(list)) {
        has_any = true;
        const size_t blank = entry.find(' ');
        findings.CheckSubject(entry.substr(0, blank));
        if (blank == entry.npos) continue;
        findings.CheckSubject(entry.substr(blank + 1));
        if (direction == "sub") continue;
        findings.Add("Permission Subject ", entry, " is not allowed to contain queue");
      }
    }
  }
  if (has_any) claims.default_permissions = nats.Json("default_permissions");
}

void ReadMappings(const ClaimObject& object, AccountOptions& options, Findings& findings) {
  for (const ClaimObject::Item& source : object.items()) {
    findings.CheckSubject(source.name);
    MappingOptions mapping = {.source = findings.Expand(source.name, options.name)};
    for (const ClaimObject::Item& item : object.ListOf(&source)) {
      const ClaimObject to = object.ObjectOf(item);
      const int64_t weight = to.Number("weight");
      findings.CheckSubject(to.Text("subject"));
      mapping.destinations.push_back(
          {.subject = findings.Expand(to.Text("subject"), options.name),
           .weight = weight == 0 ? 100 : static_cast<int>(std::clamp<int64_t>(weight, -1, 101)),
           .cluster = to.Text("cluster")});
    }
    const std::string wrong = accounts::Mapping::Check(mapping);
    if (!wrong.empty()) findings.Add("mapping ", mapping.source, ": " + wrong);
    options.mappings.push_back(std::move(mapping));
  }
}

auth::AccountClaims::Callout ReadCallout(const ClaimObject& object, Findings& findings) {
  auth::AccountClaims::Callout callout = {object.Texts("auth_users"),
                                          object.Texts("allowed_accounts"), object.Text("xkey")};
  if (!callout.allowed_accounts.empty() && callout.auth_users.empty()) {
    findings.Add("External authorization cannot have accounts without users specified");
  }
  for (const std::string& user : callout.auth_users) {
    if (IsKeyOf(auth::NkeyKind::kUser, user)) continue;
    findings.Add("AuthUser ", user, " is not a valid user ID");
  }
  for (const std::string& account : callout.allowed_accounts) {
    if (account == "*" && callout.allowed_accounts.size() > 1) {
      findings.Add("AllowedAccounts can only be a list of accounts or ", account);
    } else if (account != "*" && !IsAccountKey(account)) {
      findings.Add("Account ", account, " is not a valid account ID");
    }
  }
  if (!callout.xkey.empty() && !IsKeyOf(auth::NkeyKind::kCurve, callout.xkey)) {
    findings.Add("XKey ", callout.xkey, " is not a valid public xkey");
  }
  return callout;
}

void ReadTrace(const ClaimObject& trace, AccountOptions& options, Findings& findings) {
  options.trace_destination = trace.Text("dest");
  findings.CheckSubject(options.trace_destination);
  if (subject::HasWildcard(options.trace_destination)) {
    findings.Add("the account Trace.Destination subject ", options.trace_destination,
                 " is not a valid publish subject");
  }
  const int64_t sampling = trace.Number("sampling");
  if (sampling < 0 || sampling > 100) {
    findings.Add("the account Trace.Sampling value '" + std::to_string(sampling) +
                 "' is not valid, should be in the range [1..100]");
  }
  options.trace_sampling = sampling == 0 ? 100 : sampling;
}

void ReadVersion2(const ClaimObject& nats, accounts::Definition& account, Findings& findings) {
  auth::AccountClaims& claims = *account.claims;
  ReadJetStream(nats.Object("limits"), account.options, findings);
  ReadDefaultPermissions(nats, claims, findings);
  ReadMappings(nats.Object("mappings"), account.options, findings);
  claims.callout = ReadCallout(nats.Object("authorization"), findings);
  if (nats.Find("trace") != nullptr) ReadTrace(nats.Object("trace"), account.options, findings);
  claims.tags = nats.Texts("tags");
  claims.strict_signing_keys = nats.Flag("strict_signing_key_usage");
  if (claims.strict_signing_keys && nats.List("signing_keys").empty()) {
    findings.Add("strict signing key usage requires at least one signing key");
  }
  // It would replace the account's own key as the signer of users.
  if (const std::string key = nats.Text("public_key");
      !key.empty() && key != account.options.name) {
    findings.Add(auth::kNoPostQuantumKeys);
  }
  findings.CheckInfo(nats);
  const std::string traffic = nats.Text("cluster_traffic");
  if (!traffic.empty() && traffic != "system" && traffic != "owner") {
    findings.Add("unknown cluster traffic option: ", traffic);
  }
}

}  // namespace

DEFINE_VALUE_MEMBERS(AccountJwt);

AccountJwt ReadAccount(const auth::Jwt& jwt, auth::Signatures signatures) {
  using Fault = AccountJwt::Fault;
  if (!IsAccountKey(jwt.subject)) {
    return Faulty(Fault::kMalformed, auth::IsPostQuantumKey(jwt.subject)
                                         ? auth::kNoPostQuantumKeys
                                         : "subject is not an account public key");
  }
  AccountJwt result;
  result.not_before = jwt.not_before;
  accounts::Definition& account = result.definition;
  account.options.name = jwt.subject;
  account.claims = {.issuer = jwt.issuer,
                    .name = jwt.name,
                    .issued_at = jwt.issued_at,
                    .expires = std::max<int64_t>(jwt.expires, 0)};
  std::string fault;
  Findings findings;
  const ClaimObject nats(jwt.nats, fault);
  ReadImports(nats, signatures, account, findings);
  ReadExports(nats, account, findings);
  ReadLimits(nats.Object("limits"), account, findings);
  ReadSigningKeys(nats, *account.claims, findings);
  account.claims->revocations = ReadRevocations(nats);
  if (jwt.version == 2) {
    ReadVersion2(nats, account, findings);
  } else {
    account.claims->tags = ClaimObject(jwt.claims, fault).Texts("tags");
  }
  if (!fault.empty()) return Faulty(Fault::kMalformed, "invalid account claims: " + fault);
  if (findings.empty()) return result;
  return Faulty(Fault::kInvalid, "validation errors: [" + findings.text() + "]", jwt.subject);
}

AccountJwt DecodeAccount(std::string_view token, Operators operators, int64_t now,
                         auth::Signatures signatures) {
  using Fault = AccountJwt::Fault;
  const absl::StatusOr<auth::Jwt> jwt = auth::DecodeJwt(token, signatures);
  if (!jwt.ok()) return Faulty(Fault::kMalformed, std::string(jwt.status().message()));
  if (jwt->type != "account") return Faulty(Fault::kMalformed, "not account claim");
  const TrustedOperator* const signer = OperatorOf(operators, jwt->issuer, now);
  if (signer == nullptr) {
    const TrustedOperator* const expired = OperatorOf(operators, jwt->issuer, kAnyTime);
    return Faulty(Fault::kUntrusted,
                  expired != nullptr ? ExpiryText(*expired) : "account JWT issuer is not trusted",
                  jwt->subject);
  }
  AccountJwt result = ReadAccount(*jwt, signatures);
  if (!result.ok()) return result;
  auth::AccountClaims& claims = *result.definition.claims;
  claims.jwt = auth::WithoutLineEnds(token);
  claims.strict_signing_keys |= signer->strict_signing_keys;
  if (claims.strict_signing_keys) claims.signing_keys.erase(jwt->subject);
  return result;
}

}  // namespace martlet::resolver
