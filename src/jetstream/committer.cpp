#include "jetstream/committer.h"

#include <cstdint>
#include <utility>

#include "jetstream/consumer/consumer.h"
#include "jetstream/stream/stream_storage.h"

namespace martlet::jetstream {

bool Committer::Commit() {
  constexpr uint64_t kSealMs = 10;
  if (!context_.journal) return true;
  const bool syncs = context_.settings.syncs_always();
  std::vector<Consumer*> synced;
  std::vector<Consumer*> unsynced;
  (syncs ? synced : unsynced) = context_.urgent_consumers.TakeAll();
  if (context_.disk_failure.empty()) {
    constexpr size_t kSavesInTurn = 128;
    size_t saves = 0;
    due_.DrainWhile([&](Consumer& consumer) {
      (syncs && consumer.prefers_journal() ? synced : unsynced).push_back(&consumer);
      return ++saves < kSavesInTurn;
    });
    if (!due_.empty()) context_.host.WantWork();
  }
  const bool has_changes = !synced.empty() || !context_.changed_streams.empty();
  bool done = !has_changes || Store(context_.changed_streams.TakeAll(), std::move(synced));
  for (Consumer* const consumer : unsynced) done &= consumer->Save(false);
  if (!done) NoteFailure();
  if (has_changes && context_.disk_failure.empty() && !context_.journal->sealed()) {
    context_.timers.Arm(seal_timer_, kSealMs);
  }
  return done;
}

bool Committer::Store(std::vector<StreamStorage*> streams, std::vector<Consumer*> consumers) {
  bool done = true;
  std::erase_if(streams, [&](StreamStorage* stream) {
    if (stream->is_journaled()) return false;
    done &= stream->CommitUnsynced();
    return true;
  });
  const auto keep_if = [&](auto& all, auto step) {
    done &= std::erase_if(all, [&](auto* one) { return !step(*one); }) == 0;
  };
  keep_if(streams, [](StreamStorage& stream) { return stream.Stage() || stream.Apply(false); });
  keep_if(consumers, [](Consumer& consumer) { return consumer.Stage(); });
  const bool durable = context_.journal->Commit();
  keep_if(consumers, [&](Consumer& consumer) { return consumer.Apply(durable); });
  keep_if(streams, [&](StreamStorage& stream) { return stream.Apply(durable); });
  keep_if(streams, [](StreamStorage& stream) { return stream.TidyUp(); });
  return done;
}

std::vector<Consumer*> Committer::TakeChanged() {
  due_.TakeFrom(context_.changed_consumers);
  return due_.TakeAll();
}

void Committer::NoteFailure() {
  constexpr uint64_t kRetryMs = 1000;
  if (context_.disk_failure.empty()) {
    context_.host.Report(base::LogLevel::kError,
                         "JetStream cannot write to its disk and tries again every second: " +
                             context_.disk->error());
    seal_timer_.Disarm();
  }
  context_.disk_failure = context_.disk->error();
  if (!seal_timer_.armed()) context_.timers.Arm(seal_timer_, kRetryMs);
  context_.host.WantWork();
}

void Committer::OnSealTimer() {
  std::vector<StreamStorage*> streams;
  context_.failed_streams.ForEach([&](StreamStorage& stream) { streams.push_back(&stream); });
  std::vector<Consumer*> consumers;
  if (!context_.disk_failure.empty()) consumers = TakeChanged();
  if (!Store(std::move(streams), std::move(consumers)) || !context_.journal->Seal())
    return NoteFailure();
  if (std::exchange(context_.disk_failure, {}).empty()) return;
  context_.host.Report(base::LogLevel::kInfo, "JetStream can write to its disk again");
  context_.host.WantWork();
}

// No client was told of these positions. If a crash loses them, some messages come again.
void Committer::SaveLater() {
  constexpr uint64_t kSaveMs = 100;
  if (context_.changed_consumers.empty() || save_timer_.armed()) return;
  context_.timers.Arm(save_timer_, kSaveMs);
}

void Committer::OnSaveTimer() {
  due_.TakeFrom(context_.changed_consumers);
  context_.host.WantWork();
}

bool Committer::Close() {
  if (!context_.journal) return true;
  context_.logged_consumers.Drain([](Consumer& consumer) { consumer.WantWholeSave(); });
  std::vector<Consumer*> consumers = TakeChanged();
  context_.urgent_consumers.Drain([&](Consumer& consumer) { consumers.push_back(&consumer); });
  const bool stored = Store(context_.changed_streams.TakeAll(), std::move(consumers));
  seal_timer_.Disarm();
  const bool closed = context_.journal->Close() && stored && context_.disk_failure.empty();
  if (!closed) NoteFailure();
  return closed;
}

}  // namespace martlet::jetstream
