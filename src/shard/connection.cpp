#include "shard/connection.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <sys/socket.h>
#include <utility>

#include "base/check.h"
#include "base/unix_socket.h"
#include "handover/record_file.h"
#include "io/send_now.h"
#include "io/tcp_progress.h"
#include "shard/shard.h"
#include "transport/layer_import.h"
#include "transport/layer_stack.h"

namespace martlet::shard {

using delivery::CloseReason;

namespace {

// Shortens the parts to `bytes` in all, and returns how many remain.
size_t CutParts(std::span<iovec> parts, size_t bytes) {
  size_t count = 0;
  for (; count < parts.size() && bytes > 0; ++count) {
    parts[count].iov_len = std::min(parts[count].iov_len, bytes);
    bytes -= parts[count].iov_len;
  }
  return count;
}

}  // namespace

void Connection::Open() {
  arrival_ = shard_.arrivals().NewWatch(fd_.get());
  if (layered_ != nullptr) {
    layered_->layer->Open([this](std::string_view first) { layered_->wire.Append(first); });
    Offload();
  }
  shard_.loop().Receive(receive_, fd_.get());
}

void Connection::OpenHandedOver() {
  may_have_unread_input_ = true;
  arrival_ = shard_.arrivals().NewWatch(fd_.get());
  session_.Touch();
}

bool Connection::can_stay() const {
  if (state_ != State::kOpen) return false;
  const handover::Features needs =
      session_needs() | (layered_ == nullptr ? 0 : layered_->layer->needs());
  return (needs & ~shard_.handover().features()) == 0;
}

bool Connection::MayStayLater(uint64_t start_ns, handover::Features needs) const {
  // A round trip to a distant peer. One that stays silent must not hold up an upgrade.
  constexpr uint64_t kHandshakesNs = 250'000'000;
  return !session_.closing() && (needs & ~shard_.handover().features()) == 0 &&
         shard_.context().now_ns < start_ns + kHandshakesNs;
}

void Connection::ExportLayers(handover::Writer& out) {
  if (layered_ == nullptr || layered_->layer->needs() == 0) return;
  const handover::Writer::Group group(out);
  {
    const handover::Writer::Group layers(out);
    layered_->layer->Export(out);
  }
  // The session may still hold input from before the peer's close.
  out.Flag(layered_->closed);
  const handover::Writer::Group unsent(out);
  layered_->wire.Export(out);
}

transport::WebsocketFrames* Connection::ImportLayers(handover::Reader& in) {
  handover::Reader fields = in.Group();
  handover::Reader layers = fields.Group();
  transport::ImportedLayers imported = transport::ImportLayers(layers, shard_.context().s2);
  if (imported.layer == nullptr) return nullptr;
  SetLayer(std::move(imported.layer));
  layered_->closed = fields.Flag();
  if (layered_->closed) input_end_ = CloseReason::kClientClosed;
  for (handover::Reader unsent = fields.Group(); unsent.more();)
    layered_->wire.Append(unsent.Text());
  return imported.websocket;
}

void Connection::KeepOpenOnExec() {
  is_kept_open_ = true;
  handover::KeepOpen(std::array{fd_.get()});
}

void Connection::CloseOnExec() {
  if (std::exchange(is_kept_open_, false)) handover::CloseOnExec({fd_.get()});
}

void Connection::Freeze() {
  session_.Freeze();
  shard_.loop().Cancel(receive_);
  shard_.loop().Cancel(send_);
}

void Connection::PushLayer(std::unique_ptr<transport::Layer> layer) {
  if (layered_ == nullptr) SetLayer(std::make_unique<transport::LayerStack>());
  static_cast<transport::LayerStack&>(*layered_->layer)
      .Push(std::move(layer), [this](std::string_view first) { layered_->wire.Append(first); });
  Offload();
  session_.Touch();
}

void Connection::OnReceive(const io::Completion& done) {
  if (done.result > 0) {
    if (is_watched_) shard_.hangups().OnInput(fd_.get());
    if (state_ != State::kOpen) return;
    if (arrival_ != nullptr) arrival_->OnInput(done.data.size());
    if (layered_ != nullptr) return Decode(done.data);
    return session_.OnBytes(done.data, done.memory);
  }
  // The receive has ended: by the peer, by an error, or because we cancelled it for a pause.
  if (done.result != -ECANCELED) {
    // Not the end yet: a paused session may still hold input from before it.
    input_end_ = done.result == 0 ? CloseReason::kClientClosed : CloseReason::kReadError;
  }
  if (state_ == State::kOpen) {
    session_.Touch();
  } else if (state_ == State::kLingering) {
    if (!input_end_) return shard_.loop().Receive(receive_, fd_.get());
    Shut();
  }
  FinishIfAnswered();
}

void Connection::Decode(std::string_view bytes) {
  if (layered_->closed || session_.closing()) return;
  if (layered_->task != nullptr) {
    layered_->held_bytes += bytes.size();
    session_.Touch();
  }
  Decoded([&](auto plain, auto wire) { return layered_->layer->Decode(bytes, plain, wire); });
}

void Connection::FinishTask(transport::Layer::Task& task) {
  if (state_ != State::kOpen || layered_->closed) return;
  layered_->task = nullptr;
  layered_->held_bytes = 0;
  session_.Touch();
  Decoded([&](auto plain, auto wire) {
    return layered_->layer->Finish(task, plain, [&](std::string_view answer) {
      layered_->has_answered = true;
      wire(answer);
    });
  });
}

void Connection::Offload() {
  auto task = layered_->layer->TakeTask();
  if (task == nullptr) return;
  using Lane = transport::Layer::Task::Lane;
  task->lane = !comes_in_waves()        ? Lane::kServer
               : layered_->has_answered ? Lane::kBegun
                                        : Lane::kNew;
  layered_->task = task;
  shard_.Offload(*this, std::move(task));
}

template <class Decoding>
void Connection::Decoded(Decoding decode) {
  delivery::Outbound& wire = layered_->wire;
  const std::optional<transport::Layer::End> end =
      decode([this](std::string_view plain) { session_.OnBytes(plain, nullptr); },
             [&wire](std::string_view encoded) { wire.Append(encoded); });
  if (!wire.empty()) session_.Touch();
  if (!end) {
    Offload();
    const bool is_idle = wire.empty() && !send_.in_flight();
    if (is_idle && layered_->layer->is_transparent()) layered_.reset();
    return;
  }
  // What the session still has to say comes too late, unless it has found a fault first.
  layered_->closed = !session_.closing() || end->reason != CloseReason::kReadError;
  if (!end->error.empty()) LogEnd(*end);
  if (end->reason != CloseReason::kClientClosed) return session_.Close(end->reason);
  // Like the end of the socket: a paused session may still hold input from before it.
  input_end_ = end->reason;
  session_.Touch();
}

void Connection::LogEnd(const transport::Layer::End& end) {
  if (session_.Logs(end.level)) session_.Log(end.level, end.error);
}

// Once the session has ended and all of it is encoded, the layer ends, too.
void Connection::Encode() {
  if (layered_->closed) return;
  delivery::Outbound& plain = session_.outbound();
  delivery::Outbound& wire = layered_->wire;
  const auto append = [&wire](std::string_view encoded) { wire.Append(encoded); };
  const bool is_open = layered_->layer->is_open();
  while (is_open && !plain.empty() && wire.pending_bytes() < kEncodedBytes) {
    std::array<iovec, io::Loop::kSendPartsMax> parts;
    const size_t count = plain.Gather(parts, kEncodedBytes);
    size_t bytes = 0;
    for (size_t i = 0; i < count; ++i) bytes += parts[i].iov_len;
    layered_->layer->Encode(std::span(parts).first(count), append);
    plain.Consume(bytes);
  }
  if (state_ != State::kFlushing || (is_open && !plain.empty())) return;
  layered_->closed = true;
  layered_->layer->Close(session_.close_reason(), append);
}

void Connection::OnSend(const io::Completion& done) {
  session_.SendEnds(done.result > 0 ? static_cast<size_t>(done.result) : 0, wire());
  if (done.result > 0) {
    if (is_unix_) peer_progress_ = UINT64_MAX;  // it has read, whatever the next send leaves unread
    session_.Touch();
  } else if (done.result != -ECANCELED || !session_.is_frozen()) {
    OnSendFailed(-done.result);
  }
  FinishIfAnswered();
}

void Connection::OnSendFailed(int error) {
  const bool has_peer_closed = error == EPIPE || error == ECONNRESET;
  if (state_ == State::kOpen && has_peer_closed && (is_unix_ || may_have_unread_input_)) {
    // A client that publishes and closes at once must be heard to its end. Over TCP it usually is,
    // because the first sends after its close still succeed.
    session_.Sent(wire().pending_bytes(), wire());
    session_.Touch();
  } else if (state_ == State::kOpen) {
    session_.Close(CloseReason::kWriteError);
  } else if (state_ == State::kFlushing) {
    Shut();
  }
}

void Connection::Settle() {
  if (state_ == State::kOpen && session_.closing()) BeginClose();
  if (state_ == State::kOpen) SettleInput();
  if (state_ == State::kOpen || state_ == State::kFlushing) SettleOutput();
}

void Connection::SettleInput() {
  if (session_.paused()) {
    if (receive_.in_flight()) shard_.loop().Cancel(receive_);
    return;
  }
  // What came before the pause took hold is worked off first; only then there is room for more.
  if (session_.TakeResumeDue()) {
    awaits_turn_ = true;
    shard_.ResumeLater(*this);
  }
  if (awaits_turn_) {
    // Where many wait, that may take long.
    if (shard_.ManyAwaitTurns() && receive_.in_flight()) shard_.loop().Cancel(receive_);
    return;
  }
  if (layered_ != nullptr && layered_->task != nullptr) {
    // Messages may have come with the end of the handshake, so the end of the input waits.
    if (layered_->held_bytes > kHeldBytesMax && receive_.in_flight())
      shard_.loop().Cancel(receive_);
    return;
  }
  if (input_end_) return session_.Close(*input_end_);
  if (holds_input_) [[unlikely]]
    return shard_.loop().Cancel(receive_);
  if (!receive_.in_flight()) shard_.loop().Receive(receive_, fd_.get());
}

void Connection::Resume() {
  awaits_turn_ = false;
  if (state_ != State::kOpen || session_.closing()) return;
  session_.OnResume();
  session_.Touch();
}

void Connection::SettleOutput() {
  if (send_.in_flight() || session_.is_frozen()) return;
  session_.PrepareOutput();
  if (layered_ != nullptr) Encode();
  if (!wire().empty()) {
    if (shard_.sends_itself()) {
      SendSome();
    } else {
      LeaveSendToLoop();
    }
  }
  if (state_ == State::kFlushing && !HasOutput()) OnFlushed();
}

// Nearly always the socket takes all of it at once; an answer would only cost another turn.
void Connection::SendSome() {
  delivery::Outbound& outbound = wire();
  std::array<iovec, io::Loop::kSendPartsMax> parts;
  const size_t count = outbound.Gather(parts, shard_.tuning().send_bytes_max);
  const std::span<const iovec> gathered = std::span(parts).first(count);
  size_t wanted = 0;
  for (const iovec& part : gathered) wanted += part.iov_len;
  const ssize_t sent = shard_.loop().TrySend(fd_.get(), gathered);
  if (sent < 0 && !io::IsForLater(sent)) return OnSendFailed(static_cast<int>(-sent));
  if (sent > 0) session_.Sent(static_cast<size_t>(sent), outbound);
  if (outbound.empty()) {
    if (session_.awaits_room() || !session_.outbound().empty()) session_.Touch();
    return;
  }
  // The socket may take more, but the others come first; or it is full.
  if (sent > 0 && static_cast<size_t>(sent) == wanted) return shard_.SettleLater(*this);
  LeaveSendToLoop();
}

void Connection::LeaveSendToLoop() {
  std::array<iovec, io::Loop::kSendPartsMax> parts;
  sending_parts_ = wire().Gather(parts, shard_.tuning().send_bytes_max);
  if (is_unix_)
    sending_parts_ = CutParts(std::span(parts).first(sending_parts_), kUnixSendBytesMax);
  session_.SendBegins(wire());
  if (!timer_.armed()) {
    peer_progress_ = PeerProgress();
    shard_.context().timers.Arm(timer_, session_.write_limit().deadline_ms());
  }
  shard_.loop().Send(send_, fd_.get(), std::span(parts).first(sending_parts_));
}

// The write deadline. It is armed with the first send and left alone while sends come and go: a
// timer for each send would cost more than looking at the clock here once in a while.
void Connection::OnTimer() {
  if (state_ == State::kLingering) return Shut();
  if (!send_.in_flight()) return;
  const uint64_t waited = session_.write_owed_ms();
  const delivery::WriteLimit limit = session_.write_limit();
  const uint64_t deadline = limit.deadline_ms();
  if (waited < deadline) {
    shard_.context().timers.Arm(timer_, deadline - waited);
  } else if (state_ == State::kFlushing) {
    Shut();
  } else if (!limit.whole && PeerWentOn()) {
    session_.ExtendWriteLimit();
    shard_.context().timers.Arm(timer_, deadline);
  } else {
    session_.OnWriteDeadline(sending_parts_, session_.outbound().pending_bytes());
  }
}

uint64_t Connection::PeerProgress() const {
  return is_unix_ ? base::UnreadByPeer(fd_.get()) : io::AcknowledgedBytes(fd_.get());
}

bool Connection::HasPeerClosed() const { return input_end_ || io::HasPeerClosed(fd_.get()); }

// The socket has taken nothing, but its peer has: the kernel held enough for it.
bool Connection::PeerWentOn() {
  const uint64_t before = std::exchange(peer_progress_, PeerProgress());
  return peer_progress_ != before;
}

void Connection::BeginClose() {
  CloseOnExec();
  shard_.Measured(delivery::Labour::kClosing, [this] { LeaveBooks(); });
  const CloseReason reason = session_.close_reason();
  const bool ends_layer = layered_ != nullptr && BeginLayerClose();
  const bool has_output = ends_layer || !session_.outbound().empty() || !wire().empty();
  // The layer may have an answer to what it could not read.
  const bool flushes =
      proto::FlushesOutput(reason) || (layered_ != nullptr && reason == CloseReason::kReadError);
  if (!flushes || (!has_output &&
                   (reason == CloseReason::kClientClosed || reason == CloseReason::kReadError))) {
    return Shut();
  }
  state_ = State::kFlushing;  // SettleOutput goes on
}

bool Connection::BeginLayerClose() {
  if (layered_->task != nullptr) layered_->task->Abandon();
  if (!layered_->closed) {
    // The client has said goodbye within its protocol, as MQTT does.
    return session_.close_reason() == CloseReason::kClientClosed && !input_end_;
  }
  // A layer has ended the input, and TLS still owes its close_notify (RFC 8446 section 6.1). With
  // this reason a WebSocket adds no frame.
  layered_->layer->Close(CloseReason::kReadError,
                         [this](std::string_view last) { layered_->wire.Append(last); });
  return false;
}

void Connection::OnFlushed() {
  if (session_.close_reason() == CloseReason::kClientClosed || input_end_) return Shut();
  ::shutdown(fd_.get(), SHUT_WR);
  if (!receive_.in_flight()) shard_.loop().Receive(receive_, fd_.get());  // it was paused
  state_ = State::kLingering;
  const bool stopping = session_.close_reason() == CloseReason::kServerShutdown;
  const uint64_t linger_ms = lingers_longer_ ? kLongLingerMs : kLingerMs;
  shard_.context().timers.Arm(timer_, stopping ? kLingerAtShutdownMs : linger_ms);
}

void Connection::Abort() {
  if (state_ == State::kOpen) {
    session_.Close(CloseReason::kServerShutdown);
    LeaveBooks();
  }
  if (state_ != State::kShut) Shut();
}

// From here on only the answers of the two operations are awaited.
void Connection::Shut() {
  DCHECK(state_ != State::kShut);
  CloseOnExec();
  arrival_.reset();
  if (is_watched_) shard_.hangups().Remove(fd_.get());
  state_ = State::kShut;
  timer_.Disarm();
  ::shutdown(fd_.get(), SHUT_RDWR);
  if (receive_.in_flight()) shard_.loop().Cancel(receive_);
  FinishIfAnswered();
}

void Connection::FinishIfAnswered() {
  if (state_ != State::kShut || gone_ || receive_.in_flight() || send_.in_flight()) return;
  gone_ = true;
  session_.DropOutput();
  shard_.ReapLater(*this);
}

}  // namespace martlet::shard
