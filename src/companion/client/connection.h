// One client connection to a NATS server. It has no thread of its own.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <absl/status/status.h>

#include "base/net_address.h"
#include "base/unique_fd.h"
#include "companion/client/credentials.h"
#include "companion/client/out_buffer.h"
#include "companion/client/target.h"
#include "companion/client/tls_stream.h"
#include "io/loop.h"
#include "proto/message_parser.h"
#include "proto/server_info.h"

namespace martlet::client {

class Runtime;

/// The shared data of all connections to one server. It is created once and outlives them.
struct Peer {
  Target target;
  base::SocketAddress address;
  Credentials credentials;
  std::shared_ptr<const TlsConfig> tls;  // null: no TLS

  /// Resolves the host name and reads the files in `target`. Blocks.
  static absl::StatusOr<Peer> Make(const Target& target);
};

/// Options for the CONNECT of a connection.
struct ConnectionOptions {
  bool echo = true;
  bool verbose = false;
  bool no_responders = true;
  uint32_t source = 0;  // for loopback: connect from 127.0.0.(1 + source), for more ports
};

/// Connects, performs the handshake (INFO, perhaps TLS, CONNECT, PING, PONG), and then carries
/// messages in both directions.
///
///   Open() ──> connecting ──> greeting ──OnReady──> ready ──Close(), error, end──> gone, OnClosed
///
/// Ownership:  the caller's; it borrows runtime, peer and handler.
/// Thread:     its runtime's, always.
/// Lifetime:   may be destroyed only before Open() or when gone().
/// Invariants: at most one send and one receive are in flight. Output is sent in order, at the
///             runtime's next turn. The connection itself answers PINGs from the server.
class Connection {
 public:
  class Handler {
   public:
    /// The handshake is complete, and output is possible.
    virtual void OnReady(Connection& connection) = 0;
    /// Input has arrived: call Next() until it returns false.
    virtual void OnInput(Connection& connection) = 0;
    /// The server has answered the Ping() that returned this number.
    virtual void OnPong(Connection&, uint64_t /*number*/) {}
    /// The server has sent -ERR. If it ends the connection, OnClosed() follows.
    virtual void OnError(Connection&, std::string_view /*text*/) {}
    /// The kernel has accepted all output so far.
    virtual void OnSent(Connection&) {}
    /// The connection has ended. This is called once, with OK after Close(). The connection may be
    /// destroyed after the turn.
    virtual void OnClosed(Connection& connection, const absl::Status& why) = 0;

   protected:
    ~Handler() = default;
  };

  Connection(Runtime& runtime, const Peer& peer, const ConnectionOptions& options,
             Handler& handler);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void Open();
  /// Ends the connection. Unsent output is dropped.
  void Close();
  /// Stops reading. Input that was already read remains. Simulates slow consumers.
  void StopReading();

  /// Call this only from OnInput(). Returns the next MSG or HMSG, or false if there is none at
  /// present.
  bool Next(proto::Message& message) {
    while (true) {
      if (parser_.Next(message) != proto::MessageParser::Result::kMessage) return false;
      if (message.op <= proto::ServerOp::kHmsg) [[likely]] {
        return true;
      }
      if (!OnControl(message)) return false;
    }
  }

  // Output. All of it is written to one buffer, which the runtime sends in its next turn.

  /// The buffer, for formatting in place. Call Written() afterwards.
  OutBuffer& out() { return filling_; }
  void Written();

  void Publish(std::string_view subject, std::string_view reply, std::string_view headers,
               std::string_view payload);
  void Subscribe(std::string_view subject, std::string_view queue, uint64_t sid);
  /// Ends the subscription after `max` messages in total; 0: at once.
  void Unsubscribe(uint64_t sid, uint64_t max = 0);
  /// Returns the number that OnPong() will receive.
  uint64_t Ping();

  /// The number of bytes that the kernel has not yet accepted.
  size_t unsent_bytes() const { return filling_.size() + cipher_.size() + sending_.size(); }
  bool sending() const { return send_.in_flight(); }

  bool ready() const { return state_ == State::kReady; }
  bool gone() const { return state_ == State::kNew || state_ == State::kGone; }
  const proto::ServerInfo& server() const { return info_; }
  /// The times from the start of connect until the socket was connected, and until the PONG, in
  /// nanoseconds.
  uint64_t opened_ns() const { return opened_ns_; }
  uint64_t ready_ns() const { return ready_ns_; }
  /// The server's process, as a Unix socket tells it. 0: not known.
  int server_pid() const;
  int fd() const { return fd_.get(); }

 private:
  friend class Runtime;
  enum class State : uint8_t { kNew, kConnecting, kGreeting, kReady, kClosing, kGone };

  void OnConnect(const io::Completion& done);
  void OnReceive(const io::Completion& done);
  void OnSend(const io::Completion& done);

  bool is_unix() const { return peer_.address.family() == AF_UNIX; }
  absl::Status OpenSocket();
  void Input(std::string_view bytes);
  void Decrypt(std::string_view bytes);
  bool OnControl(const proto::Message& message);
  bool OnInfo(std::string_view text);
  void Greet();
  void Flush();
  void StartSend();
  void Fail(absl::Status why);
  void FinishIfAnswered();

  Runtime& runtime_;
  const Peer& peer_;
  ConnectionOptions options_;
  Handler& handler_;
  State state_ = State::kNew;
  bool written_ = false;  // whether it is in the runtime's list
  bool reading_ = true;
  bool greeted_ = false;  // whether the first INFO was answered
  base::UniqueFd fd_;
  proto::MessageParser parser_;
  OutBuffer filling_;
  OutBuffer sending_;  // owned by the kernel during a send
  std::unique_ptr<TlsStream> tls_;
  OutBuffer cipher_;   // with TLS: encrypted bytes to send next
  std::string plain_;  // with TLS: the present chunk, decrypted
  proto::ServerInfo info_;
  std::string server_error_;  // the last -ERR
  absl::Status why_;          // the reason for closing
  uint64_t pings_sent_ = 0;
  uint64_t pongs_ = 0;
  uint64_t opened_ns_ = 0;
  uint64_t ready_ns_ = 0;
  io::Operation connect_ = io::Operation::Bind<&Connection::OnConnect>(this);
  io::Operation receive_ = io::Operation::Bind<&Connection::OnReceive>(this);
  io::Operation send_ = io::Operation::Bind<&Connection::OnSend>(this);
};

}  // namespace martlet::client
