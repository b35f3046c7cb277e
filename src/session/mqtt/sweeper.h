// Looks after the stored MQTT sessions of one account that have no connection.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "mqtt/session_record.h"
#include "session/mqtt/api_client.h"

namespace martlet::session {

/// Sends delayed wills and those of a dead server's clients, ends expired sessions, and deletes
/// what ended ones leave behind.
///
/// Each server reads all records, and keeps when each is due. The one that had the client acts
/// first. Whoever acts saves the record with its expected sequence, so that no other server acts
/// as well, and a reconnect wins.
///
/// Thread: the first shard's.
/// Memory: an entry for each session that is connected, can expire, or has a shared filter.
class Sweeper {
 public:
  explicit Sweeper(MqttAccount& account);
  ~Sweeper();
  Sweeper(const Sweeper&) = delete;
  Sweeper& operator=(const Sweeper&) = delete;

  /// Reads the records that have been saved since it last did.
  void Read();

 private:
  template <class Value>
  using ByName = absl::flat_hash_map<std::string, Value, base::TextHash, std::equal_to<>>;
  struct Origin {
    size_t clients = 0;
    bool answers_pings = false;  // it is no nats-server
    uint64_t ping_ms = 0;        // when the next one is due
    unsigned pings = 0;          // without an answer
    unsigned missed = 0;         // times in a row that the stream was there and the origin was not
  };
  using Origins = std::map<std::string, Origin, std::less<>>;
  struct Entry {
    uint64_t sequence = 0;
    int64_t due_ms = mqtt::Deadlines::kNone;
    uint64_t returned_ms = 0;  // when a new connection with its id was announced; 0: never
    Origins::value_type* origin = nullptr;  // null: it is not connected
    std::string connection = {};            // only if that is on this server
    std::vector<std::string> shared = {};   // the consumers of its shared filters
  };
  struct Shared {
    size_t members = 0;
    int64_t unused_since_ms = 0;
    ApiClient::Pending deletion;
  };
  class Job;

  void OnRead(const mqtt::ApiReply& reply);
  void OnReadAll();
  /// Null: there is no record any more.
  void Index(const std::string& hash, uint64_t sequence, const mqtt::SessionRecord* record);
  void Forget(const std::string& hash);
  void Schedule(const std::string& hash, Entry& entry, int64_t due_ms);
  void PingOrigins();
  void OnPong(const BusMessage& pong);
  void OnAsked(const BusMessage& request) const;
  void OnConnectNotice(const BusMessage& notice);
  bool HasReturned(const std::string& hash) const;
  bool MayJudge(std::string_view origin) const;
  bool IsAbsent(std::string_view origin) const;
  bool IsGone(std::string_view origin) const;
  void DeleteUnusedShared(int64_t read_from_ms);
  void OnTimer();
  void ArmTimer();

  MqttAccount& account_;
  uint64_t next_sequence_ = 1;
  bool reads_again_ = false;
  int64_t read_began_ms_ = 0;
  uint64_t read_ms_ = 0;     // when the last read ended
  uint64_t counted_ms_ = 0;  // when absent origins were last counted
  ByName<Entry> entries_;    // by the hash of the client id
  std::set<std::pair<int64_t, std::string>> due_;
  Origins origins_;
  std::map<std::string, Shared, std::less<>> shared_;
  std::set<std::string> unused_shared_;
  ByName<std::unique_ptr<Job>> jobs_;
  ApiClient::Pending read_;
  MqttBus::Inbox pongs_, requests_, connect_notices_;
  base::Timer timer_ = base::Timer::Bind<&Sweeper::OnTimer>(this);
};

}  // namespace martlet::session
