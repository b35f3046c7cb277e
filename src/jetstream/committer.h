// Takes the changes of a stream and its consumers to the disk.
#pragma once

#include <vector>

#include "jetstream/context.h"

namespace martlet::jetstream {

class StreamStorage;

/// Commits a turn: the changes go to the journal, whose next write makes them durable, and then to
/// their own files.
///
/// Ownership: its strand's.
/// Errors:    tells the JournalKeeper, and tries again once a second.
class Committer {
 public:
  explicit Committer(Context& context) : context_(context) {}

  /// Stores the changes of the stream, and the consumers for which a client waits. False: some of
  /// it is not stored.
  bool Commit();
  /// Whether Commit() has something to store.
  bool has_work();
  /// Arranges for the other consumers to be stored soon.
  void SaveLater();
  /// Stores and syncs everything, and leaves no checkpoint with changes. False: it has failed.
  bool Close();

 private:
  StreamStorage* storage() const;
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
