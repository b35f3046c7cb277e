// The steps of a link until it is up.
#pragma once

#include <memory>
#include <string_view>

#include "leaf/events.h"
#include "proto/leaf_info.h"
#include "session/leaf/leaf_opener.h"
#include "session/login/client_login.h"

namespace martlet::session {

class LeafLink;

/// One side's half. It ends with LeafLink::ComeUp(), or by closing the link.
///
/// Thread: its shard's.
class LeafHandshake {
 public:
  virtual ~LeafHandshake() = default;

  /// Whether an operation may begin with this byte now. If not, it has closed the link.
  virtual bool MayBeginWith(char first) = 0;
  /// The layers below the link are open.
  virtual void OnReady() = 0;
  virtual void OnInfo(proto::LeafInfo info) = 0;
  virtual void OnConnect(std::string_view text) = 0;
  virtual void OnLogin(ClientLogin::Answer answer) = 0;
  /// After LeafLink::HasLookedUpAccount() has returned false.
  virtual void OnAccountLookedUp() = 0;
};

std::unique_ptr<LeafHandshake> MakeAcceptedHandshake(LeafLink& link);
/// It erases the secrets in `solicitation` when it has used them.
std::unique_ptr<LeafHandshake> MakeDialledHandshake(LeafLink& link,
                                                    leaf::Solicitation& solicitation,
                                                    LeafOpener& opener);

/// What all INFOs of the side that has accepted have in common.
proto::LeafInfo InfoOfListener(const ClientSession& client);

}  // namespace martlet::session
