// The members of Shard that build it and open its loop.
#include <string>
#include <utility>

#include "base/check.h"
#include "session/mqtt/mqtt_service.h"
#include "shard/shard.h"

namespace martlet::shard {
namespace {

// The closed clients that the monitor wants are shared out: each shard keeps its own. Without a
// monitor nobody asks for them.
size_t ClosedMax(const Shared& shared) {
  const Options& options = shared.settings.options;
  const size_t shards = shared.interconnect.shards();
  const bool has_monitor = options.http_port != 0 || options.https_port != 0;
  return !has_monitor ? 0 : (options.max_closed_clients + shards - 1) / shards;
}

std::vector<FrameLanes*> LanesOfRoutes(Shared& shared, unsigned shard) {
  const unsigned open = shared.placement.open_shards();
  std::vector<FrameLanes*> lanes;
  for (size_t at = shard; shard < open && at < shared.frame_lanes.size(); at += open)
    lanes.push_back(&shared.frame_lanes[at]);
  return lanes;
}

}  // namespace

Shard::Shard(unsigned id, Seat seat, Shared& shared)
    : id_(id),
      shared_(shared),
      context_(id, shared.index, shared.interconnect, shared.log, shared.settings,
               shared.start_ns / kNanosecondsPerTick, shared.start_ns + id),
      delivery_(context_),
      interest_(context_),
      barriers_(context_),
      departures_(context_),
      output_watch_(context_),
      clients_(context_),
      routes_(*this, LanesOfRoutes(shared, id)),
      snapshots_(context_, ClosedMax(shared)),
      system_requests_(context_),
      api_relay_(context_),
      trimmer_(*this),
      arrivals_(id, context_),
      spin_policy_(shared.tuning.spin),
      resources_(id, std::move(seat), context_.log) {
  context_.output_budget = delivery::OutputBudget(shared.output_bytes_max);
  context_.delivery = &delivery_;
  context_.interest = &interest_;
  context_.barriers = &barriers_;
  context_.departures = &departures_;
  context_.tracer = &tracer_;
  context_.identity = &shared.identity;
  if (shared.streams != nullptr)
    context_.failover.Enable(
        std::bind_front(&jetstream::Directory::FailoverQueueOf, shared.streams.get()));
  context_.drain_inbound = [this] { DrainInbound(); };
  if (id >= shared.placement.open_shards()) shared.interconnect.AddStreamShard(id);
}

Shard::~Shard() { DCHECK(connections_.empty()); }

absl::Status Shard::Open(io::LoopOptions options, std::string* fallback_reason) {
  loop_.reset();  // of a first attempt, whose descriptors this one may need
  busy_poll_ns_ = 0;
  options.batching = tuning().batching;
  options.receive_cap_bytes = tuning().receive_cap_bytes;
  absl::StatusOr<std::unique_ptr<io::Loop>> loop = io::Loop::Create(options, fallback_reason);
  if (!loop.ok()) return loop.status();
  Open(*std::move(loop));
  if (loop_->grants().busy_poll_error == 0) busy_poll_ns_ = uint64_t{options.busy_poll_usec} * 1000;
  return absl::OkStatus();
}

}  // namespace martlet::shard
