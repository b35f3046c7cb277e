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
      : owner_(owner), context_(context), file_(std::move(file)) {}
  ConsumerCheckpoint(const ConsumerCheckpoint&) = delete;
  ConsumerCheckpoint& operator=(const ConsumerCheckpoint&) = delete;

  /// Notes that the state has changed. `urgent`: a client waits until it is written.
  void Change(bool urgent = false) {
    if (!file_) return;
    urgent_ |= urgent;
    if (!std::exchange(changed_, true)) context_.changed_consumers.push_back(&owner_);
  }
  bool urgent() const { return urgent_; }

  /// Writes the state that `text()` returns. It is called only if there is a file.
  template <class Text>
  bool Save(bool sync, Text&& text) {
    changed_ = urgent_ = false;
    if (!file_) return true;
    return Conclude(sync ? file_->SaveTwice(text()) : file_->Save(text(), false));
  }

  /// The same through the journal: before its commit, and after it.
  template <class Text>
  bool Stage(Text&& text) {
    changed_ = urgent_ = false;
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

  Consumer& owner_;
  Context& context_;
  std::optional<store::Checkpoint> file_;
  bool changed_ = false;  // since the last write
  bool urgent_ = false;
};

}  // namespace martlet::jetstream
