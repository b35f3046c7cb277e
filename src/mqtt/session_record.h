// A session as it is stored in `$MQTT_sess`, and what becomes of it over time.
//
// The members that nats-server knows keep their names. The others are under "martlet".
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "mqtt/packet.h"
#include "mqtt/qos_history.h"
#include "mqtt/repeated_publishes.h"

namespace martlet::mqtt {

/// Follows the parent of `x.>` where that needs a name of its own.
inline constexpr std::string_view kParentSuffix = " fwc";

struct Will {
  std::string subject;
  std::string properties;  // as in the packet
  std::string payload;
  uint8_t qos = 0;
  bool retain = false;
  uint32_t delay_s = 0;
  // For a retained one: its user, and the hash of the server that knows that user.
  std::string user = {};
  std::string server = {};
  // See ClaimWill().
  std::string id = {};    // of its message, so that a stream takes it once
  uint32_t failures = 0;  // to store it; subscribers without QoS have it since the first

  bool needs_store() const { return qos > 0 || retain; }
};

/// A durable consumer of a session.
struct StoredConsumer {
  std::string name;
  std::string deliver_subject;
  std::string config;  // JSON, as it was created
  QosHistory history = {};
  bool reserves_ids = false;  // its range of packet identifiers is another consumer's
};

struct SessionRecord {
  template <class Value>
  using ByKey = std::map<std::string, Value, std::less<>>;

  std::string origin;  // the shard, or the nats-server, that has or last had the client
  std::string client_id;
  ByKey<FilterOptions> filters;            // by their converted text
  ByKey<StoredConsumer> consumers;         // by filter, or by its parent with kParentSuffix
  std::optional<StoredConsumer> releases;  // for the PUBRELs of QoS 2

  std::string connection;    // tells one connection's saves from all others; empty: nats-server's
  int64_t connected_ms = 0;  // Unix time
  int64_t disconnected_ms = 0;     // 0: it is connected
  uint32_t expiry_s = 0;           // 0: a clean session
  bool may_hold_messages = false;  // in `$MQTT_qos2in`
  bool is_swept = false;           // another server has found its origin gone
  bool has_ended = false;          // only what it leaves behind remains to be deleted
  std::optional<Will> will;
  std::vector<std::string> obsolete;  // the names of consumers that are still to be deleted
  RepeatedPublishes repeated;

  /// Shared filters with QoS of which it was a member, because their consumers may be unused now.
  std::vector<std::string> left_shared;

  /// By the name of a consumer, the last stream sequence that the client was sent; 0 if it is not
  /// listed. It is stored only when a connection ends, so after a crash there is nothing.
  std::optional<ByKey<uint64_t>> sent;

  std::string log;  // the name of the log that continues it (session_log.h); empty: there is none
  uint64_t log_entries = 0;
  bool is_split = false;          // its filters are in that log
  std::set<std::string> changed;  // the keys of filters, since the last save

  /// The keys of all shared filters with QoS that it has, or has left.
  std::vector<std::string> SharedFilters() const;
  void LeaveShared(const std::string& key);
  /// The names of all its consumers, the obsolete ones included.
  std::vector<std::string> ConsumerNames() const;
  /// Of its JSON, unless many of its characters are escaped.
  size_t EstimatedBytes() const;
};

/// An upper bound for what a new filter adds to EstimatedBytes().
constexpr size_t EstimatedFilterBytes(std::string_view key, uint8_t qos) {
  return 5 * key.size() + (qos > 0 ? 512 : 80);
}

/// The key in `filters` to which a key of `consumers` belongs.
std::string FilterKeyOf(std::string_view consumer_key);

/// Nobody resumes a clean session, so its filters with QoS 0 are left out, unless it is to be
/// `whole`, for an upgrade in place.
std::string Encode(const SessionRecord& record, bool whole = false);
/// Nothing: it is no session record.
std::optional<SessionRecord> DecodeSessionRecord(std::string_view json);

/// For a will that is in no record. Empty: there is none.
std::string EncodeWill(const std::optional<Will>& will);
std::optional<Will> DecodeWill(std::string_view json);

/// The times at which somebody has to act on a record, in Unix milliseconds.
struct Deadlines {
  static constexpr int64_t kNone = INT64_MAX;
  int64_t will = kNone;
  int64_t end = kNone;
};
/// `expiry_max_s` is the server's limit, or kNever.
Deadlines DeadlinesOf(const SessionRecord& record, uint32_t expiry_max_s);

/// Keeps a will that is due in the record while its sender stores it. If the sender does not save
/// the record again, a sweeper takes over after kWillClaimMs. The session lasts until then.
void ClaimWill(SessionRecord& record, Will will, int64_t now_ms);
inline constexpr int64_t kWillClaimMs = 20'000;
/// Few, because the messages that fill a store may go only with the session.
inline constexpr uint32_t kWillFailuresMax = 6;

/// What has to be done about a record that no connection has.
struct SweepPlan {
  bool saves = false;        // the changed record; the rest follows only if nobody else has saved
  std::optional<Will> will;  // is published
  bool cleans = false;       // its consumers and held messages are deleted
  bool removes = false;      // and then the record
};
/// Changes the record as the plan says.
SweepPlan Sweep(SessionRecord& record, int64_t now_ms, bool origin_is_gone, uint32_t expiry_max_s);
/// When Sweep() will have something to do, while the origin lives.
int64_t NextSweep(const SessionRecord& record, uint32_t expiry_max_s);

}  // namespace martlet::mqtt
