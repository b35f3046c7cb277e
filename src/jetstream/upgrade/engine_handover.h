// An engine's part in an upgrade.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "jetstream/engine_context.h"

namespace martlet::store {
class MessageLog;
}

namespace martlet::jetstream {

class Stream;

/// Brings the streams to rest, and carries over what no file has because a restart would end it
/// together with the connections: waiting pull requests, pins, flow control and open batches.
///
/// While the engine is held, streams handle their input, but deliver and fetch nothing, and their
/// timers wait. So nothing is redelivered or deleted for want of a message that the host holds.
///
/// Ownership: the engine's.
/// Thread:    that of the engine.
class EngineHandover {
 public:
  explicit EngineHandover(EngineContext& engine) : engine_(engine) { engine.handover = this; }

  /// Before Engine::Load(). It outlives the engine, which fills it if it closes while it is held.
  void SetMemory(KeptMemory& memory) { engine_.kept = &memory; }

  /// Has the streams write what they have put off. If the disk refuses that, this engine can go on
  /// serving, whereas the next could not even start.
  void Flush();
  /// It also waits for the last step of moves between clusters.
  bool is_flushed() const;
  /// Plans to move the messages that streams have in memory now; see KeptMemory::MoveBlock().
  void BeginMoves();
  /// Moves some megabytes. Returns true when none are left.
  bool ContinueMoves();
  /// Whether a backup or a restore is in progress.
  bool has_tasks() const;
  /// Whether it leads no group that another server could, and the successors can be reached.
  bool has_handed_over() const;
  /// Undoes Engine::HandOver().
  void LeadAgain();

  void Hold();
  /// Each stream handles the messages that it has got meanwhile before its timers.
  void Release();
  /// Whether it has answered all that it has taken, and could close without a loss.
  bool is_idle() const;

  /// Before Engine::Close(), which then has no waiting client to tell. REQUIRES: is_idle().
  std::string TakeState();
  /// Before the destructor, if another engine of this process is to load its streams.
  void Withdraw();

  /// Takes the result of TakeState(), after Engine::Load(). The bytes are not trusted.
  void SetState(std::string state);
  /// The stream runs again.
  void Resume(Stream& stream);
  /// Whether those streams run again that no other server can lead, unless they were deleted.
  bool is_ready() const;

 private:
  struct Move {
    std::string account;
    std::string name;
    std::weak_ptr<store::MessageLog> log;
    uint64_t last = 0;
    uint64_t next = 0;
    unsigned waits = 0;  // for the end of a turn, since its last block
  };

  void Report(const std::string& failure) const;

  EngineContext& engine_;
  size_t unflushed_ = 0;
  std::deque<Move> moves_;
  std::string state_;
  // The parts of it that no stream has taken yet, by account and stream.
  std::map<std::pair<std::string_view, std::string_view>, std::string_view> waiting_;
};

}  // namespace martlet::jetstream
