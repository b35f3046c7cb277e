// TCP between hosts.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "os/file.h"
#include "os/host.h"

namespace martlet::simulator {

/// Never blocks. Each direction is a bounded queue of bytes. A cut link holds them back, and they
/// are sent again with a backoff. A host that has lost its power resets connections when it is
/// back.
class Socket final : public File, public std::enable_shared_from_this<Socket> {
 public:
  static constexpr Kind kKind = Kind::kSocket;

  struct Endpoint {
    Host* host = nullptr;
    uint16_t port = 0;
  };

  /// The trace shows `name`, or else the host and port.
  explicit Socket(Host& host, std::string name = {})
      : File(kKind), local_{&host}, label_(std::move(name)) {}

  int Bind(uint16_t port);
  int Listen();
  bool listens() const { return state_ == State::kListening; }
  /// Null: nobody waits.
  std::shared_ptr<Socket> Accept();
  int Connect(Endpoint remote);
  int Shutdown(int how);
  void Close() override;
  /// Resets both ends, and loses what is on its way.
  void Break();

  int64_t Peek(std::span<char> into);
  int64_t Read(std::span<char> into) override;
  int64_t Write(std::string_view bytes) override;
  struct stat Stat() const override;
  int TakeError() { return std::exchange(error_, 0); }

  Endpoint local() const { return local_; }
  Endpoint remote() const { return remote_; }
  uint64_t acknowledged_bytes() const { return acknowledged_bytes_; }
  Time RoundTrip() const { return remote_.host == nullptr ? 0 : 2 * link().delay; }

 private:
  enum class State : uint8_t { kNew, kListening, kConnecting, kConnected, kReset, kClosed };
  enum class Flag : uint8_t { kSyn, kSynAck, kData, kFin, kReset };
  struct Segment {
    Flag flag;
    Time arrives;
    std::string bytes;
  };

  Link& link() const { return local_.host->LinkTo(*remote_.host); }
  void SetRemote(Endpoint remote);
  void Transmit(Flag flag, std::string_view bytes = {});
  void DeliverAt(Time time);
  void Deliver();
  void DeliverSyn();
  void Receive(const Segment& segment);
  void StopListening();
  void Update();

  State state_ = State::kNew;
  Endpoint local_;
  Endpoint remote_;
  std::string label_;
  std::shared_ptr<Socket> peer_;
  std::deque<std::shared_ptr<Socket>> backlog_;
  std::deque<Segment> in_flight_;
  std::string input_;
  size_t room_ = 0;  // for bytes that the peer has not read
  uint64_t acknowledged_bytes_ = 0;
  Time busy_until_ = 0;
  Time backoff_ = 0;
  int error_ = 0;
  bool input_ended_ = false;
  bool output_ended_ = false;
};

}  // namespace martlet::simulator
