// The state of a consumer on disk.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "jetstream/commit_path.h"
#include "jetstream/context.h"
#include "store/checkpoint.h"
#include "store/store_format.h"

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
      : entry_(owner), logged_(owner), context_(context), file_(std::move(file)) {}
  ConsumerCheckpoint(const ConsumerCheckpoint&) = delete;
  ConsumerCheckpoint& operator=(const ConsumerCheckpoint&) = delete;

  /// Notes that the state has changed. `urgent`: a client waits until it is written.
  void Change(bool urgent = false) {
    if (!file_ && !context_.commits->has_log()) return;
    if (urgent) entry_.Unlink();
    (urgent ? context_.urgent_consumers : context_.changed_consumers).Add(entry_);
  }

  /// The same, urgently, for what a ConsumerChange cannot express.
  void ChangeAll() {
    needs_whole_ = true;
    Change(true);
  }
  /// The delivery that follows, and the later ones of this turn, leave when the state is written.
  /// Otherwise a crash could give a worker the predecessor of a message that another one has. A
  /// replica commits all deliveries first anyway.
  void SaveBeforeDeliveries() {
    if (!file_ || context_.commits->has_log()) return;
    Change(true);
    context_.outbox.Collect();
    context_.holds_deliveries = true;
  }
  bool has_file() const { return file_.has_value(); }
  bool TakesChange(bool journaled) const { return file_ && file_->TakesChange(journaled); }

  /// Writes what `text(change)` returns. It is called only if there is a file, and with true if
  /// the changes would do; it leaves that true if it returns only those.
  template <class Text>
  bool Save(bool sync, Text&& text) {
    if (!file_) return true;
    entry_.Unlink();
    if (!sync) RaiseFormat(false);
    bool change = !sync && MayChange(false);
    const std::string state = text(change);
    NoteWrite(change);
    return Conclude(change ? file_->SaveChange(state)
                    : sync ? file_->SaveTwice(state)
                           : file_->Save(state, false));
  }

  /// Creates the file for the next write, if that is missing.
  bool MakeFile() {
    if (!file_ || file_->has_spare()) return true;
    needs_whole_ = true;
    return Conclude(file_->MakeSpare());
  }
  /// Whether PrepareStage() would have to sync the directory.
  bool needs_directory_sync() const { return file_ && !file_->is_spare_named(); }
  void OnDirectorySynced() {
    if (file_) file_->OnDirectorySynced();
  }
  bool lacks_second_file() const { return file_ && !file_->has_both_files(); }

  /// Save() through the journal. Stage() does not wait after PrepareStage(); the journal's commit
  /// comes next, and then Apply().
  bool PrepareStage() {
    if (!file_) return true;
    RaiseFormat(true);
    return Conclude(file_->PrepareStage());
  }
  template <class Text>
  bool Stage(Text&& text) {
    entry_.Unlink();
    if (!file_) return true;
    bool change = MayChange(true);
    const std::string state = text(change);
    NoteWrite(change);
    if (change) file_->StageChange(state);
    return change || Conclude(file_->Stage(state, *context_.engine.journal));
  }
  bool Apply(bool durable) { return Conclude(durable && (!file_ || file_->Apply())); }

  // For a replica, which takes the listed consumers itself.
  WorkList<Consumer>::Entry& entry() { return entry_; }
  bool TakeNeedsWhole() { return std::exchange(needs_whole_, false); }

  bool RemoveFiles() { return !file_ || file_->Remove(); }

 private:
  void RaiseFormat(bool journaled) {
    if (context_.engine.has_changes_format || needs_whole_ || !TakesChange(journaled)) return;
    if (store::RaiseFormat(*context_.disk, store::Format::kChanges)) {
      context_.engine.has_changes_format = true;
    }
  }
  bool MayChange(bool journaled) const {
    return context_.engine.has_changes_format && !needs_whole_ && TakesChange(journaled);
  }
  void NoteWrite(bool change) {
    needs_whole_ = false;
    if (change) context_.logged_consumers.Add(logged_);
  }
  // A state that is not stored is tried again.
  bool Conclude(bool stored) {
    if (!stored) Change();
    return stored;
  }

  WorkList<Consumer>::Entry entry_;  // listed while the state is not written
  WorkList<Consumer>::Entry logged_;
  Context& context_;
  bool needs_whole_ = false;
  std::optional<store::Checkpoint> file_;
};

}  // namespace martlet::jetstream
