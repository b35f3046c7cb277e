#include "leaf/handshake/access.h"

namespace martlet::leaf {

AccessOptions AccessOfLinks(const Options& options, bool over_websocket) {
  const LeafOptions& leaves = options.leafnodes;
  AccessOptions access;
  if (leaves.users.empty()) {
    access = options.access;
    if (over_websocket && !options.websocket.no_auth_user.empty()) {
      access.no_auth_user = options.websocket.no_auth_user;
    }
  } else {
    access.accounts = options.access.accounts;
    access.trusted_proxies = options.access.trusted_proxies;
    access.users = leaves.users;
  }
  if (leaves.proxy_required) {
    access.proxy_required = true;
    for (UserOptions& user : access.users) user.proxy_required = true;
  }
  if (leaves.map_certificates) {
    access.certificate_types.insert(access.certificate_types.end(), {"LEAFNODE", "LEAFNODE_WS"});
  }
  return access;
}

}  // namespace martlet::leaf
