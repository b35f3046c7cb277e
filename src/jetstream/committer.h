// Takes the changes of streams and consumers to the disk.
#pragma once

#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// Commits a turn: all changes go to the journal, one write makes them durable, and then they go to
/// their own files.
///
/// Thread: that of the engine.
/// Errors: sets Context::disk_failure, and tries the disk once a second until it can clear it.
class Committer {
 public:
  explicit Committer(Context& context) : context_(context) {}

  /// Stores the changed streams, and the consumers for which a client waits. False: some of it is
  /// not stored.
  bool Commit();
  /// Arranges for the other consumers to be stored soon.
  void SaveLater();
  /// Stores everything, and leaves no journal and no checkpoint with changes. False: it has failed.
  bool Close();

 private:
  bool Store(std::vector<StreamStorage*> streams, std::vector<Consumer*> consumers);
  std::vector<Consumer*> TakeChanged();
  void NoteFailure();
  void OnSaveTimer();
  void OnSealTimer();

  Context& context_;
  WorkList<Consumer> due_;  // changed before the last tick of the save timer
  base::Timer save_timer_ = base::Timer::Bind<&Committer::OnSaveTimer>(this);
  base::Timer seal_timer_ = base::Timer::Bind<&Committer::OnSealTimer>(this);
};

}  // namespace martlet::jetstream
