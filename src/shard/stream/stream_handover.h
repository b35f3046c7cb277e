// Takes the JetStream of one shard through an upgrade.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "base/fiber.h"
#include "base/timer_wheel.h"
#include "cluster/store_record.h"
#include "handover/fields.h"
#include "jetstream/host.h"
#include "jetstream/incoming.h"
#include "jetstream/upgrade/kept_memory.h"
#include "shard/stream/held_messages.h"

namespace martlet::shard {

class StreamPort;

/// Closes the engine and loads the next one while core traffic flows. Meanwhile the subscriptions
/// stay in the index as placeholders, and their messages are held. The next engine gets each
/// placeholder, with its number, when it subscribes to the same; the rest is dropped when it
/// serves.
///
/// A cancellation after the engine has closed loads the next one in the same process.
///
/// Ownership: its port's. It outlives the engine.
/// Thread:    the stream shard's.
/// Bound:     beyond kPauseBytes of held messages their publishers are paused, and beyond
///            kFullBytes the shard takes no more input until Freeze().
class StreamHandover {
 public:
  static constexpr size_t kPauseBytes = size_t{4} << 20;
  static constexpr size_t kFullBytes = size_t{64} << 20;
  /// For backups and restores to end. They need their clients' messages, so nothing is held yet.
  static constexpr uint64_t kBackupsMs = 3000;
  /// For other members to take over what this one leads.
  static constexpr uint64_t kLeadersMs = 3000;
  /// For the streams to finish what they have begun.
  static constexpr uint64_t kDrainMs = 10'000;
  /// For a stream that only this member has to be elected again.
  static constexpr uint64_t kElectionMs = 30'000;

  enum class Kind : uint8_t { kPlain, kShared, kAsClient };

  explicit StreamHandover(StreamPort& port);
  ~StreamHandover();
  StreamHandover(const StreamHandover&) = delete;
  StreamHandover& operator=(const StreamHandover&) = delete;

  // For the shard.
  /// Begins to close, unless it has. Returns whether Export() may follow.
  bool Close();
  /// Why Close() will not succeed; empty: it may.
  const std::string& failure() const { return failure_; }
  /// JetStream serves again, as soon as its disk allows.
  void Cancel();
  /// Connections bring no more, so all that is on its way must be taken.
  void Freeze() { is_frozen_ = true; }
  void Export(handover::Writer& out) const;
  /// Puts the subscriptions into the index. The streams are loaded after the commit.
  void Import(handover::Reader& in);

  // For the port.
  bool is_active() const { return phase_ != Phase::kServing; }
  bool holds() const { return phase_ >= Phase::kDraining; }
  bool is_full() const { return held_.bytes() > kFullBytes && !is_frozen_; }
  /// While there is no engine, or one that has not loaded yet.
  bool awaits_engine() const { return phase_ >= Phase::kGone && phase_ <= Phase::kLoading; }
  bool keeps_subscriptions() const { return phase_ >= Phase::kClosing && phase_ <= Phase::kGone; }
  jetstream::KeptMemory& memory() { return memory_; }
  /// For a limit that was measured at the start.
  std::optional<int64_t> max_store_bytes() const { return max_store_bytes_; }
  /// Returns false unless it loads the streams in the place of StreamPort::Open().
  bool Open(const cluster::StoreRecord& record);
  void Work();
  void Hold(uint64_t subscription, bool is_as_client, const jetstream::Incoming& message,
            jetstream::Sender sender);
  /// Calls `call` when JetStream serves again in this process. Only for the control shard, which
  /// has few requests under way.
  void Defer(std::function<void()> call) { deferred_.push_back(std::move(call)); }
  bool HasPlaceholder(subject::AccountId account, std::string_view subject) const {
    return placeholders_.contains({account, Kind::kPlain, subject});
  }
  /// Returns the number of a placeholder, which is the caller's subscription now; 0: there is none.
  uint64_t Claim(subject::AccountId account, std::string_view subject, Kind kind);

 private:
  enum class Phase : uint8_t {
    kServing,
    kMovingMemory,  // see KeptMemory::MoveBlock()
    kPreparing,     // streams flush, and backups end
    kMovingLeaders,
    kDraining,  // from here on messages are held
    kIdle,      // waits for the other stream shards
    kClosing,   // from here on only another engine can serve
    kClosed,
    kGone,  // after a cancellation, until the engines of all shards are
    kImported,
    kLoading,
    kResuming,
  };
  // The text is that of the subscription's filter.
  using Key = std::tuple<subject::AccountId, Kind, std::string_view>;

  /// Returns false if the phase has to wait.
  bool Advance();
  bool AdvanceToClosed();
  bool IsEngineReady() const;
  void Enter(Phase phase);
  void Prepare();
  bool WriteMemory();
  void Withdraw();
  void BeginRound();
  void Load();
  void Serve();
  Kind KindOf(uint64_t subscription) const;
  void OnTimer();

  StreamPort& port_;
  Phase phase_ = Phase::kServing;
  uint64_t entered_ms_ = 0;
  uint64_t round_ = 0;  // of the shards' agreement, when the engine went
  bool is_cancelled_ = false;
  bool is_frozen_ = false;
  std::string failure_;
  std::optional<int64_t> max_store_bytes_;
  std::string engine_state_;
  jetstream::KeptMemory memory_;
  HeldMessages held_;
  absl::flat_hash_set<std::pair<uint64_t, unsigned>> paused_;  // connections and their shards
  std::multimap<Key, uint64_t> placeholders_;                  // from kLoading on
  std::vector<std::function<void()>> deferred_;
  base::Fibers fibers_;
  base::FiberQueue polling_;
  base::Timer timer_ = base::Timer::Bind<&StreamHandover::OnTimer>(this);
};

}  // namespace martlet::shard
