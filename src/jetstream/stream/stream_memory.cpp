#include "jetstream/stream/stream_memory.h"

#include <string>
#include <utility>

#include "jetstream/consumer/consumer.h"
#include "jetstream/shared/kept_stream.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

void StreamMemory::Keep(Stream& stream, KeptStream& kept) {
  kept.created_ns = stream.created_ns();
  if (stream.storage().files() == nullptr) {
    stream.jobs().Finish();
    kept.record = {kept.account, kept.created_ns, stream.config()};
    kept.sources = stream.storage().positions().Records();
    kept.log = stream.storage().shared_log();
  }
  const store::MessageLog& log = stream.log();
  RecentIds& ids = stream.writer_.ids();
  const int64_t old_ns = After(stream.context().now(), -stream.config().duplicate_window_ns);
  if (!stream.storage().failed() && log.state().last_time_ns > old_ns) {
    kept.id_chunks = ids.TakeChunks();
    kept.ids_up_to = log.state().last_sequence;
  }
  // Otherwise the next engine finds the other ids in the headers.
  ids.ForEach([&](const RecentIds::Id& id) {
    if (id.time_ns > old_ns && !log.Has(id.sequence) &&
        ids.Find(id.text).value_or(id).sequence == id.sequence)
      kept.ids.push_back({std::string(id.text), id.sequence, id.time_ns});
  });
  if (!log.Has(log.state().last_sequence)) kept.last_id = stream.writer_.last_id();
  for (const auto& [name, consumer] : stream.consumers()) {
    if (!consumer->checkpoint_.has_file()) {
      consumer->FollowPurges();
      kept.consumers.push_back(consumer->Record());
    }
    const ConsumerAcks& acks = consumer->acks_;
    if (acks.delivered_at_ns() != 0 || acks.acked_at_ns() != 0 || acks.state().has_again()) {
      kept.activities.push_back(
          {name, acks.delivered_at_ns(), acks.acked_at_ns(), acks.state().ListAgain()});
    }
  }
}

void StreamMemory::Resume(KeptStream& kept, Stream& stream) {
  // The id of a message that the files have lost must not turn its retry into a duplicate.
  if (kept.ids_up_to <= stream.log().state().last_sequence) {
    stream.writer_.ids().AddChunks(std::move(kept.id_chunks));
    stream.writer_.IndexIds();
  }
  for (const KeptId& id : kept.ids) stream.RecallRemovedId(id.text, id.sequence, id.time_ns);
  stream.storage().OnIdsResumed();
  if (!kept.last_id.empty()) stream.writer_.RecallLastId(kept.last_id);
  for (const ConsumerActivity& activity : kept.activities) {
    if (Consumer* const consumer = stream.consumers().Find(activity.name))
      consumer->acks_.Resume(activity.delivered_at_ns, activity.acked_at_ns, activity.again);
  }
}

}  // namespace martlet::jetstream
