// Starts a Sweeper for each account that has MQTT sessions.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <absl/container/node_hash_map.h>

#include "accounts/version.h"
#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

class MqttService;
class Sweeper;

/// An account gets one when any server saves a session of it. For sessions from before this server
/// or this account came, it looks for their stream, at growing intervals and for a few minutes.
///
/// Thread: the first shard's.
class Sweepers {
 public:
  explicit Sweepers(MqttService& service);
  ~Sweepers();
  Sweepers(const Sweepers&) = delete;
  Sweepers& operator=(const Sweepers&) = delete;

  void OnAccountsChanged(const accounts::Changes& changes);
  /// All records are read again.
  void Restart();

 private:
  struct Watched {
    MqttBus::Inbox wake_ups;
    std::unique_ptr<Sweeper> sweeper;
    uint64_t sought_until_ms = 0;
  };

  void Watch(AccountId account);
  void Wake(AccountId account);
  void ScanSpool(AccountId exporter);
  void Seek();

  MqttService& service_;
  absl::node_hash_map<AccountId, Watched> accounts_;
  std::vector<AccountId> sought_;
  uint64_t interval_ms_ = 0;
  base::Timer timer_ = base::Timer::Bind<&Sweepers::Seek>(this);
};

}  // namespace martlet::session
