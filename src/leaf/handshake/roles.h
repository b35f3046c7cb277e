// From the settings of both sides to the role of a link. Pure.
#pragma once

#include <string_view>

#include <martlet/options.h>

#include "leaf/role.h"
#include "proto/leaf_info.h"

namespace martlet::leaf {

/// These leave out the account and what JetStream domains deny.
///
/// Source: docs/internals/spec/leafnodes.md section 1.6.
Role RoleOfAccepted(const Options& options, const proto::LeafConnect& connect,
                    const PermissionRules& user, std::string_view account);
/// `greeting` is the INFO that the CONNECT has answered, and `answer` the one that followed.
Role RoleOfDialled(const Options& options, const LeafRemoteOptions& remote,
                   const proto::LeafInfo& greeting, const proto::LeafInfo& answer);

/// Whether a later INFO grants a dialled link something else than its role says.
bool ChangesPermissions(const Role& role, const LeafRemoteOptions& remote,
                        const proto::LeafInfo& info);

}  // namespace martlet::leaf
