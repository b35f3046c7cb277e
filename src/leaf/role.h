// What a handshake has settled about a link. Plain data.
#pragma once

#include <string>
#include <vector>

#include <martlet/options.h>

#include "subject/account.h"

namespace martlet::leaf {

/// It does not change while the link lasts: new permissions take a new link.
struct Role {
  subject::AccountId account = subject::kGlobalAccount;
  bool is_spoke = false;     // an uplink: the peer is the hub
  bool is_isolated = false;  // the peer hears nothing of other links
  bool takes_headers = false;
  bool traces = false;           // the peer traces messages
  bool takes_passed_on = false;  // see delivery::kPassedOnMark
  bool groups_apart = false;     // at the handshake; see session::GroupAnnouncer
  std::string origin = {};       // the peer's cluster; empty: it has named none
  std::string peer_name = {};
  std::string peer_account = {};  // its name for the account; empty: unknown

  /// What may go to the peer. On the side that has accepted: the user's subscribe permission and
  /// `deny_pub`. On the other: `export` of the INFO, and `deny_exports`.
  SubjectRules sends = {};
  /// What may come from it: the user's publish permission, or `import` and `deny_imports`.
  SubjectRules takes = {};
  /// The user has `allow_responses`, so an empty `takes.allow` allows nothing.
  bool allows_responses = false;
  /// From DomainTerms.
  std::vector<std::string> denied = {};
  std::vector<std::string> denied_out = {};
};

}  // namespace martlet::leaf
