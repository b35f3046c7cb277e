#include "jetstream/upgrade/keep_memory.h"

#include <algorithm>
#include <utility>

#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/shared/kept_stream.h"
#include "jetstream/strand.h"
#include "jetstream/stream/stream.h"
#include "jetstream/stream/stream_memory.h"
#include "jetstream/upgrade/kept_memory.h"

namespace martlet::jetstream {
namespace {

void KeepReplica(Replica& replica, KeptStream& kept) {
  ReplicaStore& store = replica.store();
  kept.created_ns = store.created_ns();
  kept.id_chunks = store.ids().recent().TakeChunks();
  if (store.files() != nullptr && store.consumers() == 0) return;
  StreamRecord record = store.Record();
  for (const ConsumerRecord& one : record.replica->consumers) {
    if (one.delivered_at_ns != 0 || one.acked_at_ns != 0)
      kept.activities.push_back({one.name, one.delivered_at_ns, one.acked_at_ns});
  }
  if (store.files() != nullptr) return;
  // As files are at a start, the log is cut back to the last applied entry: it may have changes of
  // a leader that are not committed, or the beginning of a copy.
  if (store.has_uncommitted() ||
      store.log()->state().last_sequence > store.head().totals.last_sequence) {
    (void)store.RollBack();
  }
  record.replica->member.set_position(replica.group().applied());
  record.replica->damaged |= replica.is_malformed();
  kept.record = std::move(record);
  kept.member = replica.group().Export();
  kept.log = store.log();
}

}  // namespace

void KeepMemory(Strand& strand) {
  KeptMemory& memory = *strand.engine.kept;
  if (strand.engine.cluster != nullptr) memory.run = strand.engine.cluster->run();
  KeptStream kept = {.account = strand.account_name, .name = strand.name};
  if (strand.member != nullptr) {
    KeepReplica(*ReplicaOf(strand), kept);
  } else if (strand.stream != nullptr) {
    StreamMemory::Keep(*strand.stream, kept);
  }
  if (kept.log != nullptr) {
    kept.totals = LogTotals::Of(kept.log->state());
  } else if (kept.ids.empty() && kept.id_chunks.empty() && kept.ids_up_to == 0 &&
             kept.last_id.empty() && kept.consumers.empty() && kept.activities.empty()) {
    return;
  }
  memory.Add(std::move(kept));
}

KeptStream* FindKept(const Context& context, const StreamRecord& record) {
  if (context.engine.kept == nullptr) return nullptr;
  KeptStream* const kept = context.engine.kept->Find(context.account_name, context.name);
  return kept != nullptr && kept->created_ns == record.created_ns ? kept : nullptr;
}

void ForgetKept(const Context& context) {
  context.engine.kept->Take(context.account_name, context.name);
}

// Both lists are in the order of the names.
void ResumeConsumers(const KeptStream& kept, StreamRecord& record) {
  auto next = kept.activities.begin();
  for (ConsumerRecord& consumer : record.replica->consumers) {
    while (next != kept.activities.end() && next->name < consumer.name) ++next;
    if (next == kept.activities.end() || next->name != consumer.name) continue;
    consumer.delivered_at_ns = next->delivered_at_ns;
    consumer.acked_at_ns = next->acked_at_ns;
  }
}

void ResumeIds(KeptStream& kept, ReplicaStore& store) {
  store.ids().recent().AddChunks(std::move(kept.id_chunks));
}

void ResumeReplica(Cluster& cluster, Strand& strand) {
  KeptMemory* const memory = strand.engine.kept;
  const KeptStream* const found =
      memory == nullptr ? nullptr : memory->Find(strand.account_name, strand.name);
  if (found == nullptr || !found->record || !found->record->replica) return;
  const std::unique_ptr<KeptStream> kept = memory->Take(strand.account_name, strand.name);
  if (strand.stream != nullptr || cluster.node().IsOpen(kept->record->replica->member.group)) {
    return strand.host.Report(base::LogLevel::kError,
                              "JetStream has lost its replica of '" + kept->account + " > " +
                                  kept->name + "' in the upgrade: another one is in its place");
  }
  ResumeConsumers(*kept, *kept->record);
  auto store = std::make_unique<ReplicaStore>(strand, *std::move(kept->record), nullptr,
                                              std::move(kept->log));
  ResumeIds(*kept, *store);
  strand.SetMember(std::make_unique<Replica>(cluster, strand, std::move(store), kept->member));
}

}  // namespace martlet::jetstream
