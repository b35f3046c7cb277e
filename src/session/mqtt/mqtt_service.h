// MQTT on one shard.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "accounts/version.h"
#include "handover/fields.h"
#include "mqtt/session_record.h"
#include "session/mqtt/importers.h"
#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

class CopyInterest;
class ImportBacklog;
class ImportSpool;
class MqttAccount;
class MqttClient;
class MqttSession;
class StoreQueue;
class Sweepers;

/// Owns the sessions and the accounts of a shard's MQTT clients, and on the first shard the
/// sweepers. It exists only if the server has an MQTT port.
///
/// Thread: its shard's.
class MqttService {
 public:
  /// Why the server closes clients without a fault of theirs.
  enum class Leaving : uint8_t { kShutdown, kLameDuck, kUpgrade };
  /// Buffers for the message that is being published.
  struct Scratch {
    std::string subject, mapped, headers, reply;
  };

  explicit MqttService(ShardContext& context);
  ~MqttService();
  MqttService(const MqttService&) = delete;
  MqttService& operator=(const MqttService&) = delete;

  ShardContext& context() const { return context_; }
  MqttBus& bus() { return bus_; }
  Importers& importers() { return importers_; }
  Scratch& scratch() { return scratch_; }
  /// Stands for the server's name, as in nats-server.
  const std::string& server_hash() const { return server_hash_; }
  /// Names this shard of this process in subjects and records. An upgrade in place keeps it.
  const std::string& origin() const { return origin_; }
  /// Whether an origin is a shard of this process.
  bool IsOwn(std::string_view origin) const { return origin.starts_with(process_hash_); }
  uint64_t NextNumber() { return ++last_number_; }
  /// A `Nats-Msg-Id` that no other message has.
  std::string NewMessageId();

  MqttAccount& AccountOf(AccountId account);
  MqttSession& AddSession(AccountId account, uint64_t number, MqttClient* client,
                          mqtt::SessionRecord record, bool resumes);
  /// It has finished, and is deleted soon.
  void Release(const MqttSession& session);
  /// Returns the number by which answers find it.
  uint64_t AddQueue(StoreQueue& queue, uint64_t number = 0);
  void RemoveQueue(uint64_t number) { queues_.erase(number); }
  StoreQueue* FindQueue(uint64_t number) const;
  void OnStreamsReady(AccountId account);
  ImportBacklog& BacklogOf(AccountId importer);
  /// Null: nothing waits for that account.
  ImportBacklog* FindBacklog(AccountId importer) const;
  void OnBacklogEmpty(AccountId importer);
  ImportSpool& SpoolOf(AccountId exporter);
  /// Its spool knows now for which importers it has entries.
  void OnSpoolRead(AccountId exporter);

  /// A NATS client has published a message or a run. Those with the headers of a QoS or of the
  /// retain flag are stored as if an MQTT client had.
  void OnNatsPublish(const Message& message, ClientSession& client);

  void OnAccountsChanged(const accounts::Changes& changes);
  void OnSettings(const Options& before);
  Leaving leaving() const { return leaving_; }
  void set_leaving(Leaving leaving) { leaving_ = leaving; }
  /// Whether all sessions have ended and all is stored.
  bool is_idle() const;

  /// After the clients.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  void OnTakenOver();

 private:
  void ExportSessions(handover::Writer& out) const;
  void ImportSession(handover::Reader& in);
  void DeleteReleased();
  void StartCopyInterest();

  ShardContext& context_;
  const std::string server_hash_;
  const std::string process_hash_;
  const std::string origin_;
  Leaving leaving_ = Leaving::kShutdown;
  uint64_t last_number_ = 0;
  Scratch scratch_;
  MqttBus bus_{context_};
  Importers importers_{context_, bus_};
  absl::flat_hash_map<uint64_t, StoreQueue*> queues_;
  absl::flat_hash_map<AccountId, std::unique_ptr<MqttAccount>> accounts_;
  absl::flat_hash_map<uint64_t, std::unique_ptr<MqttSession>> sessions_;  // by client number
  absl::flat_hash_map<AccountId, std::unique_ptr<ImportBacklog>> backlogs_;
  absl::flat_hash_map<AccountId, std::unique_ptr<ImportSpool>> spools_;
  std::unique_ptr<CopyInterest> copy_interest_;
  std::unique_ptr<Sweepers> sweepers_;
  std::vector<uint64_t> released_;
  base::Timer timer_ = base::Timer::Bind<&MqttService::DeleteReleased>(this);
};

}  // namespace martlet::session
