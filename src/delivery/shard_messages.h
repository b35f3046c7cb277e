// The records that shards exchange, and their encoding in a ring.
#pragma once

#include <atomic>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "delivery/message.h"
#include "delivery/origin.h"
#include "subject/match_result.h"

namespace martlet::delivery {

/// The first byte of every record.
enum class RecordKind : uint8_t {
  kMessage,    // for all plain subscriptions of the receiving shard
  kQueuePick,  // for one member of a queue group there
  kBounce,     // ... that was not there any more: back to the publisher's shard
  kOrphan,     // the same, because the connection of that member broke
  kFence,      // see PickFence
  kStall,      // the publisher is too fast for a subscriber of the sending shard
  kHold,       // ... for another server, behind a route of the sending shard: it has to wait
  kRelease,    // ... and may go on
  kRouted,     // for the servers behind some routes of the receiving shard
  kInterest,   // the interest of the sending shard's clients has changed
  kBarrier,    // a client asks whether all of that is known to other servers
  kBarrierDone,
  kRouteFence,      // between a stream shard and a shard with routes
  kStreamInterest,  // for a stream shard: the subscribers of a filter have changed
  kStreamCall,      // the same: another one has left it a call
  kTrace,           // a shard's part in a traced message, and back
  kPeerInterest,    // the interest behind a route or a link has changed (leaf_board.h)
  // The rest is between the shards and the control shard (shard/control_messages.h).
  kAdopt,
  kListen,
  kStopListening,
  kListenerClosed,
  kLameDuck,
  kCloseOne,
  kStop,
  kClientsGone,
  kStopRoutes,
  kStopped,
  kSettings,
  kSettingsTaken,
  kCloseSurplus,
  kPulse,
  kSnapshot,  // the monitor's question, and the answer
  kAdoptRoute,
  kRouteAction,
  kRouteEvent,
  kCheckPassword,  // a client's, and the answer (client_login.h)
  kPasswordChecked,
  kLayerTask,       // a part of a TLS handshake, and back
  kSystemRequest,   // of the system account, and the answer (system_requests.h)
  kClientsChanged,  // of an account (system_events.h)
  kAccounts,        // new versions of accounts
  kAccountsTaken,
  kLookUpAccount,  // for the resolver, and the answer (account_lookup.h)
  kResolver,       // a message between the resolver and the system account
  kAdoptLeaf,      // for links to leaf nodes and hubs (leaf/events.h)
  kLeafEvent,
  kCloseLeaf,
  kHandover,      // a step of an upgrade, and the answer (shard/handover_record.h)
  kAdoptGateway,  // for gateways (shard/peer/gateway_records.h)
  kGatewayAction,
  kGatewayRelay,
  kGatewayEvent,
};

/// Payloads too large for a ring, shared by the records that carry them: a copy of their own, or a
/// view of memory that the sending shard keeps meanwhile (ShardOutbox::Lend).
///
/// Who writes: its creator, before sending it.
/// Lifetime:   the last holder frees it, on any shard.
class SharedPayload {
 public:
  static SharedPayload* Copy(std::string_view bytes);
  static SharedPayload* View(std::string_view bytes);
  std::string_view bytes() const { return bytes_; }
  bool is_copy() const { return bytes_.data() == reinterpret_cast<const char*>(this + 1); }
  void Acquire() { references_.fetch_add(1, std::memory_order_relaxed); }
  /// Returns the number of copied bytes that were freed: 0 while other references remain.
  size_t Release();
  /// Whether all other holders have released it and stopped reading its bytes.
  bool is_last() const { return references_.load(std::memory_order_acquire) == 1; }

 private:
  explicit SharedPayload(std::string_view bytes) : bytes_(bytes) {}
  std::atomic<uint32_t> references_{1};
  std::string_view bytes_;  // of a copy: behind this object
};

/// Keeps a shared payload on one shard, with a plain count: takes over the caller's reference and
/// releases it when no local holder remains. If that frees a copy, its size is subtracted from
/// `total`.
base::KeptMemory* KeptHere(SharedPayload& payload, uint64_t& total);

/// A message or a run between shards.
///
/// Up to kInlineBytesMax, or where a run's memory cannot be kept, payloads travel in the ring; else
/// by reference.
struct MessageRecord {
  static constexpr size_t kInlineBytesMax = 4096;

  RecordKind kind = RecordKind::kMessage;
  uint64_t publisher = 0;       // client id, on the shard that sent the record first
  subject::ShardSet tried = 0;  // kQueuePick, kBounce: shards that had no member left
  uint8_t publisher_shard = 0;
  uint32_t copies = 0;  // that the receiver makes, if it is known that there are many
  // A pick has the number of messages that its client has published, or Source::passed_rank, in
  // place of `as_of`, and the member that it is reserved for (MemberConditions::id) in place of
  // `route`.
  uint64_t as_of = 0;           // of the match that sent it here (subject_index.h, Beginnings)
  subject::RouteKey route = 0;  // kRouted
  uint64_t read_ns = 0;         // when the turn began that has sent it
  Origin origin = Origin::kClient;
  std::string_view queue;  // kQueuePick, kBounce; kRouted: all groups, a blank between two
  Message message;
  SharedPayload* shared = nullptr;  // holds the payloads when they are not inline
  subject::PassedFilters passed;    // kMessage, kQueuePick

  size_t EncodedBytes() const;
  /// The same as BurdenOf() of the encoded record.
  size_t Burden() const;
  /// REQUIRES: `to` is aligned to 8 bytes, as is `from` below.
  void Encode(char* to) const;
  /// Views point into `from` or the shared payload.
  static MessageRecord Decode(std::span<const char> from);
};

/// What most records are: a kMessage with one small message, and no field that is rarely set. It
/// decodes in half the time.
struct SimpleRecord {
  Message message;
  Source source;
  subject::PassedFilters passed;
  uint64_t read_ns;

  static bool Is(std::span<const char> record);
  static SimpleRecord Decode(std::span<const char> from);
};

/// See PickFence.
struct FenceRecord {
  RecordKind kind = RecordKind::kFence;
  bool is_response = false;
  uint8_t shard = 0;  // the sender
  uint64_t round = 0;
};

/// Ask for a pause of a publisher.
struct StallRecord {
  RecordKind kind = RecordKind::kStall;
  uint32_t milliseconds = 0;
  uint64_t publisher = 0;
  bool for_each_mib = false;
};

/// Holds a publisher when a route has no room, or releases it when there is room again.
struct HoldRecord {
  RecordKind kind = RecordKind::kHold;
  uint64_t publisher = 0;
};

/// Tells the messages that a route has held back from those that its peer sends from now on. The
/// answers travel in one ring with those messages.
struct RouteFenceRecord {
  enum class Step : uint8_t {
    kAsk,            // send a PING on each route
    kAwaited,        // ... done for this one
    kPassed,         // its PONG has come, or it has closed; for route 0: all are kAwaited
    kAskGateway,     // send a PING on the gateway whose RouteKey is `route`
    kGatewayPassed,  // its PONG has come, or it has closed
  };

  RecordKind kind = RecordKind::kRouteFence;
  Step step = Step::kAsk;
  unsigned shard = 0;  // of the sender
  uint64_t fence = 0;
  uint64_t route = 0;  // its Source::id
};

/// A pinned filter whose interest has grown or shrunk; the receiver unpins it.
struct InterestRecord {
  RecordKind kind = RecordKind::kInterest;
  subject::Filter* filter = nullptr;
};

/// For a stream shard: the subscribers of a filter have changed. Its text follows. Without a
/// text it stands for any number of filters: see Interconnect::NoteUntoldInterest.
struct StreamInterestRecord {
  RecordKind kind = RecordKind::kStreamInterest;
  uint8_t shard = 0;
  subject::AccountId account = subject::kGlobalAccount;
};

/// See Barriers.
struct BarrierRecord {
  RecordKind kind = RecordKind::kBarrier;
  uint8_t origin = 0;  // shard of the client
  bool asks_routes = true;
  bool asks_gateways = false;  // also those of the routes' peers
  subject::AccountId account = 0;
  uint64_t request = 0;
};
struct BarrierDoneRecord {
  RecordKind kind = RecordKind::kBarrierDone;
  uint32_t routes = 0;  // that have answered
  uint64_t request = 0;
};

/// See session::Tracer. The receiver owns the part.
struct TraceRecord {
  struct Part {
    virtual ~Part() = default;
  };
  RecordKind kind = RecordKind::kTrace;
  Part* part = nullptr;
};

inline RecordKind KindOf(std::span<const char> record) {
  return static_cast<RecordKind>(record.front());
}

/// What a record costs its receiver beside its place in the ring: the bytes of the shared payload
/// that it refers to, and kBytesOfCopy for each of its copies, which take about as long as that.
size_t BurdenOf(std::span<const char> record);
inline constexpr size_t kBytesOfCopy = 128;

/// Releases the resources of an undelivered record at shutdown, when it will never be read.
void DiscardRecord(std::span<const char> record);

/// Plain structs that begin with their kind travel as they are.
template <class Record>
Record DecodePlain(std::span<const char> from) {
  Record record;
  std::memcpy(&record, from.data(), sizeof record);
  return record;
}

}  // namespace martlet::delivery
