// Takes the changes of a stream and its consumers to the disk.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "jetstream/commit_path.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

class StreamStorage;

/// Commits a turn: the changes go to the journal, whose next write makes them durable, and then to
/// their own files.
///
/// Ownership: its strand's.
/// Errors:    tells the JournalKeeper, and tries again once a second.
class Committer final : public CommitPath {
 public:
  explicit Committer(Context& context) : context_(context) {}

  void BeginTurn() override {}
  /// Waits until the changes of the stream are stored, and the consumers for which a client waits.
  /// If that fails, clients get an error instead of their responses.
  void Commit() override;
  /// A delivery does not wait for its consumer's state.
  void EndInput() override { Commit(); }
  /// Arranges for the other consumers to be stored soon.
  void EndTurn() override;
  bool has_work() override;
  bool has_pending() override { return false; }
  /// Stores and syncs everything, and leaves no checkpoint with changes.
  bool Close() override;
  void OnConsumerDeleted(std::string_view /*name*/) override {}
  bool Repairs(uint64_t /*sequence*/) override { return false; }

 private:
  StreamStorage* storage() const;
  bool StoreTurn();
  bool Store(StreamStorage* stream, std::vector<Consumer*> consumers);
  std::vector<Consumer*> TakeChanged();
  void NoteFailure();
  void OnSaveTimer();
  void OnRetryTimer();

  Context& context_;
  WorkList<Consumer> due_;  // changed before the last tick of the save timer
  WorkList<Committer>::Entry failed_{*this};
  Timer save_timer_ = Timer::Bind<&Committer::OnSaveTimer>(this);
  Timer retry_timer_ = Timer::Bind<&Committer::OnRetryTimer>(this);
};

}  // namespace martlet::jetstream
