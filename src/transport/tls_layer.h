// TLS between a socket and the session, or another layer.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "transport/layer.h"
#include "transport/tls_channel.h"
#include "transport/tls_context.h"

namespace martlet::transport {

/// The connection's handlers for the handshake.
class TlsHost {
 public:
  /// The handshake begins. False: it may not, and the session ends in plain text.
  virtual bool OnHandshake() = 0;
  /// The handshake is complete.
  virtual void OnSecured(proto::TlsFacts facts) = 0;

 protected:
  ~TlsHost() = default;
};

/// Clients of NATS get an INFO in plain text, and then begin with TLS.
///
///   greeting ──first bytes──> handshake ──> open
///      └── they are no TLS, and need not be ──> plain
///   waiting: the same, but nothing is sent: TLS comes first. EndWaiting() makes it a greeting.
///   dialing ──Open()──> handshake: this side has connected to a server
///
/// With `ocsp_peer`, the handshake lasts until the responders have been heard.
///
/// Source: docs/internals/spec/tls-and-websocket.md section 1.2.
class TlsLayer final : public Layer {
 public:
  struct Terms {
    bool first = false;         // the client has to begin
    bool allows_plain = false;  // it need not speak TLS
    bool answers_http = false;  // plain HTTP gets an answer
  };

  /// `host` lives as long as the layer is not closed.
  TlsLayer(std::shared_ptr<const TlsContext> context, const Terms& terms, TlsHost& host)
      : context_(std::move(context)),
        terms_(terms),
        host_(host),
        state_(terms.first ? State::kWaiting : State::kGreeting) {}
  /// For a connection to the server with one of these names or addresses.
  TlsLayer(std::shared_ptr<const TlsContext> context, std::vector<std::string> hosts, TlsHost& host)
      : context_(std::move(context)),
        terms_{},
        host_(host),
        hosts_(std::move(hosts)),
        state_(State::kDialing) {}

  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  /// All of the handshake is left to other threads.
  std::shared_ptr<Task> TakeTask() override { return std::exchange(task_, nullptr); }
  std::optional<End> Finish(Task& task, Sink plain, Sink wire) override;
  void Open(Sink wire) override;
  bool is_open() const override {
    return state_ == State::kGreeting || state_ == State::kOpen || state_ == State::kPlain;
  }
  handover::Features needs() const override;
  /// OpenSSL keeps about 20 KB for a connection. A TlsRecordLayer takes its place.
  bool ShrinkForExport() override;
  void Export(handover::Writer& out) override;
  void Encode(std::span<const iovec> plain, Sink wire) override;
  void Close(proto::CloseReason reason, Sink wire) override;

  /// The client has not begun in time: it gets the plain INFO.
  void EndWaiting() {
    if (state_ == State::kWaiting) state_ = State::kGreeting;
  }
  /// Whether the client has begun.
  bool is_waiting() const { return state_ == State::kWaiting; }
  /// The time for the handshake is over. Returns whether the client may continue. If it is to do so
  /// in plain text, `plain` receives its input so far.
  bool OnTimeout(Sink plain);

 private:
  enum class State : uint8_t { kDialing, kGreeting, kWaiting, kHandshake, kOpen, kPlain };
  // The reference waits for this many bytes before it decides whether they are TLS.
  static constexpr size_t kDecisionBytes = 6;

  class Step;

  std::optional<End> Begin(std::string_view bytes, Sink plain, Sink wire);
  std::optional<End> Read(std::string_view bytes, Sink plain, Sink wire);
  void NextStep();
  void NoteExportable();

  const std::shared_ptr<const TlsContext> context_;
  const Terms terms_;
  TlsHost& host_;
  const std::vector<std::string> hosts_;
  State state_;
  bool came_first_ = false;  // the client began before the INFO
  // A copy, because an upgrade asks each connection many times, and would miss the cache.
  bool is_exportable_ = false;
  // Until it is known whether they are TLS; then those for the next step of the handshake.
  std::string held_;
  std::shared_ptr<TlsChannel> channel_;  // a step has it, too
  std::unique_ptr<Layer> records_;       // instead of the channel
  std::shared_ptr<Task> task_;
  bool in_step_ = false;
};

}  // namespace martlet::transport
