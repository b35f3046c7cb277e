#include "os/socket.h"

#include <algorithm>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <absl/strings/str_cat.h>

#include "os/chance.h"
#include "os/trace.h"

namespace martlet::simulator {

int Socket::Bind(uint16_t port) {
  if (local_.host->listeners.contains(port)) return -EADDRINUSE;
  local_.port = port != 0 ? port : local_.host->next_port++;
  return 0;
}

int Socket::Listen() {
  if (local_.host->listeners.try_emplace(local_.port, this).first->second != this)
    return -EADDRINUSE;
  state_ = State::kListening;
  Update();
  return 0;
}

std::shared_ptr<Socket> Socket::Accept() {
  if (backlog_.empty()) return nullptr;
  std::shared_ptr<Socket> accepted = std::move(backlog_.front());
  backlog_.pop_front();
  Update();
  return accepted;
}

void Socket::StopListening() {
  local_.host->listeners.erase(local_.port);
  state_ = State::kNew;
  while (const std::shared_ptr<Socket> waiting = Accept()) waiting->Close();
}

void Socket::SetRemote(Endpoint remote) {
  remote_ = remote;
  label_ = absl::StrCat(label_.empty() ? local_.host->name : label_, ":", local_.port, ">",
                        remote.host->name, ":", remote.port);
  room_ = static_cast<size_t>(OsChance().Spread(32 << 10, 1 << 20));
}

int Socket::Connect(Endpoint remote) {
  if (remote.host == nullptr) return -ENETUNREACH;
  Bind(0);
  SetRemote(remote);
  state_ = State::kConnecting;
  Transmit(Flag::kSyn);
  return -EINPROGRESS;
}

int Socket::Shutdown(int how) {
  if (listens()) {
    StopListening();
  } else if (state_ != State::kConnected) {
    return -ENOTCONN;
  } else {
    input_ended_ |= how != SHUT_WR;
    if (how != SHUT_RD && !std::exchange(output_ended_, true)) Transmit(Flag::kFin);
  }
  Update();
  return 0;
}

void Socket::Close() {
  if (listens()) StopListening();
  const State before = std::exchange(state_, State::kClosed);
  if (before != State::kConnected || !local_.host->has_power) return in_flight_.clear();
  TraceTraffic(label_, "(closes)");
  Transmit(input_.empty() ? Flag::kFin : Flag::kReset);
}

void Socket::Break() {
  if (state_ != State::kConnected) return;
  Receive({Flag::kReset});
  Transmit(Flag::kReset);
}

int64_t Socket::Peek(std::span<char> into) {
  if (!input_.empty()) return static_cast<int64_t>(input_.copy(into.data(), into.size()));
  if (error_ != 0) return -TakeError();
  return input_ended_ ? 0 : -EAGAIN;
}

int64_t Socket::Read(std::span<char> into) {
  const int64_t result = Peek(into);
  if (result <= 0) return result;
  input_.erase(0, static_cast<size_t>(result));
  peer_->room_ += static_cast<size_t>(result);
  peer_->Update();
  Update();
  return result;
}

int64_t Socket::Write(std::string_view bytes) {
  constexpr int64_t kSegmentBytes = 16 << 10;
  if (error_ != 0) return -TakeError();
  if (state_ == State::kConnecting) return -EAGAIN;
  if (state_ != State::kConnected || output_ended_) return -EPIPE;
  if (room_ == 0) return -EAGAIN;
  bytes = bytes.substr(0, room_);
  room_ -= bytes.size();
  TraceTraffic(label_, bytes);
  for (std::string_view rest = bytes; !rest.empty();) {
    const int64_t size = OsChance().OneIn(16) ? OsChance().Spread(1, kSegmentBytes) : kSegmentBytes;
    const std::string_view piece = rest.substr(0, static_cast<size_t>(size));
    Transmit(Flag::kData, piece);
    rest.remove_prefix(piece.size());
  }
  Update();
  return std::ssize(bytes);
}

struct stat Socket::Stat() const {
  struct stat status = {};
  status.st_mode = S_IFSOCK;
  return status;
}

void Socket::Transmit(Flag flag, std::string_view bytes) {
  const Link& way = link();
  busy_until_ = std::max(busy_until_, Now()) + std::ssize(bytes) * kSecond / way.bytes_per_second;
  const Time late = way.retransmission != 0 && OsChance().OneIn(32) ? way.retransmission : 0;
  const Time arrives = busy_until_ + late + way.delay + OsChance().Spread(kMicrosecond, way.jitter);
  if (in_flight_.empty()) DeliverAt(arrives);
  in_flight_.push_back({flag, arrives, std::string(bytes)});
}

void Socket::DeliverAt(Time time) {
  At(time, [self = shared_from_this()] { self->Deliver(); });
}

void Socket::Deliver() {
  if (in_flight_.empty()) return;
  if (link().cuts > 0 || !remote_.host->has_power) {
    backoff_ = std::clamp(2 * backoff_, 200 * kMillisecond, 3 * kSecond);
    return DeliverAt(Now() + backoff_);
  }
  backoff_ = 0;
  while (!in_flight_.empty() && in_flight_.front().arrives <= Now()) {
    const Segment segment = std::move(in_flight_.front());
    in_flight_.pop_front();
    acknowledged_bytes_ += segment.bytes.size();
    segment.flag == Flag::kSyn ? DeliverSyn() : peer_->Receive(segment);
  }
  if (!in_flight_.empty()) DeliverAt(in_flight_.front().arrives);
}

void Socket::DeliverSyn() {
  peer_ = std::make_shared<Socket>(*remote_.host);
  peer_->peer_ = shared_from_this();
  peer_->local_ = remote_;
  peer_->SetRemote(local_);
  const auto found = remote_.host->listeners.find(remote_.port);
  if (found == remote_.host->listeners.end()) return peer_->Transmit(Flag::kReset);
  peer_->state_ = State::kConnected;
  peer_->Transmit(Flag::kSynAck);
  peer_->Update();
  found->second->backlog_.push_back(peer_);
  found->second->Update();
}

void Socket::Receive(const Segment& segment) {
  if (state_ == State::kClosed || state_ == State::kReset) {
    if (segment.flag == Flag::kData || segment.flag == Flag::kSynAck) Transmit(Flag::kReset);
    return;
  }
  input_ += segment.bytes;
  if (segment.flag == Flag::kSynAck) state_ = State::kConnected;
  if (segment.flag == Flag::kReset) {
    if (!input_ended_) error_ = state_ == State::kConnecting ? ECONNREFUSED : ECONNRESET;
    state_ = State::kReset;
    in_flight_.clear();
  }
  input_ended_ |= segment.flag == Flag::kFin || segment.flag == Flag::kReset;
  Update();
}

void Socket::Update() {
  uint32_t flags = 0;
  if (!input_.empty() || !backlog_.empty() || input_ended_) flags |= EPOLLIN;
  if (state_ == State::kConnected && (room_ > 0 || output_ended_)) flags |= EPOLLOUT;
  if (state_ == State::kNew || state_ == State::kReset || (input_ended_ && output_ended_))
    flags |= EPOLLHUP;
  if (flags != ready()) SetReady(flags);
}

}  // namespace martlet::simulator
