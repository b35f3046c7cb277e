#include "auth/callout_messages.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "auth/claim_fields.h"
#include "auth/jwt.h"
#include "auth/xkey.h"
#include "base/go_text.h"
#include "json/writer.h"

namespace martlet::auth {
namespace {

using base::GoQuote;

void WriteServer(const CalloutRequest& request, std::string_view id, std::string_view xkey,
                 json::Writer& json) {
  json.Key("server_id");
  json.BeginObject();
  json.Member("name", request.server.server_name);
  json.Member("host", request.server.host);
  json.Member("id", id);
  json.Member("version", request.server.version);
  json.OptionalMember("cluster", request.server.cluster);
  json.OptionalList("tags", request.server_tags);
  json.OptionalMember("xkey", xkey);
  json.EndObject();
}

std::string_view ClaimedUser(const CalloutRequest& request) {
  if (!request.connect.nkey.empty()) return request.connect.nkey;
  if (!request.connect.user.empty()) return request.connect.user;
  if (request.sentinel != nullptr) return request.sentinel->key;
  return request.connect.auth_token.empty() ? "" : "[REDACTED]";
}

void WriteClientInfo(const CalloutRequest& request, json::Writer& json) {
  json.Key("client_info");
  json.BeginObject();
  json.OptionalMember("host", request.address);
  json.Member("id", request.client_id);
  json.OptionalMember("user", ClaimedUser(request));
  json.OptionalMember("name", request.connect.name);
  if (request.sentinel != nullptr) {
    json.OptionalList("tags", request.sentinel->tags);
    json.OptionalMember("name_tag", request.sentinel->name);
  }
  json.Member("kind", request.is_leaf_link ? "Leafnode" : "Client");
  if (!request.is_leaf_link) json.Member("type", request.client_type);
  json.OptionalMember("mqtt_id", request.mqtt_client);
  if (!request.connect.sig.empty()) json.OptionalMember("nonce", request.nonce);
  json.EndObject();
}

void WriteConnectOptions(const proto::ConnectInfo& connect, json::Writer& json) {
  json.Key("connect_opts");
  json.BeginObject();
  json.OptionalMember("jwt", connect.jwt);
  json.OptionalMember("nkey", connect.nkey);
  json.OptionalMember("sig", connect.sig);
  json.OptionalMember("auth_token", connect.auth_token);
  json.OptionalMember("user", connect.user);
  json.OptionalMember("pass", connect.pass);
  json.OptionalMember("name", connect.name);
  json.OptionalMember("lang", connect.lang);
  json.OptionalMember("version", connect.version);
  json.Member("protocol", connect.protocol);
  json.EndObject();
}

void WriteClientTls(const proto::TlsFacts& tls, json::Writer& json) {
  json.Key("client_tls");
  json.BeginObject();
  json.Member("version", tls.version);
  json.Member("cipher", tls.cipher_suite);
  if (!tls.chain.empty()) {
    json.Key("verified_chains");
    json.BeginArray();
    json.BeginArray();
    for (const std::string& certificate : tls.chain) json.Value(certificate);
    json.EndArray();
    json.EndArray();
  }
  json.EndObject();
}

absl::Status Violation(const std::string& why) { return absl::PermissionDeniedError(why); }

bool SignsResponses(const std::string& key, const CalloutService& service) {
  if (service.claims == nullptr) return key == service.issuer;
  if (key == service.account) return !service.claims->strict_signing_keys;
  const auto found = service.claims->signing_keys.find(key);
  return found != service.claims->signing_keys.end() && !found->second.is_scoped;
}

// Returns the user's JWT.
absl::StatusOr<std::string> OpenResponse(std::string_view token, std::string_view user_key,
                                         const CalloutService& service, std::string_view server_id,
                                         int64_t now) {
  const absl::StatusOr<Jwt> response = DecodeJwt(token);
  if (!response.ok()) {
    return Violation("Auth callout response is not valid: " +
                     std::string(response.status().message()));
  }
  std::string user;
  std::string error;
  std::string issuer_account;
  const bool is_good = ClaimField::ReadAll(response->nats, [&](ClaimField& field) {
    field.Take("jwt", user);
    field.Take("error", error);
    field.Take("issuer_account", issuer_account);
  });
  if (!is_good || response->type != "authorization_response") {
    return Violation("Not authorization response claim");
  }
  if (!SignsResponses(response->issuer, service)) {
    return Violation("Auth callout signing key is unknown");
  }
  if (!response->IsValidAt(now)) {
    return Violation("Authorization response had validation errors: expired or not yet valid");
  }
  if (response->subject != user_key) {
    return Violation("Auth callout violation: auth callout response is not for expected user");
  }
  if (response->audience != server_id) {
    return Violation("Auth callout violation: auth callout response is not for server");
  }
  if (service.claims != nullptr && !issuer_account.empty() && issuer_account != service.account) {
    return Violation("Auth callout response issuer account " + GoQuote(issuer_account) +
                     " is not the callout account");
  }
  if (!error.empty()) return Violation("Auth callout service returned an error: " + error);
  if (!user.empty()) return user;
  return Violation("Authorization response had validation errors: Error or Jwt is required");
}

absl::Status CheckIssuer(const UserClaims& user, const CalloutService& service) {
  const std::string account = GoQuote(service.account);
  if (service.claims == nullptr) {
    if (!user.issuer_account.empty()) {
      return Violation("Error non operator mode account " + account +
                       ": attempted to use issuer_account");
    }
    if (user.issuer == service.issuer) return absl::OkStatus();
    return Violation("Wrong issuer for auth callout response on account " + account +
                     ", expected " + GoQuote(service.issuer) + " got " + GoQuote(user.issuer));
  }
  const std::vector<std::string>& allowed = service.claims->callout.allowed_accounts;
  if (user.account() == service.account || (allowed.size() == 1 && allowed.front() == "*") ||
      std::ranges::find(allowed, user.account()) != allowed.end()) {
    return absl::OkStatus();
  }
  return Violation("Account " + GoQuote(user.account()) +
                   " not permitted as valid account option for auth callout for account " +
                   account);
}

}  // namespace

absl::StatusOr<CalloutMessage> WriteCalloutRequest(const CalloutRequest& request,
                                                   const CalloutService& service,
                                                   const ServerIdentity& server) {
  std::string claims;
  json::Writer json(claims);
  json.BeginObject();
  json.Member("aud", "nats-authorization-request");
  json.Member("exp", request.expires);
  json.Member("jti", NewNuid());
  json.Member("iat", request.now);
  json.Member("iss", server.id);
  json.Member("sub", service.issuer);
  json.Key("nats");
  json.BeginObject();
  WriteServer(request, server.id, service.xkey.empty() ? std::string_view() : server.xkey, json);
  json.Member("user_nkey", request.user_key);
  WriteClientInfo(request, json);
  WriteConnectOptions(request.connect, json);
  if (request.tls != nullptr) WriteClientTls(*request.tls, json);
  json.Member("type", "authorization_request");
  json.Member("version", 2);
  json.EndObject();
  json.EndObject();
  std::string token = EncodeJwt(claims, server.seed);
  if (service.xkey.empty()) return CalloutMessage{.body = std::move(token)};
  std::optional<std::string> sealed = Seal(token, server.curve_seed, service.xkey);
  if (!sealed) {
    return Violation("Error encrypting auth request claim on account " + GoQuote(service.account) +
                     ": unusable xkey");
  }
  return CalloutMessage{.headers = "NATS/1.0\r\nNats-Server-Xkey: " + server.xkey + "\r\n\r\n",
                        .body = *std::move(sealed)};
}

absl::StatusOr<UserClaims> ReadCalloutResponse(std::string_view body, std::string_view user_key,
                                               const CalloutService& service,
                                               const ServerIdentity& server, int64_t now) {
  const std::string account = GoQuote(service.account);
  if (body.empty()) {
    return Violation("Auth callout violation: \"no reason supplied\" on account " + account);
  }
  // A service need not encrypt its response, which is signed in any case.
  std::optional<std::string> opened;
  if (!service.xkey.empty() && !body.starts_with("eyJ")) {
    opened = Open(body, server.curve_seed, service.xkey);
    if (!opened) return Violation("Error decrypting auth callout response on account " + account);
    body = *opened;
  }
  const absl::StatusOr<std::string> token = OpenResponse(body, user_key, service, server.id, now);
  if (!token.ok()) return token.status();
  const absl::StatusOr<Jwt> jwt = DecodeJwt(*token);
  absl::StatusOr<UserClaims> user = jwt.ok() ? ReadUserClaims(*jwt) : jwt.status();
  if (!user.ok()) {
    return Violation("Error validating user JWT: " + std::string(user.status().message()));
  }
  if (user->key != user_key) {
    return Violation("Expected authorized user of " + GoQuote(user_key) + " but got " +
                     GoQuote(user->key) + " on account " + account);
  }
  if (absl::Status status = CheckIssuer(*user, service); !status.ok()) return status;
  return user;
}

}  // namespace martlet::auth
