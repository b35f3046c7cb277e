#include "jetstream/replication/id_recall.h"

#include <algorithm>

#include "jetstream/headers.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

void IdRecall::Start() {
  const RecentIds::Id* const kept = replica_.store().recent_ids().oldest();
  known_from_ = kept != nullptr ? kept->sequence : replica_.store().head().totals.last_sequence + 1;
}

void IdRecall::Continue() {
  RecentIds& ids = replica_.store().recent_ids();
  ids.Index(kSliceSteps);
  if (!ids.is_indexed()) return replica_.Poke();
  if (known_from_ == 0 || !replica_.store().is_loaded()) return;
  const store::MessageLog& log = *replica_.store().log();
  const int64_t oldest_ns = After(strand_.now(), -replica_.store().config().duplicate_window_ns);
  const uint64_t first = log.state().last_time_ns <= oldest_ns
                             ? known_from_
                             : std::max(log.FromTime(oldest_ns), log.state().first_sequence);
  store::StoredMessage message;
  for (const Slice slice(strand_); known_from_ > std::max<uint64_t>(first, 1); --known_from_) {
    if (!slice.has_room()) return replica_.Poke();
    ++strand_.steps;
    const uint64_t at = known_from_ - 1;
    if (!log.Has(at) || !log.HasHeaders(at)) continue;
    if (!log.Read(at, message)) return;
    strand_.steps += StepsFor(message.body.size());
    const std::string_view id = HeaderOf(message.headers, "Nats-Msg-Id");
    if (!id.empty()) ids.AddOlder(id, at, message.time_ns);
  }
  known_from_ = 0;
}

void IdRecall::FinishIndex() {
  RecentIds& ids = replica_.store().recent_ids();
  for (ids.Index(kSliceSteps); !ids.is_indexed(); ids.Index(kSliceSteps)) base::Fiber::Yield();
}

}  // namespace martlet::jetstream
