// Moves bytes between one socket and the session that understands them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "delivery/session.h"
#include "io/loop.h"
#include "shard/client/arrivals.h"
#include "transport/layer.h"

namespace martlet::transport {
class WebsocketFrames;
}  // namespace martlet::transport

namespace martlet::shard {

class Shard;

/// One connection's socket. Derived classes add the session of a client (client_connection.h), a
/// link (dialed_link.h) or a route (route_connection.h). There can be a layer between socket and
/// session.
///
///   socket ──> Decode ──> session ──> its output ──> Encode ──> wire ──> socket
///
///   open ──Close()──> flushing ──all sent──> lingering ──end of input, or time──> shut ──> gone
///     └──── nothing to send, or sending is what failed ────────────────────────────┘
///
/// Lingering: our side is closed, and further input is discarded for a moment. A close with unread
/// input would reset the connection and could take the last -ERR with it.
///
/// Ownership:  its shard owns it; it owns the descriptor, its derived part the session.
/// Thread:     its shard's, always.
/// Lifetime:   until both operations are answered; then the shard is told (ReapLater) and frees it
/// at
///             the end of the turn.
/// Invariants: at most one receive and one send in flight. While open and not paused, a receive is
///             armed. Bytes leave in the order of the session's output.
class Connection : public delivery::Transport {
 public:
  virtual ~Connection() = default;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// Sends, pauses or closes as the session requires. Called at the end of the turn.
  void Settle();
  /// A task of the layer has been run, see Shard::Offload.
  void FinishTask(transport::Layer::Task& task);
  /// Resumes the session after a pause, at the start of a turn.
  void Resume();
  /// Ends it without any more patience.
  void Abort();

  // For an upgrade.
  /// Whether the next binary can go on with its layers and its session.
  bool can_stay() const;
  /// Whether it has just come, and can probably stay once its handshake is over.
  virtual bool is_undecided() const { return false; }
  /// See Layer::ShrinkForExport(). REQUIRES: it can stay.
  bool ShrinkForExport() { return layered_ != nullptr && layered_->layer->ShrinkForExport(); }
  /// While it is set, nothing is received.
  void HoldInput(bool holds) {
    holds_input_ = holds;
    may_have_unread_input_ = true;
    session_.Touch();
  }
  /// Its socket outlasts an exec, unless the connection closes before.
  void KeepOpenOnExec();
  bool is_kept_open() const { return is_kept_open_; }
  /// Its session and its layers, which are of no use afterwards. REQUIRES: it can stay, and is
  /// still.
  virtual void Export(handover::Writer& out) { (void)out; }
  /// It receives and sends no more, for good.
  void Freeze();
  /// Whether the kernel has none of its operations.
  bool is_still() const { return !receive_.in_flight() && !send_.in_flight(); }

  delivery::Session& session() { return session_; }
  int descriptor() const final { return fd_.get(); }
  /// Its socket is in the shard's HangupWatch, from which it removes it at its end.
  void SetWatched() { is_watched_ = true; }

 protected:
  /// `session` is a member of the derived class: nothing is asked of it before Open().
  Connection(Shard& shard, base::UniqueFd fd, delivery::Session& session)
      : shard_(shard), fd_(std::move(fd)), session_(session) {}

  /// Before Open().
  void SetLayer(std::unique_ptr<transport::Layer> layer) {
    layered_ = std::make_unique<Layered>(std::move(layer), session_.core().pool);
  }
  /// After Open(), instead of SetLayer(): adds a layer on the side of the session.
  /// REQUIRES: !is_sending(), if it is the first.
  void PushLayer(std::unique_ptr<transport::Layer> layer);
  /// Whether output of the session waits, or is with the kernel.
  bool is_sending() const {
    return !session_.outbound().empty() || (layered_ == nullptr && send_.in_flight());
  }
  /// What the next binary needs to go on with the session.
  virtual handover::Features session_needs() const { return handover::kNotExportable; }
  /// For is_undecided(): whether a connection from that time may still be in its handshakes, and
  /// the next binary has the features that it is going to need.
  bool MayStayLater(uint64_t start_ns, handover::Features needs) const;
  /// The unsent output of a layer that is left out of the record. The session exports it before its
  /// own. Null: there is none.
  delivery::Outbound* plain_wire() {
    return layered_ == nullptr || layered_->layer->needs() != 0 ? nullptr : &layered_->wire;
  }
  /// With what they have encoded and the socket has not taken. REQUIRES: it can stay, and is still.
  [[gnu::cold]] void ExportLayers(handover::Writer& out);
  /// Before OpenHandedOver(). Returns the WebSocket among them, or null.
  [[gnu::cold]] transport::WebsocketFrames* ImportLayers(handover::Reader& in);
  /// Passes the output that waits to the layer. REQUIRES: there is one.
  void Encode();
  bool has_input_ended() const { return input_end_.has_value(); }
  /// Before Open(). The socket has no acknowledgements, and refuses output as soon as its peer has
  /// closed.
  void SetUnixSocket() { is_unix_ = true; }
  /// Its session pauses as a matter of course, so input that the peer sent before its close may be
  /// unread when a send fails.
  void ExpectUnreadInput() { may_have_unread_input_ = true; }
  /// For a peer that answers each packet in front of the last one, and would meet a reset.
  void LingerLonger() { lingers_longer_ = true; }
  /// Instead of Open(), for a socket that the previous binary has handed over. Nothing is read or
  /// sent before the first turn.
  void OpenHandedOver();
  /// Begins to receive.
  void Open();
  /// Unregisters the session from the shard, once. After that, only the socket has work left.
  virtual void LeaveBooks() = 0;
  /// Whether thousands of its kind may connect at once. The handshakes of others do not wait for
  /// theirs.
  virtual bool comes_in_waves() const { return false; }
  /// Logs why the layer has ended the connection.
  virtual void LogEnd(const transport::Layer::End& end);

  Shard& shard_;

 private:
  enum class State : uint8_t { kOpen, kFlushing, kLingering, kShut };

  struct Layered {
    Layered(std::unique_ptr<transport::Layer> its_layer, delivery::ChunkPool& pool)
        : layer(std::move(its_layer)), wire(pool) {}
    const std::unique_ptr<transport::Layer> layer;
    delivery::Outbound wire;                       // encoded output
    bool closed = false;                           // nothing is decoded or encoded any more
    bool has_answered = false;                     // a task has produced output
    std::shared_ptr<transport::Layer::Task> task;  // the layer holds its input until FinishTask()
    size_t held_bytes = 0;
  };
  // So much encoded output waits for the socket, and one message more. The rest waits in the
  // session, where it counts.
  static constexpr size_t kEncodedBytes = size_t{256} << 10;
  // Receiving pauses when so much input waits for a task of the layer.
  static constexpr size_t kHeldBytesMax = size_t{64} << 10;

  // A Unix socket takes at least so much whenever it wakes its sender. A longer send could refill
  // it unnoticed, and hide that the peer has read.
  static constexpr size_t kUnixSendBytesMax = size_t{256} << 10;

  static constexpr uint64_t kLingerMs = 500;
  static constexpr uint64_t kLongLingerMs = 5000;
  static constexpr uint64_t kLingerAtShutdownMs = 50;

  void OnReceive(const io::Completion& done);
  void Decode(std::string_view bytes);
  /// Passes the layer's two outputs to `decode`, and acts on the result.
  template <class Decoding>
  void Decoded(Decoding decode);
  void Offload();
  /// The output for the socket.
  delivery::Outbound& wire() { return layered_ == nullptr ? session_.outbound() : layered_->wire; }
  bool HasOutput() { return !wire().empty() || (layered_ != nullptr && !layered_->closed); }
  void OnSend(const io::Completion& done);
  void OnTimer();
  uint64_t PeerProgress() const final;
  bool HasPeerClosed() const final;
  bool PeerWentOn();

  void CloseOnExec();
  void BeginClose();
  /// Returns whether the layer has to write its end after the session's output.
  bool BeginLayerClose();
  void SettleInput();
  void SettleOutput();
  void SendSome();
  void LeaveSendToLoop();
  void OnSendFailed(int error);
  void OnFlushed();
  void Shut();
  void FinishIfAnswered();

  base::UniqueFd fd_;
  delivery::Session& session_;
  std::unique_ptr<Layered> layered_;          // null: the session's protocol is that of the socket
  std::unique_ptr<Arrivals::Watch> arrival_;  // null: nobody asks where its packets arrive
  State state_ = State::kOpen;
  bool is_unix_ = false;
  bool is_watched_ = false;
  bool lingers_longer_ = false;
  bool gone_ = false;
  bool holds_input_ = false;
  bool may_have_unread_input_ = false;  // because it has not read for a while
  bool is_kept_open_ = false;
  bool awaits_turn_ = false;                        // Resume() is pending
  std::optional<delivery::CloseReason> input_end_;  // the peer's end came; closes when worked off
  size_t sending_parts_ = 0;
  uint64_t peer_progress_ = 0;  // when the write deadline was last armed in full
  io::Operation receive_ = io::Operation::Bind<&Connection::OnReceive>(this);
  io::Operation send_ = io::Operation::Bind<&Connection::OnSend>(this);
  // While open or flushing: the write deadline. While lingering: its end.
  base::Timer timer_ = base::Timer::Bind<&Connection::OnTimer>(this);
};

}  // namespace martlet::shard
