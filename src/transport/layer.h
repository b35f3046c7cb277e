// A layer between a socket and the protocol on it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>
#include <vector>

#include <absl/functional/function_ref.h>

#include "base/log.h"
#include "base/log_line.h"
#include "handover/features.h"
#include "handover/fields.h"
#include "proto/close_reason.h"

namespace martlet::transport {

class ResponderLoad;

/// Decodes the input of one connection, and encodes its output. It touches no socket.
///
/// Ownership: its connection's.
/// Thread:    the connection's shard.
class Layer {
 public:
  /// Receives bytes in order. They are borrowed until it returns.
  using Sink = absl::FunctionRef<void(std::string_view bytes)>;

  /// There is no more input, and the connection ends.
  struct End {
    proto::CloseReason reason = proto::CloseReason::kReadError;
    std::string error;  // for the log; can be empty
    base::LogLevel level = base::LogLevel::kError;
  };

  virtual ~Layer() = default;

  /// Takes bytes from the socket. `plain` receives the decoded bytes for the session, and `wire`
  /// the bytes to send at once.
  virtual std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) = 0;

  /// A part of the decoding that takes about a millisecond, or longer.
  class Task {
   public:
    /// For TaskQueue: a client that has had no answer yet, one that has, or another server.
    enum class Lane : uint8_t { kNew, kBegun, kServer };

    virtual ~Task() = default;
    /// On any thread.
    virtual void Run() = 0;
    /// Names the other machine for which Run() waits, perhaps for seconds. Empty: it only computes.
    /// Such a task comes back without having run if too many others wait already.
    virtual std::string_view awaited() const { return {}; }
    /// Its connection has closed, so it need neither run nor come back. On any thread; relaxed,
    /// because an old value only wastes a run.
    void Abandon() { is_abandoned_.store(true, std::memory_order_relaxed); }
    bool is_abandoned() const { return is_abandoned_.load(std::memory_order_relaxed); }

    Lane lane = Lane::kNew;
    std::shared_ptr<ResponderLoad> load;   // of the awaited() machine; set before Run()
    std::vector<base::LogNotice> notices;  // for the server's log, after Run()

   private:
    std::atomic<bool> is_abandoned_{false};
  };
  /// Returns the task that must run before the layer can continue, or null. Call it after Open(),
  /// Decode() and Finish(). Input is kept until Finish().
  virtual std::shared_ptr<Task> TakeTask() { return nullptr; }
  /// The task has been run. The rest is as for Decode().
  virtual std::optional<End> Finish(Task& task, Sink plain, Sink wire) {
    (void)task, (void)plain, (void)wire;
    return std::nullopt;
  }

  /// Whether the layer will change no more bytes, so that the connection can drop it.
  virtual bool is_transparent() const { return false; }

  /// The connection begins. `wire` receives what the layer says first.
  virtual void Open(Sink wire) { (void)wire; }

  /// Whether output can be encoded already.
  virtual bool is_open() const = 0;
  /// Encodes output of the session. The parts have at least one byte.
  virtual void Encode(std::span<const iovec> plain, Sink wire) = 0;
  /// The session ends for this reason. Nothing is encoded after this.
  virtual void Close(proto::CloseReason reason, Sink wire) = 0;

  // For an upgrade.

  /// The numbers are part of the hand-over record.
  enum class Kind : uint8_t { kWebsocket = 1, kTls = 2 };
  /// What another binary needs to go on from the present state. 0: the layer will change no more
  /// bytes, and is left out.
  virtual handover::Features needs() const {
    return is_transparent() ? 0 : handover::kNotExportable;
  }
  /// Frees what an export does not need, which the kernel would otherwise free during the pause.
  /// The layer goes on working. Returns whether there was any. REQUIRES: it is exportable.
  virtual bool ShrinkForExport() { return false; }
  /// Writes a group that begins with its Kind, for ImportLayers(). A layer that contains others
  /// writes theirs instead, from the socket's side on, and one that needs nothing writes nothing.
  /// The peer may have closed it with kClientClosed. REQUIRES: it is exportable.
  virtual void Export(handover::Writer& out) { (void)out; }
};

}  // namespace martlet::transport
