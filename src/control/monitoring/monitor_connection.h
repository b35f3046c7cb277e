// One HTTP connection of the monitoring port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "control/monitoring/inquiries.h"
#include "http/request.h"
#include "http/response.h"
#include "io/loop.h"
#include "session/server_settings.h"
#include "transport/tls_layer.h"

namespace martlet::control {

class MonitorPort;

/// Reads requests and sends answers, one after the other.
///
///   reading ──request──> working ──answer──> sending ──┬─ keep alive ─> reading
///                                                      └─> lingering ──end of input, or time──>
///                                                      shut
///   reading, sending: out of time, or the peer is gone ──> shut
///
/// Ownership:  the port owns it; it owns the descriptor.
/// Thread:     the control shard's.
/// Lifetime:   until both operations have completed. Then it calls
///             ReapLater() of the port, which frees it at the end of the
///             turn.
/// Bound:      pending input during an answer: kInputBytesMax, plus at most one receive buffer;
///             then nothing more is received. The head of a request must arrive within kHeadMs, and
///             the peer must accept each part of an answer within kSendMs. An idle connection is
///             closed after kIdleMs.
class MonitorConnection final : public Asker, public transport::TlsHost {
 public:
  static constexpr uint64_t kHeadMs = 5'000;  // as in the reference
  static constexpr uint64_t kIdleMs = 60'000;
  static constexpr uint64_t kSendMs = 10'000;

  /// `tls` is null without TLS.
  MonitorConnection(MonitorPort& port, base::UniqueFd fd, session::TlsPointer tls);

  /// Starts to read.
  void Start();
  /// Sends the error and closes the connection.
  void Refuse(const http::Error& error);
  /// Sends the answer to the last request that the port received. Call it once for each request.
  void Respond(http::Response response) override;
  /// Closes the connection at once.
  void Shut();

  /// Whether the connection is idle, or waits for its peer to take an answer; and when it last
  /// became idle.
  bool is_reading() const { return state_ == State::kReading; }
  bool is_sending() const { return state_ == State::kSending; }
  uint64_t reads_since_ms() const { return reads_since_ms_; }

 private:
  enum class State : uint8_t { kReading, kWorking, kSending, kLingering, kShut };

  static constexpr size_t kInputBytesMax = size_t{64} << 10;
  static constexpr size_t kPartBytesMax = size_t{256} << 10;  // in one send
  static constexpr uint64_t kLingerMs = 500;

  bool OnHandshake() override { return true; }
  void OnSecured(proto::TlsFacts) override {}
  bool Decode(std::string_view bytes);
  bool SendNow(std::string_view bytes);
  void OnReceive(const io::Completion& done);
  void OnSend(const io::Completion& done);
  void BeginReading();
  void Read();
  void WaitForMore();
  void Send(std::string head, std::string body);
  void SendMore();
  void OnSent();
  void Linger();
  void FinishIfAnswered();

  MonitorPort& port_;
  base::UniqueFd fd_;
  State state_ = State::kReading;
  bool input_ended_ = false;
  bool keeps_alive_ = false;  // after the present answer
  bool in_request_ = false;   // the timer is the one for the head of a request
  bool gone_ = false;
  uint64_t reads_since_ms_ = 0;
  std::unique_ptr<transport::TlsLayer> tls_;  // null: there is none
  http::Parser parser_;
  http::Request request_;
  std::string head_;
  std::string body_;
  size_t sent_bytes_ = 0;  // of head and body together
  io::Operation receive_ = io::Operation::Bind<&MonitorConnection::OnReceive>(this);
  io::Operation send_ = io::Operation::Bind<&MonitorConnection::OnSend>(this);
  base::Timer timer_ = base::Timer::Bind<&MonitorConnection::Shut>(this);
};

}  // namespace martlet::control
