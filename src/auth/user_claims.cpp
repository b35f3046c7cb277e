#include "auth/user_claims.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "auth/claim_fields.h"
#include "base/ascii.h"
#include "base/go_text.h"
#include "subject/subject.h"

namespace martlet::auth {
namespace {

void TakeSubjects(ClaimField& field, std::string_view name, SubjectRules& rules) {
  field.TakeObject(name, [&](ClaimField& list) {
    list.Take("allow", rules.allow);
    list.Take("deny", rules.deny);
  });
  rules.given = !rules.allow.empty() || !rules.deny.empty();
}

void TakePermissions(ClaimField& field, PermissionRules& rules) {
  TakeSubjects(field, "pub", rules.publish);
  TakeSubjects(field, "sub", rules.subscribe);
  if (!field.Is("resp")) return;
  int64_t messages = 0;
  int64_t nanoseconds = 0;
  field.TakeObject("resp", [&](ClaimField& limit) {
    limit.Take("max", messages);
    limit.Take("ttl", nanoseconds);
  });
  ReplyRules replies;
  if (messages != 0) replies.messages_max = messages;
  if (nanoseconds != 0) replies.expires = std::chrono::nanoseconds(nanoseconds);
  rules.replies = replies;
}

// Older tools write one string with commas.
void TakeNetworks(ClaimField& field, std::vector<std::string>& networks) {
  if (!field.Is("src")) return;
  if (field.value().kind != json::Kind::kString) return field.Take("src", networks);
  networks.clear();
  for (std::string_view rest = field.value().text; !rest.empty();) {
    const size_t comma = std::min(rest.find(','), rest.size());
    const std::string_view network = base::Trim(rest.substr(0, comma));
    if (!network.empty()) networks.emplace_back(network);
    rest.remove_prefix(std::min(comma + 1, rest.size()));
  }
}

void TakeTimes(ClaimField& field, std::vector<TimeWindow>& times) {
  if (!field.Is("times")) return;
  if (field.value().kind != json::Kind::kArray) return field.Refuse();
  times.clear();
  const auto kind = json::ReadArray(field.value().text, [&](const json::Value& element) {
    std::string start;
    std::string end;
    const bool is_object = element.kind == json::Kind::kObject &&
                           ClaimField::ReadAll(element.text, [&](ClaimField& limit) {
                             limit.Take("start", start);
                             limit.Take("end", end);
                           });
    const std::optional<TimeWindow> window = ParseTimeWindow(start, end);
    if (!is_object || !window) return field.Refuse();
    times.push_back(*window);
  });
  if (!kind.ok()) field.Refuse();
}

void TakeTerms(ClaimField& field, UserTerms& terms) {
  TakePermissions(field, terms.permissions);
  TakeNetworks(field, terms.networks);
  TakeTimes(field, terms.times);
  field.Take("times_location", terms.time_zone);
  field.Take("allowed_connection_types", terms.connection_types);
  field.Take("subs", terms.max_subscriptions);
  field.Take("payload", terms.max_payload_bytes);
  field.Take("data", terms.max_data_bytes);
  field.Take("bearer_token", terms.is_bearer);
  field.Take("proxy_required", terms.proxy_required);
}

UserTerms UnlimitedTerms() {
  UserTerms terms;
  terms.max_subscriptions = terms.max_payload_bytes = terms.max_data_bytes = -1;
  return terms;
}

absl::Status CheckEntries(const PermissionRules& rules) {
  for (const SubjectRules* side : {&rules.publish, &rules.subscribe}) {
    for (const std::vector<std::string>* list : {&side->allow, &side->deny}) {
      for (const std::string& entry : *list) {
        if (IsPermissionEntry(entry, side == &rules.subscribe)) continue;
        return absl::InvalidArgumentError("invalid permission subject " + base::GoQuote(entry));
      }
    }
  }
  return absl::OkStatus();
}

bool IsKeyOf(NkeyKind kind, std::string_view text) {
  const std::optional<Nkey> key = DecodePublicKey(text);
  return key && key->kind == kind;
}

}  // namespace

bool IsPermissionEntry(std::string_view entry, bool takes_queue) {
  const auto is_subject = [](std::string_view text) {
    return !text.empty() && text.find_first_of(" \t\r\n\f") == text.npos &&
           subject::HasNoEmptyToken(text);
  };
  const size_t blank = entry.find(' ');
  if (blank == entry.npos) return is_subject(entry);
  return takes_queue && is_subject(entry.substr(0, blank)) && is_subject(entry.substr(blank + 1));
}

absl::StatusOr<UserClaims> ReadUserClaims(const Jwt& jwt) {
  using absl::InvalidArgumentError;
  if (jwt.type != "user") return InvalidArgumentError("not user claim");
  if (jwt.issuer_kind != NkeyKind::kAccount) {
    return InvalidArgumentError("the issuer is not an account key");
  }
  UserClaims claims = {.key = jwt.subject,
                       .issuer = jwt.issuer,
                       .audience = jwt.audience,
                       .name = jwt.name,
                       .issued_at = jwt.issued_at,
                       .expires = jwt.expires,
                       .not_before = jwt.not_before};
  // Version 1 has no limits by default, and keeps two members at the top.
  const bool is_first_version = jwt.version <= 1;
  if (is_first_version) claims.terms = UnlimitedTerms();
  const auto take_origin = [&](ClaimField& field) {
    field.Take("issuer_account", claims.issuer_account);
    field.Take("tags", claims.tags);
  };
  std::string public_key;
  const bool is_good = ClaimField::ReadAll(jwt.nats, [&](ClaimField& field) {
    TakeTerms(field, claims.terms);
    field.Take("public_key", public_key);
    if (!is_first_version) take_origin(field);
  });
  if (!is_good || (is_first_version && !ClaimField::ReadAll(jwt.claims, take_origin))) {
    return InvalidArgumentError("invalid user claims");
  }
  if (IsPostQuantumKey(claims.key) || IsPostQuantumKey(public_key)) {
    return InvalidArgumentError(std::string(kNoPostQuantumKeys));
  }
  if (!IsKeyOf(NkeyKind::kUser, claims.key) || (!public_key.empty() && public_key != claims.key)) {
    return InvalidArgumentError("the subject is not the user's public key");
  }
  if (!claims.issuer_account.empty() && !IsKeyOf(NkeyKind::kAccount, claims.issuer_account)) {
    return InvalidArgumentError("issuer_account is not an account key");
  }
  for (const std::string& network : claims.terms.networks) {
    if (IsNetwork(network)) continue;
    return InvalidArgumentError("invalid cidr " + base::GoQuote(network) + " in user src limits");
  }
  if (absl::Status status = CheckEntries(claims.terms.permissions); !status.ok()) return status;
  return claims;
}

absl::StatusOr<UserTerms> ReadScope(std::string_view text) {
  UserTerms terms = UnlimitedTerms();
  if (text.empty()) return terms;
  if (ClaimField::ReadAll(text, [&](ClaimField& field) { TakeTerms(field, terms); })) return terms;
  return absl::InvalidArgumentError("invalid template of the signing key");
}

absl::StatusOr<PermissionRules> ReadDefaultPermissions(std::string_view text) {
  PermissionRules rules;
  if (text.empty()) return rules;
  if (!ClaimField::ReadAll(text, [&](ClaimField& field) { TakePermissions(field, rules); })) {
    return absl::InvalidArgumentError("invalid default permissions of the account");
  }
  if (absl::Status status = CheckEntries(rules); !status.ok()) return status;
  return rules;
}

}  // namespace martlet::auth
