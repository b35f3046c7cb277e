// Sends records to other threads without ever waiting for them.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fence.h"
#include "delivery/interconnect.h"
#include "delivery/shard_messages.h"

namespace martlet::delivery {

/// One member's side of the interconnect.
///
/// A record that finds its ring full, or too much work for the receiver on the way, goes to a queue
/// of this member, in order. The connection that sent it is to be paused until that queue is empty
/// (see deferred()): so it holds at most the records of one operation or run for each connection of
/// the shard, and what other shards send back meanwhile.
///
/// A stream shard may stop reading for its disk, and only its publishers may wait for that. A route
/// also carries other traffic, so once that shard has taken nothing for kStalledMs, messages of
/// routes queue up without a pause. Beyond kStalledBytesMax the route pauses again, because a slow
/// disk must not cost messages; only after kHungMs are they dropped.
///
/// Thread: its member's, always.
class ShardOutbox {
 public:
  /// The burden (see BurdenOf) on its way to one receiver, at most, give or take one message: bytes
  /// of shared payload, or copies for 2 ms.
  static constexpr uint64_t kBurdenMax = uint64_t{4} << 20;

  static constexpr uint64_t kStalledMs = 50;
  static constexpr uint64_t kHungMs = 2000;
  static constexpr size_t kStalledBytesMax = size_t{32} << 20;

  /// A bit for each receiver. With 64 shards, the control shard shares that of shard 0.
  using Receivers = uint64_t;

  ShardOutbox(Interconnect& interconnect, unsigned self);
  ~ShardOutbox();
  ShardOutbox(const ShardOutbox&) = delete;
  ShardOutbox& operator=(const ShardOutbox&) = delete;

  void Send(unsigned to, const MessageRecord& record);
  /// Encodes it only once. REQUIRES: it has no burden.
  void SendToEach(subject::ShardSet shards, const MessageRecord& record);
  template <class Record>
  void SendPlain(unsigned to, const Record& record) {
    SendBytes(to, {reinterpret_cast<const char*>(&record), sizeof record});
  }
  /// The same for a record with text behind it.
  void SendBytes(unsigned to, std::span<const char> record);

  /// Tells the other stream shards that the subscribers of a filter have changed. What
  /// does not fit into the ring is merged into one record for all filters.
  void TellStreams(subject::AccountId account, std::string_view filter);

  /// The largest record that is guaranteed to fit eventually.
  size_t record_bytes_max() const { return interconnect_.record_bytes_max(); }

  /// A view for the other shards of bytes in `memory`, which is kept until they have all let go.
  SharedPayload* Lend(std::string_view bytes, base::KeptMemory& memory);
  /// A copy for them.
  SharedPayload* Copy(std::string_view bytes);
  /// Keeps a received payload for as long as this shard needs it: see KeptHere.
  base::KeptMemory* Keep(SharedPayload& payload) { return KeptHere(payload, shared_bytes_held_); }

  /// Memory of shared payloads not yet read. A copy is added where it is made and subtracted where
  /// it is freed, so only the sum over all members, modulo 2^64, is meaningful.
  uint64_t shared_bytes_held() const { return shared_bytes_held_; }

  /// Moves waiting records into their rings as far as they fit.
  void FlushWaiting();
  /// True while records wait for room.
  bool blocked() const { return blocked_ != 0; }
  Receivers blocked_receivers() const { return blocked_; }
  /// The receivers for which records have begun to wait since ClearDeferred(). Their sender must
  /// not go on.
  Receivers deferred() const { return deferred_; }
  void ClearDeferred() { deferred_ = 0; }

  /// Call it after FlushWaiting(). Returns true when kStalledMs or kHungMs has just passed.
  bool WatchStreams(uint64_t now_ms);
  bool streams_stalled() const { return streams_ != Streams::kWorks; }
  /// The number of dropped messages since the last call.
  uint64_t TakeDropped() { return std::exchange(dropped_, 0); }

  /// Before another shard's roster is read; see Interconnect::picks.
  void NotePick(uint64_t filter_class) {
    if ((picks_ & filter_class) != 0) [[likely]]
      return;
    picks_ |= filter_class;
    interconnect_.picks(self_).store(picks_, std::memory_order_release);
    base::FullFence();
  }

  /// Makes everything sent visible; calls `wake(member)` for each receiver that slept.
  template <class Wake>
  void Publish(Wake&& wake) {
    if (!lent_.empty()) TakeBackLent();
    if (unpublished_ != 0 || is_control_unpublished_) {
      // The stores wait for their cache lines together.
      ForEachUnpublished([&](unsigned to) { RingTo(to).Publish(std::memory_order_release); });
      base::FullFence();
      ForEachUnpublished([&](unsigned to) {
        if (self_ != interconnect_.control()) interconnect_.AddSender(self_, to);
        if (interconnect_.TakeSleeper(to)) wake(to);
      });
      unpublished_ = 0;
      is_control_unpublished_ = false;
    }
    if (picks_ != 0 && (blocked_ & ~interconnect_.stream_shards()) == 0) {
      picks_ = 0;
      interconnect_.picks(self_).store(0, std::memory_order_release);
    }
  }

  /// Calls `handle(record bytes)` for received records, at most `records_max` per sender; returns
  /// their number. The bytes are valid until the handler returns.
  template <class Handle>
  size_t Drain(size_t records_max, Handle&& handle) {
    size_t drained = 0;
    // Room that is made here may be used at once: without an end this could go on for long. That of
    // the control shard, which comes last, is taken first: what it says of a connection must not
    // overtake messages that were published before.
    const unsigned control = interconnect_.control();
    const uint64_t control_end = self_ == control ? 0 : interconnect_.ring(control, self_).End();
    for (uint64_t left = interconnect_.TakeSenders(self_); left != 0; left &= left - 1) {
      const unsigned from = subject::FirstOf(left);
      const size_t count =
          DrainRing(from, interconnect_.ring(from, self_).End(), records_max, handle);
      if (count == records_max) interconnect_.AddSender(from, self_);
      drained += count;
    }
    if (self_ != control && interconnect_.ring(control, self_).IsBefore(control_end))
      drained += DrainRing(control, control_end, records_max, handle);
    return drained;
  }

  struct Totals {
    uint64_t records = 0;
    uint64_t bytes = 0;
  };
  /// Since the start.
  const Totals& drained() const { return drained_; }

  Interconnect& interconnect() { return interconnect_; }
  unsigned self() const { return self_; }

 private:
  enum class Streams : uint8_t { kWorks, kStalled, kHung };
  struct Lent {
    SharedPayload* payload;
    base::KeptMemory* memory;
  };
  static Receivers BitOf(unsigned member) { return Receivers{1} << member % 64; }
  bool IsStreams(unsigned member) const {
    return member != interconnect_.control() &&
           (BitOf(member) & interconnect_.stream_shards()) != 0;
  }
  template <class Each>
  void ForEachUnpublished(Each each) const {
    for (uint64_t left = unpublished_; left != 0; left &= left - 1) each(subject::FirstOf(left));
    if (is_control_unpublished_) each(interconnect_.control());
  }
  template <class Handle>
  size_t DrainRing(unsigned from, uint64_t end, size_t records_max, Handle& handle) {
    base::ByteRing& ring = interconnect_.ring(from, self_);
    size_t count = 0;
    for (; count < records_max && ring.IsBefore(end); ++count) {
      const std::span<const char> record = ring.Front();
      if (record.data() == nullptr) break;
      const size_t burden = BurdenOf(record);
      handle(record);
      if (burden != 0) interconnect_.AddBurdenDone(from, self_, burden);
      drained_.bytes += record.size();
      ring.Pop(record);
    }
    if (count != 0) ring.Release();
    drained_.records += count;
    return count;
  }
  base::ByteRing& RingTo(unsigned to) const { return *rings_[to]; }
  bool HasWaiting(unsigned to) const { return blocked_ != 0 && !waiting_[to].empty(); }
  void Commit(unsigned to);
  void TakeBackLent();
  void TellStreams(unsigned to, subject::AccountId account, std::string_view filter);
  [[gnu::noinline]] void Defer(unsigned to, const MessageRecord& record);
  char* Prepare(unsigned to, size_t record_bytes, size_t burden);

  Interconnect& interconnect_;
  const unsigned self_;
  const std::unique_ptr<base::ByteRing>* const rings_;  // by receiver
  std::vector<std::deque<std::string>> waiting_;        // by receiver
  subject::ShardSet unpublished_ = 0;                   // whose rings have committed records
  bool is_control_unpublished_ = false;
  Totals drained_;
  Receivers blocked_ = 0;
  Receivers deferred_ = 0;
  size_t stream_bytes_ = 0;       // that wait for stream shards, with shared payloads
  uint64_t stream_stuck_ms_ = 0;  // since when it has taken none of them, plus 1; 0: unknown
  Streams streams_ = Streams::kWorks;
  uint64_t dropped_ = 0;
  uint64_t picks_ = 0;  // this member's copy of Interconnect::picks
  std::vector<Lent> lent_;
  uint64_t shared_bytes_held_ = 0;
  std::vector<uint64_t> burden_sent_;  // by receiver
};

}  // namespace martlet::delivery
