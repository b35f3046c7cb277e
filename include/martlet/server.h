// A broker inside another program. docs/embedding.md is the guide.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include <martlet/options.h>

namespace martlet {

/// The outcome of a call. Converts to true if the call has failed.
struct [[nodiscard]] Error {
  enum class Code : uint8_t {
    kNone,
    kConfiguration,  // the options or the file were refused; nothing has changed
    kSystem,         // a port, file, thread or descriptor was not available
    kState,          // the call is not possible in the server's present state
    kTimeout,        // the time has passed; the server continues what it was doing
    kFault,          // the server ran out of memory or found a defect in itself
  };
  Code code = Code::kNone;
  std::string message;

  explicit operator bool() const { return code != Code::kNone; }
};

/// The ports that a server has bound. 0: it has no such port.
struct BoundPorts {
  int client = 0;
  int websocket = 0;
  int cluster = 0;
  int monitor = 0;
  int leafnodes = 0;
  int mqtt = 0;
  int gateway = 0;
};

/// kFatal means that the server ends. The process does not.
enum class LogSeverity : uint8_t { kTrace, kDebug, kInfo, kWarning, kError, kFatal };

/// The settings that only an embedded server has.
struct Embedding {
  /// Gets the lines that martlet-server would write to standard error, without time, label and
  /// newline. If it is empty, they are dropped. One thread of the server calls it, so a slow
  /// callback delays no client. It may call state() and ports(), but no other function of Server.
  std::function<void(LogSeverity severity, std::string_view text)> log;
  /// False: the client port stays closed, and clients use Server::Connect() or
  /// Options::unix_socket.
  bool listen = true;
};

/// The same server as martlet-server, on threads of its own. A process can have any number.
///
/// Thread:     any thread may call any function; only the destructor must not overlap with them.
/// Lifetime:   an object runs once. To try again or to restart, make a new one.
/// Errors:     are returned. Only std::bad_alloc is thrown, for the calling thread's allocations.
class Server {
 public:
  enum class State : uint8_t { kNew, kStarting, kReady, kStopping, kStopped, kFailed };

  explicit Server(Embedding embedding = {});
  /// Stops the server and waits for its end. The log callback is not called afterwards.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Returns when the ports are bound, the threads run and the streams are loaded.
  Error Start(const Options& options);
  /// The same with a configuration file in the format of nats-server.
  Error StartFromFile(const std::string& path);

  /// Returns when the server accepts clients: right after the start, unless
  /// `cluster.accept_after_mesh` makes it wait for its routes.
  Error WaitUntilReady(std::chrono::milliseconds timeout);

  /// Connects a client to a ready server without a port. Sets `fd` to a blocking stream socket,
  /// which the caller must close, or to -1 on failure. It carries the NATS protocol from INFO on,
  /// and authentication, TLS and limits apply as on the client port.
  Error Connect(int& fd);

  /// Reads the configuration file again, and returns when the new settings are in effect. Applies
  /// all changes or none; docs/configuration.md lists those that need a restart.
  Error Reload();
  /// The same with options instead of a file.
  Error Reload(const Options& options);

  /// Flushes and closes all connections, and frees ports, files and threads. Returns kTimeout if
  /// that takes longer than `timeout`; the shutdown then continues, and another call waits again.
  /// For a server that has failed, returns the reason.
  Error Stop(std::chrono::milliseconds timeout);

  State state() const;
  /// Valid after a successful start.
  BoundPorts ports() const;

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace martlet
