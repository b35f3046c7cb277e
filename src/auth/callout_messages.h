// The request to an auth callout service, and its response.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "auth/account_claims.h"
#include "auth/nkey.h"
#include "auth/user_claims.h"
#include "proto/connect_info.h"
#include "proto/server_info.h"
#include "proto/tls_facts.h"

namespace martlet::auth {

/// A service, as the configuration or the JWT of its account describes it. Borrows everything.
struct CalloutService {
  std::string_view account;
  std::string_view issuer;                // the key that signs; in operator mode the account
  std::string_view xkey;                  // empty: requests are not encrypted
  const AccountClaims* claims = nullptr;  // null: not in operator mode
};

/// Borrows everything.
struct CalloutRequest {
  const proto::ServerInfo& server;
  const std::vector<std::string>& server_tags;
  const proto::ConnectInfo& connect;
  std::string_view user_key;  // used once: the response must name it
  uint64_t client_id = 0;
  std::string_view address;
  std::string_view nonce;
  std::string_view client_type = "nats";
  std::string_view mqtt_client = {};
  bool is_leaf_link = false;
  const proto::TlsFacts* tls = nullptr;
  const UserClaims* sentinel = nullptr;  // of connect.jwt
  int64_t now = 0;                       // Unix seconds, as the next
  int64_t expires = 0;
};

struct CalloutMessage {
  std::string headers;
  std::string body;
};

/// Signs the request, and encrypts it if the service has an xkey. Errors are lines for the log.
absl::StatusOr<CalloutMessage> WriteCalloutRequest(const CalloutRequest& request,
                                                   const CalloutService& service,
                                                   const ServerIdentity& server);

/// Returns the user that the service has issued for the request with `user_key`. In operator mode
/// the user's account is one that the service may use, but has yet to accept the signer.
absl::StatusOr<UserClaims> ReadCalloutResponse(std::string_view body, std::string_view user_key,
                                               const CalloutService& service,
                                               const ServerIdentity& server, int64_t now);

}  // namespace martlet::auth
