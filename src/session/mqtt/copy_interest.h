// Asks the servers behind leaf links for the MQTT copies that this one maps or imports.
#pragma once

#include <list>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

/// A link carries only what is wanted, and an account without streams here would want no copies.
/// The subscriptions only show interest: link_copies.h acts on what then comes.
///
/// Thread: the first shard's.
class CopyInterest {
 public:
  CopyInterest(ShardContext& context, MqttBus& bus);

  /// After the account has changed, or is gone.
  void Update(AccountId account);

 private:
  using Inboxes = std::list<MqttBus::Inbox>;

  void Want(AccountId account, std::string_view prefix, std::string_view filter, Inboxes& inboxes);

  ShardContext& context_;
  MqttBus& bus_;
  absl::flat_hash_map<AccountId, Inboxes> inboxes_;  // by the account that maps or imports
};

/// Whether anybody else wants that write.
bool IsWantedBeyondCopyInterest(ShardContext& context, AccountId account, std::string_view subject);

}  // namespace martlet::session
