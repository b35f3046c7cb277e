// Chooses the shard for a new connection.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

namespace martlet::shard {

/// A shared tally of each shard's load, used to choose the least loaded one.
///
/// Who writes: Admit, by the shard that accepts; Leave and SetBusy, by the shard itself.
/// Who reads:  Admit. All relaxed: a choice made on a slightly old tally is still a good one.
class Placement {
 public:
  /// `shards` in all, of which the first `open` take connections.
  Placement(unsigned shards, unsigned open);
  explicit Placement(unsigned shards) : Placement(shards, shards) {}

  /// The number of shards that take connections.
  unsigned open_shards() const { return shards_; }

  /// Counts a connection in; `*over_limit` says whether it is one too many. Returns its shard:
  /// the least loaded one, or `preferred` unless that has over 1.5 times its load and a connection
  /// more.
  unsigned Admit(int64_t connections_max, bool* over_limit,
                 std::optional<unsigned> preferred = std::nullopt);
  void Leave(unsigned shard);
  /// Counts a client that the binary before an upgrade has admitted.
  void Keep(unsigned shard);
  /// The same for a link to a leaf node or a hub, which is load, but does not count for the limit.
  unsigned AdmitLink(std::optional<unsigned> preferred = std::nullopt);
  void LeaveLink(unsigned shard);
  /// A connection that came by Admit() has turned out to be a link.
  void TurnIntoLink(unsigned shard);

  /// The share of time that the shard was at work lately, in permille.
  void SetBusy(unsigned shard, uint32_t permille);

  /// All shards run out of descriptors together; one of them says so, once in `pause_ms`.
  bool MayReportAcceptError(uint64_t now_ms, uint64_t pause_ms) {
    return MayReport(next_accept_error_ms_, now_ms, pause_ms);
  }
  /// The same for turns that lasted too long: once a minute.
  bool MayReportLongTurn(uint64_t now_ms) {
    constexpr uint64_t kPauseMs = 60'000;
    return MayReport(next_long_turn_ms_, now_ms, kPauseMs);
  }

  /// Whether another TLS handshake may begin, with at most `limit` in a second; 0 means no limit.
  /// The first handshake opens a window of one second.
  bool AdmitHandshake(uint64_t now_ms, int64_t limit);
  /// Those that were refused since the last call.
  int64_t TakeRefusedHandshakes() { return refused_.exchange(0, std::memory_order_relaxed); }

  /// Those that count for max_connections.
  int64_t clients() const { return total_.load(std::memory_order_relaxed); }
  int64_t clients(unsigned shard) const {
    return connections(shard) - loads_[shard].links.load(std::memory_order_relaxed);
  }
  /// Clients and links.
  int64_t connections() const { return clients() + links_.load(std::memory_order_relaxed); }
  int64_t connections(unsigned shard) const {
    return loads_[shard].connections.load(std::memory_order_relaxed);
  }
  uint64_t NextClientId() { return next_client_id_.fetch_add(1, std::memory_order_relaxed); }
  uint64_t next_client_id() const { return next_client_id_.load(std::memory_order_relaxed); }
  void set_next_client_id(uint64_t id) { next_client_id_.store(id, std::memory_order_relaxed); }

 private:
  unsigned Place(int64_t present, std::optional<unsigned> preferred);
  static bool MayReport(std::atomic<uint64_t>& next_ms, uint64_t now_ms, uint64_t pause_ms);

  // The reference's own internal connections take the numbers before.
  static constexpr uint64_t kFirstClientId = 5;

  struct alignas(64) Load {
    std::atomic<int64_t> connections{0};
    std::atomic<int64_t> links{0};  // of them
    std::atomic<uint32_t> busy_permille{0};
  };
  const unsigned shards_;
  std::unique_ptr<Load[]> loads_;
  alignas(64) std::atomic<int64_t> total_{0};  // without links
  std::atomic<int64_t> links_{0};
  std::atomic<uint64_t> next_client_id_{kFirstClientId};
  std::atomic<uint64_t> next_accept_error_ms_{0};
  std::atomic<uint64_t> next_long_turn_ms_{0};
  std::atomic<uint64_t> handshakes_since_ms_{0};
  std::atomic<int64_t> handshakes_{0};
  std::atomic<int64_t> refused_{0};
};

}  // namespace martlet::shard
