// The paths between the threads: one bounded ring for each ordered pair.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include <martlet/options.h>

#include "base/byte_ring.h"
#include "base/counter.h"
#include "base/memory_guard.h"
#include "base/pages.h"
#include "base/refusals.h"
#include "delivery/accounts.h"
#include "delivery/full_links.h"
#include "delivery/link_directory.h"

namespace martlet::delivery {

/// The size of each ring between two shards.
size_t RingBytes(unsigned shards, const Options& options);

/// Rings among S shards and the control shard, which is member number S.
///
/// Payloads that travel by reference take little room in a ring, and a small message may go to
/// thousands of subscribers. So this burden is counted separately: the receiver adds what it is
/// done with (release), and the sender compares that with what it has sent.
///
/// Each member has a word with a bit for each shard that has published for it, so that it visits
/// only those rings, and that of the control shard. A sender stores the tail and then sets its bit;
/// the receiver clears the bits and then loads the tails.
///
/// Sleep handshake: a member that wants to sleep calls MarkSleeping(), then HasWork(), and only
/// then sleeps. After publishing, a sender calls TakeSleeper(); true means that the member slept
/// and this sender alone must wake it. Both sides are sequentially consistent, so one of the two
/// sees the other.
///
///   sleeper:  flag = 1        load bits          publisher:  set bit          load flag
///   both loads seeing the old value would need a cycle in the one order of all four.
class Interconnect {
 public:
  Interconnect(unsigned shards, size_t ring_bytes, HugePages huge_pages = HugePages::kOff);
  ~Interconnect();  // when all members have ended: lets go of what they left in the rings

  unsigned shards() const { return members_ - 1; }
  unsigned members() const { return members_; }
  unsigned control() const { return members_ - 1; }
  /// The reserved huge pages of the rings.
  base::PoolPages pool() const;
  /// The largest record that is sure to fit into any empty ring.
  size_t record_bytes_max() const { return rings_[1]->record_bytes_max(); }
  base::ByteRing& ring(unsigned from, unsigned to) { return *rings_[from * members_ + to]; }
  const std::unique_ptr<base::ByteRing>* rings_from(unsigned from) const {
    return &rings_[size_t{from} * members_];
  }

  /// The burden (see BurdenOf) that this path's receiver has processed. Only it adds to this.
  uint64_t burden_done(unsigned from, unsigned to) const {
    return done_[from * members_ + to].bytes.load(std::memory_order_acquire);
  }
  void AddBurdenDone(unsigned from, unsigned to, uint64_t bytes) {
    std::atomic<uint64_t>& done = done_[from * members_ + to].bytes;
    done.store(done.load(std::memory_order_relaxed) + bytes, std::memory_order_release);
  }

  /// Shared by all members.
  Accounts& accounts() { return accounts_; }
  LinkDirectory& routes() { return routes_; }
  FullLinks& full_links() { return full_links_; }
  /// The same.
  base::MemoryGuard& memory() { return memory_; }
  /// Of connections. Those of streams are in jetstream::Directory.
  base::Refusals& refusals() { return refusals_; }

  /// The shards that have routes, and so want to hear of every change of the index.
  ///
  /// Who writes: each shard its own bit.
  /// Who reads:  every shard, after a change of its own.
  /// Order:      a shard sets its bit, then walks the index; a shard that changes the
  ///             index reads the bits afterwards. With a full fence between the two
  ///             steps on both sides, one of them sees the other: no change is missed by
  ///             both.
  std::atomic<uint64_t>& interest_listeners() { return interest_listeners_; }
  /// The same for the shards that have links to leaf nodes or hubs.
  std::atomic<uint64_t>& leaf_listeners() { return leaf_listeners_; }
  /// See session::FailoverHold. A route sets it before its interest leaves the index.
  std::atomic<uint64_t>& failover_until_ns() { return failover_until_ns_; }

  /// The classes of filters (PickFence::ClassOf) for which a shard may have made queue picks that
  /// are not yet published in its rings.
  ///
  /// Who writes: that shard, with release: once for each class in a turn, and 0 after publishing.
  /// Order:      it sets the bit, then reads a roster; a member's shard changes the roster, then
  ///             reads the bits (acquire). With a full fence on both sides, either the member is
  ///             not picked, or its shard knows whom to wait for.
  std::atomic<uint64_t>& picks(unsigned shard) { return flags_[shard].picks; }

  /// The shards that run streams: none without JetStream. Written before there are connections.
  uint64_t stream_shards() const { return stream_shards_.load(std::memory_order_relaxed); }
  void AddStreamShard(unsigned shard) {
    stream_shards_.fetch_or(uint64_t{1} << shard, std::memory_order_relaxed);
  }

  /// `shard` has changed the index and cannot say where. True: it has to send `to` a
  /// StreamInterestRecord without a text; false: its last one is still unread. Pairs with
  /// TakeUntoldInterest(), after which the receiver sees every change that sent no record.
  bool NoteUntoldInterest(unsigned shard, unsigned to) {
    const uint64_t bit = uint64_t{1} << shard;
    return (flags_[to].untold_interest.fetch_or(bit, std::memory_order_acq_rel) & bit) == 0;
  }
  void TakeUntoldInterest(unsigned shard, unsigned to) {
    flags_[to].untold_interest.fetch_and(~(uint64_t{1} << shard), std::memory_order_acq_rel);
  }

  /// Whether any filter ever had kCrowd subscriptions or more on this shard. If not, nobody has to
  /// count them for each message.
  bool IsCrowded(unsigned shard) const { return (crowded() >> shard & 1) != 0; }
  uint64_t crowded() const { return crowded_.load(std::memory_order_relaxed); }
  void MarkCrowded(unsigned shard) {
    if (!IsCrowded(shard)) crowded_.fetch_or(uint64_t{1} << shard, std::memory_order_relaxed);
  }
  static constexpr uint32_t kCrowd = 16;

  /// The output pending for slow readers, as reported by each shard; see OutputWatch.
  struct alignas(128) Backlog {
    base::Counter bytes;     // of memory; only the sum over all shards means something
    base::Counter furthest;  // the backlog of the client furthest behind; 0: none is behind
  };
  Backlog& backlog(unsigned shard) { return backlogs_[shard]; }
  /// Of all shards, as of a moment ago.
  uint64_t waiting_bytes() const;
  /// The same sum, to which each shard adds only large changes; see OutputWatch.
  std::atomic<int64_t>& rough_waiting_bytes() { return rough_waiting_bytes_; }

  void MarkSleeping(unsigned member) {
    flags_[member].sleeping.store(1, std::memory_order_seq_cst);
  }
  void MarkAwake(unsigned member) { flags_[member].sleeping.store(0, std::memory_order_relaxed); }
  bool HasWork(unsigned member) const {
    return flags_[member].senders.load(std::memory_order_seq_cst) != 0 ||
           (member != control() && rings_[control() * members_ + member]->HasWork());
  }

  /// REQUIRES: a full fence since the tail was stored.
  void AddSender(unsigned shard, unsigned to) {
    std::atomic<uint64_t>& senders = flags_[to].senders;
    const uint64_t bit = uint64_t{1} << shard;
    if ((senders.load(std::memory_order_seq_cst) & bit) == 0)
      senders.fetch_or(bit, std::memory_order_seq_cst);
  }
  uint64_t TakeSenders(unsigned member) {
    std::atomic<uint64_t>& senders = flags_[member].senders;
    if (senders.load(std::memory_order_seq_cst) == 0) return 0;
    return senders.exchange(0, std::memory_order_seq_cst);
  }

  /// True when the member slept; the caller must wake it.
  bool TakeSleeper(unsigned member) {
    std::atomic<int>& flag = flags_[member].sleeping;
    return flag.load(std::memory_order_seq_cst) != 0 &&
           flag.exchange(0, std::memory_order_seq_cst) != 0;
  }

 private:
  struct alignas(128) Flag {
    std::atomic<int> sleeping{0};
    std::atomic<uint64_t> senders{0};
    alignas(128) std::atomic<uint64_t> picks{0};
    alignas(128) std::atomic<uint64_t> untold_interest{0};
  };

  struct alignas(128) Done {
    std::atomic<uint64_t> bytes{0};
  };

  const unsigned members_;
  Accounts accounts_;
  LinkDirectory routes_;
  alignas(128) FullLinks full_links_;
  base::MemoryGuard memory_;
  base::Refusals refusals_;
  std::unique_ptr<Done[]> done_;
  std::vector<base::Pages> pages_;  // of the rings between shards, if they have huge pages
  std::vector<std::unique_ptr<base::ByteRing>> rings_;
  std::unique_ptr<Flag[]> flags_;
  std::unique_ptr<Backlog[]> backlogs_;
  alignas(128) std::atomic<uint64_t> interest_listeners_{0};
  std::atomic<uint64_t> leaf_listeners_{0};
  std::atomic<uint64_t> failover_until_ns_{0};
  std::atomic<uint64_t> crowded_{0};  // a bit for each shard; written once
  std::atomic<uint64_t> stream_shards_{0};
  alignas(128) std::atomic<int64_t> rough_waiting_bytes_{0};
};

}  // namespace martlet::delivery
