// The turn of one stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "jetstream/committer.h"
#include "jetstream/context.h"
#include "jetstream/message_queue.h"
#include "jetstream/sources/followers.h"
#include "proto/trace_headers.h"

namespace martlet::jetstream {

/// Runs all work for one stream name, one turn after the other: timers, calls and messages in their
/// order, and then the deliveries. Its CommitPath sees to it that nothing is answered, and no
/// consumer gets a message, before it is stored.
///
/// A turn runs on a fiber. While it waits for the disk, other streams go on and its own input
/// queues up.
///
/// Ownership: that of Strands, which deletes it when it has neither a stream nor work.
/// Thread:    that of the engine.
class Strand final : public Context {
 public:
  /// Who cannot be paused posts no call beyond so many.
  static constexpr size_t kCallsMax = 4096;

  Strand(EngineContext& its_engine, std::string its_account, std::string its_name);
  ~Strand();

  Followers& followers() { return followers_; }
  Committer& committer() { return committer_; }

  /// Calls `call` at the start of the next turn, which it asks for.
  void Post(std::function<void(Strand&)> call) {
    calls_.push_back(std::move(call));
    WantWork();
  }
  /// The same, but never in the present turn: for work that may post itself again.
  void PostForNextTurn(std::function<void(Strand&)> call) {
    next_calls_.push_back(std::move(call));
    WantWork();
  }
  size_t posted_calls() const { return calls_.size(); }
  /// It is never unused.
  void Stay() { stays_ = true; }
  void SetMember(std::unique_ptr<GroupMember> its_member);
  /// REQUIRES: it does not lead, or the engine ends.
  void DropMember();
  /// Copies a message for the next turn, which it asks for.
  void Queue(uint64_t subscription, const Incoming& message, Arrival arrival,
             bool is_delivery = false);
  /// The same for a message that is only checked.
  using OnTrial = std::function<void(proto::StreamTrial)>;
  void QueueTrial(const Incoming& message, OnTrial done);
  size_t queued_bytes() const { return input_.bytes(); }
  /// How often it has handled all its input.
  uint64_t input_rounds() const { return input_rounds_; }
  /// Puts the messages that a transfer has deferred back in front of the input.
  void RestoreDeferred();
  /// Drops those, and the input that the other leader has too.
  void DropCopies();
  /// The sender waits until the queued messages are handled.
  void Pause(const Sender& sender);
  void ResumeSenders();
  /// Its next turn may have to write, although it has no files yet.
  void ExpectFiles() { expects_files_ = true; }
  bool uses_disk() const;

  /// In a turn: makes this the last one. It ends with all files synced, and a call of `done`.
  void Close(std::function<void()> done) { on_closed_ = std::move(done); }
  bool is_closed() const { return closed_; }

  /// See EngineHandover::Release().
  void OnReleased() {
    takes_input_first_ = true;
    WantWork();
  }

  /// On a fiber that this owns.
  void Turn();
  /// Whether nothing refers to it any more.
  bool is_unused();
  WorkList<Context>::Entry& runnable() { return runnable_; }

 private:
  struct Destination {
    uint64_t subscription;
    AccountId account;
    Arrival arrival;
  };
  using Input = MessageQueue<Destination, 4>;  // subject, reply, headers and body

  void RunCalls(std::vector<std::function<void(Strand&)>>& calls);
  void HandleMessages();
  /// False: it is for this turn.
  bool IsForTransfer(const Destination& to, const Incoming& message);
  void TurnFrozen();
  void HandleLate(const Destination& to, const Incoming& message);
  void HandleTrial(const Incoming& message);
  void CheckConsumers();
  bool AwaitsCommit();
  void Deliver();
  bool ContinueTasks();
  void EndTurn(bool tasks_go_on);
  bool is_hidden() const;
  bool is_held() const { return engine.is_held && stream != nullptr; }

  Committer committer_{*this};
  Followers followers_{*this};
  std::vector<std::function<void(Strand&)>> calls_;
  std::vector<std::function<void(Strand&)>> next_calls_;
  std::vector<OnTrial> trials_;  // for the messages in the input that have subscription 0
  std::unique_ptr<GroupMember> own_member_;
  Input input_{engine.spare_buffers};
  std::unique_ptr<Input> deferred_;  // null: none
  uint64_t input_rounds_ = 0;
  absl::flat_hash_set<std::pair<uint64_t, unsigned>> paused_;  // connections and their shards
  bool expects_files_ = false;
  std::function<void()> on_closed_;
  bool closed_ = false;
  bool stays_ = false;
  bool takes_input_first_ = false;
  Timer retry_timer_ = Timer::Bind<&Context::WantWork>(static_cast<Context*>(this));
};

}  // namespace martlet::jetstream
