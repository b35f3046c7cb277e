// What the shard and the delivery see of any connection's protocol.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "delivery/outbound.h"
#include "delivery/shard_core.h"
#include "handover/fields.h"
#include "proto/close_reason.h"

namespace martlet::delivery {

using proto::CloseReason;

/// Transfers a session's bytes; the shard's connection derives from it.
class Transport {
 public:
  /// -1: it has no socket.
  virtual int descriptor() const { return -1; }
  /// A number that changes when the peer takes bytes. It may cost a system call.
  virtual uint64_t PeerProgress() const { return 0; }
  /// Whether the peer has closed its side, which a paused session does not learn from its input. It
  /// may cost a system call.
  virtual bool HasPeerClosed() const { return false; }
  /// How often a session asks that, while its login waits for this server.
  static constexpr uint64_t kPeerCheckMs = 250;

 protected:
  ~Transport() = default;
};

/// Counts the messages that one connection has received and sent. Bytes are payload, headers
/// included.
struct Traffic {
  uint64_t in_msgs = 0;
  uint64_t in_bytes = 0;
  uint64_t out_msgs = 0;
  uint64_t out_bytes = 0;
  uint64_t last_out_ns = 0;  // when the last one went; 0: never
};

/// A time limit in milliseconds, at least one.
inline uint64_t ToMs(std::chrono::nanoseconds limit) {
  return static_cast<uint64_t>(std::max<int64_t>(1, limit / std::chrono::milliseconds(1)));
}

/// How long the socket may take to accept output before OnWriteDeadline() is called.
///
/// Source: docs/internals/spec/client-protocol.md section 8,
/// docs/internals/spec/cluster-behaviour.md section 12; reference flushOutbound,
/// handleWriteTimeout.
struct WriteLimit {
  std::chrono::nanoseconds deadline{0};
  bool whole = false;  // all that waits has to go (write_timeout: close); else any of it will do

  uint64_t deadline_ms() const { return ToMs(deadline); }
};

/// Why a session takes no input now.
enum class Wait : uint16_t {
  kRings = 1,       // a ring that it has sent to is full
  kStall = 2,       // a subscriber of its messages is slow
  kControl = 4,     // the control shard has to decide first
  kOthers = 8,      // it has had its share of the turn
  kShare = 16,      // the same, until the turn ends
  kRoute = 32,      // another server is behind with its messages
  kPicks = 64,      // an UNSUB waits for the messages that other shards have picked it for
  kHandover = 128,  // another binary is about to take over
  kStore = 256,     // an MQTT client waits for JetStream
};

/// The protocol of one connection: bytes in, output and requests out. It touches no socket: it
/// records requests (send, pause, close), and its shard acts on them at the end of the turn.
///
/// Ownership:  its transport owns it.
/// Thread:     its shard's, always.
/// Lifetime:   after Close() it takes no input; Detach() takes it out of the index. It may be freed
///             after that, but not in the middle of a delivery.
class Session {
 public:
  Session(ShardCore& core, Transport& transport)
      : core_(core), transport_(transport), outbound_(core.pool) {}
  virtual ~Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  /// Bytes from the peer, borrowed until it returns, or for as long as their memory is kept (null:
  /// it cannot be). While paused they are copied.
  virtual void OnBytes(std::string_view bytes, base::KeptMemory* memory) = 0;
  /// Resumes after a pause, with the retained input.
  virtual void OnResume() = 0;
  /// Removes the session's subscriptions and timers from the shard. Called once, on closing.
  virtual void Detach() = 0;
  /// Output is about to be sent: once for each touched session in a turn.
  virtual void PrepareOutput() {}
  /// It is to be called again when all has been sent, too.
  bool awaits_room() const { return awaits_room_; }

  /// The rings that it has waited for have room again.
  void OnRingsFree() { GoOn(Wait::kRings); }
  /// The socket missed the write deadline; `bytes` were in flight.
  void OnWriteDeadline(size_t chunks, size_t bytes);

  /// A line in the log that begins with the connection.
  virtual void Log(base::LogLevel level, std::string_view text) const = 0;
  bool Logs(base::LogLevel level) const { return core_.log.enabled(level); }

  /// Requests that the connection be closed; the first reason counts.
  void Close(CloseReason reason) {
    if (closing_) return;
    closing_ = true;
    close_reason_ = reason;
    Touch();
  }

  bool closing() const { return closing_; }
  CloseReason close_reason() const { return close_reason_; }
  /// No input wanted now: the transport stops receiving until it is over.
  bool paused() const { return waits_ != 0; }
  /// True once after a pause is over: OnResume() is due before any more input. The pause may have
  /// come and gone within one turn, so the transport must not rely on having seen it.
  bool TakeResumeDue() { return !paused() && std::exchange(resume_due_, false); }
  Outbound& outbound() { return outbound_; }
  const Outbound& outbound() const { return outbound_; }
  const Traffic& traffic() const { return traffic_; }
  ShardCore& core() const { return core_; }
  Transport& transport() const { return transport_; }

  virtual WriteLimit write_limit() const = 0;
  /// From the transport: a part of the output waits for the socket from now on. `wire` is what the
  /// socket gets: the session's output, or the encoded form of it.
  void SendBegins(const Outbound& wire) {
    ++core_.sends_in_flight;
    send_began_ms_ = core_.timers.now();
    if (backlog_began_ == 0) backlog_began_ = BacklogClock();
    if (owed_bytes_ > 0) return;
    owed_bytes_ = static_cast<uint32_t>(
        write_limit().whole ? std::min(wire.pending_bytes(), kWriteBytesMax) : 1);
    owed_since_ms_ = send_began_ms_;
  }
  /// The output no longer waits for the socket; `taken` bytes were sent.
  void SendEnds(size_t taken, Outbound& wire) {
    --core_.sends_in_flight;
    send_began_ms_ = kNoSend;
    Sent(taken, wire);
  }
  void Sent(size_t taken, Outbound& wire) {
    wire.Consume(taken);
    sent_bytes_ += taken;
    owed_bytes_ -= static_cast<uint32_t>(std::min<size_t>(owed_bytes_, taken));
    if (wire.pending_bytes() < kBacklogBytes) backlog_began_ = 0;
  }
  /// From the transport: the bytes still due get a new write deadline.
  void ExtendWriteLimit() { owed_since_ms_ = core_.timers.now(); }
  /// The bytes that the socket has accepted since the connection began.
  uint64_t sent_bytes() const { return sent_bytes_; }
  /// Milliseconds for which the socket has taken nothing; 0 while it does.
  uint64_t send_waits_ms() const {
    const uint64_t now = core_.timers.now();
    return now > send_began_ms_ ? now - send_began_ms_ : 0;
  }
  /// Milliseconds for which the bytes required by the write limit have been due; 0: none are.
  uint64_t write_owed_ms() const {
    return owed_bytes_ > 0 ? core_.timers.now() - owed_since_ms_ : 0;
  }

  /// Whether some output that was pending that long ago is still unsent.
  bool is_behind() const { return write_owed_ms() >= kBehindMs; }
  static constexpr uint64_t kBehindMs = 20;
  /// Milliseconds since it last had less than kBacklogBytes left after a send.
  uint32_t backlog_ms() const { return backlog_began_ == 0 ? 0 : BacklogClock() - backlog_began_; }
  uint32_t backlog_episode() const { return backlog_began_; }
  static constexpr size_t kBacklogBytes = size_t{64} << 10;
  /// From the transport: nothing will be sent any more, nor is a part on its way.
  void DropOutput();

  /// Whether the session must yield to others: see BeginShare.
  bool had_share() const { return core_.Steps() >= share_ends_; }
  /// How many steps its present share has in all.
  uint64_t share_steps() const { return share_steps_; }

  /// Messages have come from the peer.
  void CountIn(uint64_t messages, uint64_t bytes) {
    traffic_.in_msgs += messages;
    traffic_.in_bytes += bytes;
  }

  /// Takes no input any more, because another binary is about to take over.
  void Freeze() { Pause(Wait::kHandover); }
  bool is_frozen() const { return (waits_ & static_cast<uint16_t>(Wait::kHandover)) != 0; }
  /// Its traffic and its unsent output, which is gone afterwards. `wire` is what a layer has taken
  /// from that already. REQUIRES: no send is in flight.
  [[gnu::cold]] void ExportOutput(handover::Writer& out, Outbound* wire = nullptr);
  /// The session resumes in the first turn, with the input that was handed over.
  [[gnu::cold]] void ImportOutput(handover::Reader& in);

  /// For the shard: the session has been looked at.
  void ClearTouched() { touched_ = false; }
  /// Asks the shard to look at the session at the end of the turn: output, pause or close changed.
  void Touch() {
    if (touched_) return;
    touched_ = true;
    core_.touched.push_back(this);
  }

 protected:
  /// Takes no input until GoOn() has come for each reason.
  void Pause(Wait why) { SetWaits(waits_ | static_cast<uint16_t>(why)); }
  void GoOn(Wait why) { SetWaits(waits_ & ~static_cast<uint16_t>(why)); }

  /// The session takes input from now until EndShare(). Whatever it requests, other sessions wait
  /// no longer than its share; remaining work moves to the next turn. A session that did not finish
  /// its input last time waits until a turn has time for it.
  void BeginShare() {
    const uint64_t steps = core_.Steps();
    if (greedy_ && core_.shares.RoundEnds(steps)) return Pause(Wait::kShare);
    share_ends_ = core_.shares.Begin(*this, steps);
    share_steps_ = static_cast<uint32_t>(share_ends_ - steps);
  }
  void EndShare() {
    greedy_ = (waits_ & static_cast<uint16_t>(Wait::kShare)) != 0;
    GoOn(Wait::kShare);
  }
  /// Between two operations.
  void CheckShare() {
    if (had_share()) [[unlikely]]
      Pause(Wait::kShare);
  }

  /// A message did not fit into the ring of another shard. It waits, and so do the operations
  /// behind it, or a PONG would overtake it.
  /// Until the records that the outbox has just deferred are in their rings.
  void PauseForRings(bool is_route = false);
  /// For a session that ends.
  void ForgetRings();

  void CountOut(uint64_t messages, uint64_t bytes) {
    traffic_.out_msgs += messages;
    traffic_.out_bytes += bytes;
    traffic_.last_out_ns = core_.now_ns;
  }

  /// Closes a connection that has too much pending output, and reports it.
  void CloseAsSlow(std::string_view limit, uint64_t bytes_max);

  /// The counter of slow consumers for this kind of connection.
  virtual base::Counter& slow_count() const = 0;

  ShardCore& core_;
  bool awaits_room_ = false;

 private:
  // Never 0, and short enough for the padding above.
  uint32_t BacklogClock() const { return static_cast<uint32_t>(core_.timers.now()) | 1U; }
  void SetWaits(int waits) {
    const bool was_paused = paused();
    waits_ = static_cast<uint16_t>(waits);
    if (paused() == was_paused) return;
    resume_due_ = true;
    Touch();
  }

  static constexpr uint64_t kNoSend = UINT64_MAX;
  static constexpr size_t kWriteBytesMax = size_t{64} << 20;  // that of the reference's one write

  uint32_t backlog_began_ = 0;
  Transport& transport_;
  Outbound outbound_;
  uint64_t sent_bytes_ = 0;
  uint64_t send_began_ms_ = kNoSend;
  uint64_t owed_since_ms_ = 0;
  uint64_t share_ends_ = 0;
  uint32_t owed_bytes_ = 0;  // that the socket has to take within the write deadline
  uint32_t share_steps_ = 0;
  uint16_t waits_ = 0;   // a bit for each Wait
  bool greedy_ = false;  // its last share was not enough
  bool touched_ = false;
  bool closing_ = false;
  bool resume_due_ = false;
  CloseReason close_reason_ = CloseReason::kClientClosed;
  Traffic traffic_;  // beside what every delivery touches
};

}  // namespace martlet::delivery
