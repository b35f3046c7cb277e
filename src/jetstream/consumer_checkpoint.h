// The state of a consumer on disk.
#pragma once

#include <optional>
#include <utility>

#include "jetstream/context.h"
#include "store/checkpoint.h"

namespace martlet::jetstream {

class Consumer;

/// Lists a changed consumer for the committer, and writes its state. For a consumer in memory it
/// does nothing, and every write succeeds.
///
/// Ownership:  its consumer's.
/// Thread:     that of the engine.
/// Errors:     a write returns false and the disk says why; the consumer is then listed again.
class ConsumerCheckpoint {
 public:
  ConsumerCheckpoint(Consumer& owner, Context& context, std::optional<store::Checkpoint> file)
      : entry_(owner), context_(context), file_(std::move(file)) {}
  ConsumerCheckpoint(const ConsumerCheckpoint&) = delete;
  ConsumerCheckpoint& operator=(const ConsumerCheckpoint&) = delete;

  /// Notes that the state has changed. `urgent`: a client waits until it is written.
  void Change(bool urgent = false) {
    if (!file_) return;
    if (urgent) entry_.Unlink();
    (urgent ? context_.urgent_consumers : context_.changed_consumers).Add(entry_);
  }

  /// Writes the state that `text()` returns. It is called only if there is a file.
  template <class Text>
  bool Save(bool sync, Text&& text) {
    entry_.Unlink();
    if (!file_) return true;
    return Conclude(sync ? file_->SaveTwice(text()) : file_->Save(text(), false));
  }

  /// The same through the journal: before its commit, and after it.
  template <class Text>
  bool Stage(Text&& text) {
    entry_.Unlink();
    return !file_ || Conclude(file_->Stage(text(), *context_.journal));
  }
  bool Apply(bool durable) { return Conclude(durable && (!file_ || file_->Apply())); }

  /// Deletes the file. Later changes are ignored.
  void Remove() {
    if (file_) file_->Remove();
    file_.reset();
  }

 private:
  // A state that is not stored is tried again.
  bool Conclude(bool stored) {
    if (!stored) Change();
    return stored;
  }

  WorkList<Consumer>::Entry entry_;  // listed while the state is not written
  Context& context_;
  std::optional<store::Checkpoint> file_;
};

}  // namespace martlet::jetstream
