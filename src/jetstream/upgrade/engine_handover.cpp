#include "jetstream/upgrade/engine_handover.h"

#include <algorithm>

#include "handover/fields.h"
#include "jetstream/account.h"
#include "jetstream/engine/stream_loader.h"
#include "jetstream/journal_keeper.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"
#include "jetstream/supercluster/supercluster.h"
#include "jetstream/upgrade/client_state.h"
#include "jetstream/upgrade/kept_memory.h"

namespace martlet::jetstream {
namespace {

// Clients of the others are told of the change of leader, and ask the next one.
bool RunsOnlyHere(const Strand& strand) {
  return strand.stream != nullptr &&
         (strand.member == nullptr || !ReplicaOf(strand)->has_other_voters());
}

std::string TakeStateOf(Stream& stream, size_t& batch_bytes_left) {
  handover::Writer out;
  stream.intake().Export(out, batch_bytes_left);
  ExportConsumerClients(stream, out);
  if (stream.sources().keeps_origin_gets()) out.Flag(true);
  return out.bytes();
}

// The meta group has gone on during the pause. A stream that it has deleted must not serve again.
bool MayHaveMissedChanges(Cluster& cluster) {
  constexpr uint64_t kTimeoutMs = 3000;
  constexpr uint64_t kMinorityTimeoutMs = 500;  // a minority cannot have decided alone
  if (cluster.uptime_ms() >= kTimeoutMs || cluster.shared_meta().view().is_current) return false;
  ptrdiff_t silent = 0;
  for (const ServerId server : cluster.servers().Reachable()) {
    const note::Status* const status = cluster.servers().StatusOf(server);
    if (status != nullptr && status->meta_revision > cluster.state().revision()) return true;
    silent += status == nullptr ? 1 : 0;
  }
  if (cluster.uptime_ms() < kMinorityTimeoutMs) return silent > 0;
  const auto is_member = [](const auto& one) { return one.second.removed_ns == 0; };
  return 2 * silent > std::ranges::count_if(cluster.state().servers(), is_member);
}

}  // namespace

void EngineHandover::Flush() {
  engine_.strands->ForEach([this](Strand& strand) {
    if (strand.stream == nullptr || strand.member != nullptr || !strand.uses_disk()) return;
    ++unflushed_;
    strand.Post([this](Strand& own) {
      if (own.member == nullptr) own.committer().Close();
      if (unflushed_ == 1) engine_.keeper->Close();
      --unflushed_;
    });
  });
}

bool EngineHandover::is_flushed() const {
  return unflushed_ == 0 && engine_.strands->AllOf([](Strand& strand) {
    return strand.stream == nullptr || !strand.stream->is_switching();
  });
}

void EngineHandover::BeginMoves() {
  moves_.clear();
  engine_.strands->ForEach([this](Strand& strand) {
    std::shared_ptr<store::MessageLog> log;
    if (strand.member != nullptr) {
      if (ReplicaOf(strand)->store().files() == nullptr) log = ReplicaOf(strand)->store().log();
    } else if (strand.stream != nullptr && strand.stream->storage().files() == nullptr) {
      log = strand.stream->storage().shared_log();
    }
    if (log != nullptr && log->state().messages > 0)
      moves_.push_back({strand.account_name, strand.name, log, log->state().last_sequence});
  });
}

// What is not moved here is copied when the streams have closed.
bool EngineHandover::ContinueMoves() {
  constexpr size_t kMovedAtOnce = size_t{2} << 20;
  constexpr size_t kVisitBytes = 4096;
  constexpr unsigned kWaitsMax = 1000;
  size_t bytes = 0;
  for (size_t left = moves_.size(); left > 0 && bytes < kMovedAtOnce; --left) {
    Move move = std::move(moves_.front());
    moves_.pop_front();
    bytes += kVisitBytes;
    const std::shared_ptr<store::MessageLog> log = move.log.lock();
    if (log == nullptr) continue;
    // A turn that has yielded may have a view of a message.
    if (engine_.strands->Of(move.account, move.name).is_suspended()) {
      if (++move.waits < kWaitsMax) moves_.push_back(std::move(move));
      continue;
    }
    move.waits = 0;
    while (move.next <= move.last && bytes < kMovedAtOnce)
      bytes += kVisitBytes + engine_.kept->MoveBlock(*log, move.next);
    if (move.next <= move.last) moves_.push_back(std::move(move));
  }
  return moves_.empty();
}

bool EngineHandover::has_tasks() const {
  return !engine_.strands->AllOf(
      [](Strand& strand) { return std::ranges::none_of(strand.tasks, &Task::delays_upgrade); });
}

// Without the subscriptions of a successor, all that clients send during the pause would find no
// responder.
bool EngineHandover::has_handed_over() const {
  if (engine_.supercluster != nullptr && !engine_.supercluster->is_idle()) return false;
  return engine_.cluster == nullptr ||
         (engine_.cluster->has_handed_over() && engine_.strands->AllOf([](Strand& strand) {
           if (strand.stream == nullptr && strand.offload != nullptr &&
               strand.offload->reader().has_parked())
             return false;
           return strand.member == nullptr || !ReplicaOf(strand)->relay.is_active();
         }));
}

void EngineHandover::LeadAgain() {
  if (engine_.cluster != nullptr) engine_.cluster->HandOver(false);
}

void EngineHandover::Hold() {
  if (!std::exchange(engine_.is_held, true)) engine_.directory.agreement().NoteHolds(true);
}

void EngineHandover::Release() {
  if (std::exchange(engine_.is_held, false)) engine_.directory.agreement().NoteHolds(false);
  if (engine_.cluster != nullptr) engine_.cluster->status().MarkOutdated();
  waiting_.clear();
  state_ = std::string();
  engine_.strands->ForEach([](Strand& strand) { strand.OnReleased(); });
}

bool EngineHandover::is_idle() const {
  if (engine_.strands->queued_bytes > 0 || engine_.offload->parked_gets > 0 ||
      engine_.loader->is_loading() || !engine_.disk_failure.empty() ||
      (engine_.supercluster != nullptr && !engine_.supercluster->is_idle()) ||
      (engine_.cluster != nullptr &&
       (engine_.cluster->router().kept() > 0 || engine_.cluster->receipts().needs_flush()))) {
    return false;
  }
  // A follower never rests while its group has traffic, and its leader answers for it.
  return engine_.strands->AllOf([](Strand& strand) {
    return (strand.member != nullptr && strand.stream == nullptr) ||
           (!strand.is_suspended() && !strand.runnable().linked() &&
            !strand.commits->has_pending() &&
            (strand.stream == nullptr || strand.stream->waiting_answers().empty()));
  });
}

std::string EngineHandover::TakeState() {
  handover::Writer out;
  size_t batch_bytes_left = kExportedBatchBytesMax;
  engine_.strands->ForEach([&](Strand& strand) {
    if (!RunsOnlyHere(strand)) return;
    const handover::Writer::Group one(out);
    out.Text(strand.account_name);
    out.Text(strand.name);
    out.Text(TakeStateOf(*strand.stream, batch_bytes_left));
  });
  if (engine_.cluster != nullptr) {
    // Behind the fields of a stream without a name.
    const handover::Writer::Group own(out);
    for (int field = 0; field < 3; ++field) out.Text({});
    engine_.cluster->router().changes().Export(out, engine_.timers.now(), [this](int32_t fence) {
      return !engine_.host.HasPassed(static_cast<uint64_t>(fence));
    });
  }
  return out.bytes();
}

void EngineHandover::Withdraw() {
  if (engine_.is_held) engine_.directory.agreement().NoteHolds(false);
  engine_.strands->ForEach([&](Strand& strand) {
    if (strand.stream != nullptr) strand.stream->account().catalog().Unlist(strand.name);
  });
  engine_.loader->Withdraw();
}

void EngineHandover::SetState(std::string state) {
  state_ = std::move(state);
  handover::Failure failure;
  for (handover::Reader in(state_, failure); in.more();) {
    handover::Reader one = in.Group();
    const std::string_view account = one.Text();
    const std::string_view name = one.Text();
    const std::string_view of_stream = one.Text();
    if (!name.empty()) {
      waiting_[{account, name}] = of_stream;
    } else if (engine_.cluster != nullptr) {
      engine_.cluster->router().changes().Import(one, engine_.timers.now(),
                                                 [this] { return engine_.host.FenceRoutes(); });
    }
  }
  Report(failure.reason);
  engine_.strands->ForEach([&](Strand& strand) {
    if (strand.stream != nullptr) Resume(*strand.stream);
  });
}

void EngineHandover::Resume(Stream& stream) {
  const auto found = waiting_.find({stream.account().name(), stream.name()});
  if (found == waiting_.end()) return;
  handover::Failure failure;
  handover::Reader in(found->second, failure);
  waiting_.erase(found);
  stream.intake().Import(in);
  ImportConsumerClients(in, stream);
  if (in.more() && in.Flag()) stream.sources().ResumeOriginGets();
  Report(failure.DescribeLosses());
}

bool EngineHandover::is_ready() const {
  if (engine_.cluster == nullptr) return true;
  if (engine_.cluster->is_started() &&
      (!engine_.cluster->is_ready() || MayHaveMissedChanges(*engine_.cluster)))
    return false;
  return std::ranges::none_of(waiting_, [&](const auto& one) {
    const Replica* const replica = engine_.cluster->replicas().Find(
        {std::string(one.first.first), std::string(one.first.second)});
    return replica != nullptr && !replica->has_other_voters() && replica->Unfitness().empty();
  });
}

void EngineHandover::Report(const std::string& failure) const {
  if (failure.empty()) return;
  engine_.host.Report(base::LogLevel::kError,
                      "JetStream has lost waiting requests of its clients: " + failure);
}

}  // namespace martlet::jetstream
