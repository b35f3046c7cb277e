// The other accounts that a message enters, for the copies that their MQTT sessions need.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include "accounts/link.h"
#include "session/mqtt/mqtt_bus.h"
#include "subject/filter_tree.h"

namespace martlet::session {

/// A delivery finds the importers of a stream by their subscriptions, which an absent session does
/// not have. So this keeps the imports by their exporters.
///
/// Thread: its shard's.
/// Cost:   the first stored message of an exporter after a change of accounts visits all imports.
class Importers {
 public:
  struct Copy {
    AccountId account;
    std::string subject;
    friend auto operator<=>(const Copy&, const Copy&) = default;
  };
  /// Where an account has the streams of MQTT. kRemote: only behind links or gateways.
  enum class Streams : uint8_t { kNone, kRemote, kInCluster };

  Importers(ShardContext& context, MqttBus& bus) : context_(context), bus_(bus) {}

  /// Whether any message can leave that account.
  bool HasAny(AccountId account) const;
  /// Each account and subject that a message reaches by imports, once.
  std::vector<Copy> CopiesOf(AccountId account, std::string_view subject);
  Streams StreamsOf(AccountId account);
  /// Whether its stream of messages has a subscription now.
  bool Listens(AccountId account);
  /// For an account whose stream this shard has not seen in the cluster: whether that may only be
  /// electing a leader.
  bool MayLackLeader(AccountId account);
  /// Its stream has not answered, so it gets no copies while that has no subscription.
  void OnSilent(AccountId account) {
    with_streams_.erase(account);
    silent_.insert(account);
  }
  void OnAccountsChanged() {
    importers_.clear();
    by_exporter_.clear();
    is_indexed_ = false;
  }

 private:
  struct Importer {
    AccountId account;
    const accounts::Link* link;
  };

  void Index();
  void FollowServices(const Copy& from, std::vector<const accounts::Link*>& path,
                      std::vector<Copy>& copies);

  ShardContext& context_;
  MqttBus& bus_;
  bool is_indexed_ = false;
  std::vector<Importer> importers_;
  // Positions in `importers_`.
  absl::flat_hash_map<AccountId, std::unique_ptr<subject::FilterTree<size_t>>> by_exporter_;
  absl::flat_hash_map<AccountId, Streams> with_streams_;
  absl::flat_hash_set<AccountId> silent_;
};

}  // namespace martlet::session
