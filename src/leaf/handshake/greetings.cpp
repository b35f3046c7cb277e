#include "leaf/handshake/greetings.h"

#include <optional>
#include <string>

#include "auth/nkey.h"

namespace martlet::leaf {

proto::LeafInfo InfoAbout(const proto::ServerInfo& server, LinkId link) {
  return {.server_id = server.server_id,
          .server_name = server.server_name,
          .version = server.version,
          .proto = kLinkProtocol,
          .go = server.go,
          .headers = server.headers,
          .max_payload = server.max_payload,
          .jetstream = server.jetstream,
          .client_id = static_cast<int64_t>(link),
          .cluster = server.cluster,
          .domain = server.domain,
          .api_lvl = server.api_lvl,
          .martlet_passes_on = true,
          .martlet_groups = true};
}

absl::StatusOr<proto::LeafConnect> ConnectOf(const Caller& caller,
                                             const proto::LeafInfo& greeting) {
  const proto::ServerInfo& server = caller.server;
  const Solicitation& solicitation = caller.solicitation;
  const LeafRemoteOptions& remote = *solicitation.options;
  const base::Url& url = solicitation.url;
  proto::LeafConnect connect = {
      .version = server.version,
      .jwt = solicitation.jwt,
      .user = url.user,
      .pass = url.password,
      .auth_token = url.has_password ? "" : url.user,  // the hub knows which of the two it is
      .server_id = server.server_id,
      .domain = server.domain,
      .name = server.server_name,
      .is_hub = remote.hub,
      .cluster = caller.cluster.empty() ? server.server_name : std::string(caller.cluster),
      .headers = server.headers && greeting.headers,
      .jetstream = caller.has_jetstream,
      .deny_pub = remote.deny_imports,
      .isolate = remote.request_isolation,
      .compress_mode = std::string(caller.compression),
      .remote_account = std::string(caller.account),
      .protocol = kLinkProtocol,
      .martlet_passes_on = greeting.martlet_passes_on,
      .martlet_groups = greeting.martlet_groups};
  if (solicitation.seed.empty()) return connect;
  const std::optional<auth::Nkey> seed = auth::DecodeSeed(solicitation.seed);
  if (!seed || seed->kind == auth::NkeyKind::kCurve) {
    return absl::InvalidArgumentError(connect.jwt.empty() ? "Remote nkey has malformed seed"
                                                          : "Credentials file has malformed seed");
  }
  connect.sig = auth::SignNonce(*seed, greeting.nonce);
  if (connect.jwt.empty()) connect.nkey = auth::EncodePublicKey(auth::PublicKeyOf(*seed));
  return connect;
}

}  // namespace martlet::leaf
