#include "leaf/handshake/roles.h"

#include <string>
#include <vector>

#include "auth/nkey.h"
#include "base/leaf_remote.h"
#include "subject/transform_check.h"

namespace martlet::leaf {
namespace {

constexpr int64_t kTracingProtocol = 3;

SubjectRules Without(SubjectRules rules, const std::vector<std::string>& denied) {
  rules.deny.insert(rules.deny.end(), denied.begin(), denied.end());
  rules.given = !rules.allow.empty() || !rules.deny.empty();
  return rules;
}

// A deny list of the side that has dialled, with the hashes of the two accounts in place of their
// placeholders. If a peer has not named its account, every hash is denied.
std::vector<std::string> WithHashes(std::vector<std::string> denied, std::string_view dialling,
                                    std::string_view accepting) {
  if (denied.empty()) return denied;
  const auto hash = [](std::string_view name) {
    return name.empty() ? "*" : auth::ShortHash(name);
  };
  const std::string own = hash(dialling);
  const std::string remote = hash(accepting);
  for (std::string& entry : denied) (void)subject::ExpandPlaceholders(entry, own, {}, remote);
  return denied;
}

SubjectRules SentTo(std::string_view account, const LeafRemoteOptions& remote,
                    const proto::LeafInfo& info) {
  return Without(info.exports,
                 WithHashes(remote.deny_exports, base::LocalAccountOf(remote), account));
}

SubjectRules TakenFrom(std::string_view account, const LeafRemoteOptions& remote,
                       const proto::LeafInfo& info) {
  return Without(info.import,
                 WithHashes(remote.deny_imports, base::LocalAccountOf(remote), account));
}

}  // namespace

Role RoleOfAccepted(const Options& options, const proto::LeafConnect& connect,
                    const PermissionRules& user, std::string_view account) {
  return {.is_spoke = connect.is_hub,
          .is_isolated = options.leafnodes.isolate || connect.isolate,
          .takes_headers = options.headers && connect.headers,
          .traces = connect.protocol >= kTracingProtocol,
          .takes_passed_on = connect.martlet_passes_on,
          .groups_apart = connect.martlet_groups,
          .origin = connect.cluster,
          .peer_name = connect.name,
          .peer_account = connect.remote_account,
          .sends = Without(user.subscribe,
                           WithHashes(connect.deny_pub, connect.remote_account, account)),
          .takes = Without(user.publish, {}),
          .allows_responses = user.replies.has_value()};
}

Role RoleOfDialled(const Options& options, const LeafRemoteOptions& remote,
                   const proto::LeafInfo& greeting, const proto::LeafInfo& answer) {
  return {.is_spoke = !remote.hub,
          .is_isolated = options.leafnodes.isolate || remote.isolate,
          .takes_headers = options.headers && greeting.headers,
          .traces = greeting.proto >= kTracingProtocol,
          .takes_passed_on = greeting.martlet_passes_on,
          .groups_apart = greeting.martlet_groups,
          .origin = greeting.cluster,
          .peer_name = greeting.server_name.empty() ? greeting.server_id : greeting.server_name,
          .peer_account = answer.remote_account,
          .sends = SentTo(answer.remote_account, remote, answer),
          .takes = TakenFrom(answer.remote_account, remote, answer)};
}

bool ChangesPermissions(const Role& role, const LeafRemoteOptions& remote,
                        const proto::LeafInfo& info) {
  if (!info.connect_info && !info.import.given && !info.exports.given) return false;
  return role.sends != SentTo(role.peer_account, remote, info) ||
         role.takes != TakenFrom(role.peer_account, remote, info);
}

}  // namespace martlet::leaf
