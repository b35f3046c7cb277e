// Sends records to other threads without ever waiting for them.
#pragma once

#include <cstddef>
#include <deque>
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
    for (unsigned to = 0; to < interconnect_.members(); ++to) {
      if (to == self_ || !interconnect_.ring(self_, to).Publish()) continue;
      if (interconnect_.TakeSleeper(to)) wake(to);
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
    for (unsigned from = 0; from < interconnect_.members(); ++from) {
      if (from == self_) continue;
      base::ByteRing& ring = interconnect_.ring(from, self_);
      size_t count = 0;
      const uint64_t end = from == control ? control_end : ring.End();
      for (; count < records_max && ring.IsBefore(end); ++count) {
        const std::span<const char> record = ring.Front();
        if (record.data() == nullptr) break;
        const size_t burden = BurdenOf(record);
        handle(record);
        if (burden != 0) interconnect_.AddBurdenDone(from, self_, burden);
        ring.Pop(record);
      }
      if (count != 0) ring.Release();
      drained += count;
    }
    return drained;
  }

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
  void TakeBackLent();
  void TellStreams(unsigned to, subject::AccountId account, std::string_view filter);
  void Defer(unsigned to, const MessageRecord& record);
  char* Prepare(unsigned to, size_t record_bytes, size_t burden);

  Interconnect& interconnect_;
  const unsigned self_;
  std::vector<std::deque<std::string>> waiting_;  // by receiver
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
