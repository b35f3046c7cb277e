// The other accounts that a message enters, for the copies that their MQTT sessions need.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/functional/function_ref.h>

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
  using Visit = absl::FunctionRef<void(AccountId account, std::string_view subject)>;

  Importers(ShardContext& context, MqttBus& bus) : context_(context), bus_(bus) {}

  /// Visits only accounts that have the streams of MQTT.
  void ForEachCopy(AccountId account, std::string_view subject, Visit visit);
  /// Its stream has not answered, so it gets no copies while that has no subscription.
  void OnSilent(AccountId account) { with_streams_.erase(account); }
  void OnAccountsChanged() {
    by_exporter_.clear();
    is_indexed_ = false;
  }

 private:
  struct Importer {
    AccountId account;
    const accounts::Link* link;
    friend bool operator==(const Importer&, const Importer&) = default;
  };
  struct Copy {
    AccountId account;
    std::string subject;
    friend bool operator==(const Copy&, const Copy&) = default;
  };

  void Index();
  bool UsesMqtt(const Copy& copy);

  ShardContext& context_;
  MqttBus& bus_;
  bool is_indexed_ = false;
  absl::flat_hash_map<AccountId, std::unique_ptr<subject::FilterTree<Importer>>> by_exporter_;
  absl::flat_hash_set<AccountId> with_streams_;
};

}  // namespace martlet::session
