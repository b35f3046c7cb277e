#include "auth/user_fields.h"

#include <memory>
#include <utility>

namespace martlet::auth {
namespace {

using handover::Reader;
using handover::Writer;

void ExportRules(const PermissionRules& rules, Writer& out) {
  const Writer::Group group(out);
  for (const SubjectRules* subjects : {&rules.publish, &rules.subscribe}) {
    out.Texts(subjects->allow);
    out.Texts(subjects->deny);
  }
  const Writer::Group replies(out);
  if (!rules.replies) return;
  out.Signed(rules.replies->messages_max);
  out.Signed(rules.replies->expires.count());
}

PermissionRules ImportRules(Reader& in) {
  Reader fields = in.Group();
  PermissionRules rules;
  for (SubjectRules* subjects : {&rules.publish, &rules.subscribe}) {
    subjects->allow = fields.Texts();
    subjects->deny = fields.Texts();
  }
  if (Reader replies = fields.Group(); replies.more()) {
    rules.replies = ReplyRules{replies.Signed(), std::chrono::nanoseconds(replies.Signed())};
  }
  return rules;
}

void ExportTerms(const UserTerms& terms, Writer& out) {
  const Writer::Group group(out);
  ExportRules(terms.permissions, out);
  out.Texts(terms.networks);
  {
    const Writer::Group times(out);
    for (const TimeWindow& window : terms.times) {
      out.Number(static_cast<uint64_t>(window.start));
      out.Number(static_cast<uint64_t>(window.end));
    }
  }
  out.Text(terms.time_zone);
  out.Texts(terms.connection_types);
  out.Signed(terms.max_subscriptions);
  out.Signed(terms.max_payload_bytes);
  out.Signed(terms.max_data_bytes);
  out.Flag(terms.is_bearer);
  out.Flag(terms.proxy_required);
}

UserTerms ImportTerms(Reader& in) {
  constexpr uint64_t kSecondsOfDay = 86'400;
  Reader fields = in.Group();
  UserTerms terms;
  terms.permissions = ImportRules(fields);
  terms.networks = fields.Texts();
  for (Reader times = fields.Group(); times.more();) {
    terms.times.push_back({static_cast<int>(times.Number(kSecondsOfDay)),
                           static_cast<int>(times.Number(kSecondsOfDay))});
  }
  terms.time_zone = fields.Text();
  terms.connection_types = fields.Texts();
  terms.max_subscriptions = fields.Signed();
  terms.max_payload_bytes = fields.Signed();
  terms.max_data_bytes = fields.Signed();
  terms.is_bearer = fields.Flag();
  terms.proxy_required = fields.Flag();
  return terms;
}

}  // namespace

void Export(const Credentials& credentials, Writer& out) {
  const Writer::Group group(out);
  for (const std::string* text :
       {&credentials.user, &credentials.password, &credentials.token, &credentials.nkey,
        &credentials.signature, &credentials.proxy_signature, &credentials.proven_proxy}) {
    out.Text(*text);
  }
  out.Flag(credentials.is_nkey_proven);
}

Credentials ImportCredentials(Reader& in) {
  Reader fields = in.Group();
  Credentials credentials;
  for (std::string* text :
       {&credentials.user, &credentials.password, &credentials.token, &credentials.nkey,
        &credentials.signature, &credentials.proxy_signature, &credentials.proven_proxy}) {
    *text = fields.Text();
  }
  credentials.is_nkey_proven = fields.Flag();
  return credentials;
}

void Export(const User& user, Writer& out) {
  const Writer::Group group(out);
  const UserOptions& options = user.options;
  for (const std::string* text :
       {&options.name, &options.password, &options.nkey, &options.account, &user.account.name}) {
    out.Text(*text);
  }
  out.Texts(options.connection_types);
  out.Flag(options.proxy_required);
  ExportRules(options.permissions, out);
  out.Signed(user.account.max_connections);
  out.Signed(user.account.max_subscriptions);
  out.Signed(user.account.max_payload_bytes);
}

UserPointer ImportUser(Reader& in) {
  Reader fields = in.Group();
  UserOptions options;
  Membership account;
  for (std::string* text :
       {&options.name, &options.password, &options.nkey, &options.account, &account.name}) {
    *text = fields.Text();
  }
  options.connection_types = fields.Texts();
  options.proxy_required = fields.Flag();
  options.permissions = ImportRules(fields);
  account.max_connections = fields.Signed();
  account.max_subscriptions = fields.Signed();
  account.max_payload_bytes = fields.Signed();
  return std::make_shared<const User>(std::move(options), std::move(account));
}

void Export(const UserClaims& claims, Writer& out) {
  const Writer::Group group(out);
  for (const std::string* text :
       {&claims.key, &claims.issuer, &claims.issuer_account, &claims.audience, &claims.name}) {
    out.Text(*text);
  }
  out.Texts(claims.tags);
  for (const int64_t time : {claims.issued_at, claims.expires, claims.not_before}) out.Signed(time);
  ExportTerms(claims.terms, out);
}

UserClaims ImportUserClaims(Reader& in) {
  Reader fields = in.Group();
  UserClaims claims;
  for (std::string* text :
       {&claims.key, &claims.issuer, &claims.issuer_account, &claims.audience, &claims.name}) {
    *text = fields.Text();
  }
  claims.tags = fields.Texts();
  for (int64_t* time : {&claims.issued_at, &claims.expires, &claims.not_before}) {
    *time = fields.Signed();
  }
  claims.terms = ImportTerms(fields);
  return claims;
}

}  // namespace martlet::auth
