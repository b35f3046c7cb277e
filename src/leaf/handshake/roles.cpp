#include "leaf/handshake/roles.h"

namespace martlet::leaf {
namespace {

constexpr int64_t kTracingProtocol = 3;

SubjectRules Without(SubjectRules rules, const std::vector<std::string>& denied) {
  rules.deny.insert(rules.deny.end(), denied.begin(), denied.end());
  rules.given = !rules.allow.empty() || !rules.deny.empty();
  return rules;
}

}  // namespace

Role RoleOfAccepted(const Options& options, const proto::LeafConnect& connect,
                    const PermissionRules& user) {
  return {.is_spoke = connect.is_hub,
          .is_isolated = options.leafnodes.isolate || connect.isolate,
          .takes_headers = options.headers && connect.headers,
          .traces = connect.protocol >= kTracingProtocol,
          .origin = connect.cluster,
          .peer_name = connect.name,
          .peer_account = connect.remote_account,
          .sends = Without(user.subscribe, connect.deny_pub),
          .takes = Without(user.publish, {}),
          .allows_responses = user.replies.has_value()};
}

Role RoleOfDialled(const Options& options, const LeafRemoteOptions& remote,
                   const proto::LeafInfo& greeting, const proto::LeafInfo& answer) {
  return {.is_spoke = !remote.hub,
          .is_isolated = options.leafnodes.isolate || remote.isolate,
          .takes_headers = options.headers && greeting.headers,
          .traces = greeting.proto >= kTracingProtocol,
          .origin = greeting.cluster,
          .peer_name = greeting.server_name.empty() ? greeting.server_id : greeting.server_name,
          .peer_account = answer.remote_account,
          .sends = Without(answer.exports, remote.deny_exports),
          .takes = Without(answer.import, remote.deny_imports)};
}

bool ChangesPermissions(const Role& role, const LeafRemoteOptions& remote,
                        const proto::LeafInfo& info) {
  if (!info.connect_info && !info.import.given && !info.exports.given) return false;
  return role.sends != Without(info.exports, remote.deny_exports) ||
         role.takes != Without(info.import, remote.deny_imports);
}

}  // namespace martlet::leaf
