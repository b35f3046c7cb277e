#include "shard/stream/fence_port.h"

#include <utility>

#include "session/shard_context.h"

namespace martlet::shard {

// Thousands of elections may end in one turn.
uint64_t FencePort::FenceRoutes() {
  if (std::exchange(is_unsent_, true)) return last_;
  ++last_;
  for (unsigned shard = 0; shard < context_.outbox.interconnect().shards(); ++shard) {
    if (shard != context_.shard) routes_.Await(shard, last_);
  }
  host_.WantWork();
  return last_;
}

std::weak_ptr<void> FencePort::FenceGateways(const std::vector<subject::RouteKey>& links) {
  host_.WantWork();
  return gateways_.Add(links);
}

void FencePort::Flush() {
  if (std::exchange(is_unsent_, false)) {
    for (unsigned shard = 0; shard < context_.outbox.interconnect().shards(); ++shard) {
      if (shard == context_.shard) continue;
      context_.outbox.SendPlain(shard, Record{.shard = context_.shard, .fence = last_});
    }
  }
  gateways_.Flush([this](subject::RouteKey link, uint64_t number) {
    context_.outbox.SendPlain(subject::ShardOf(link), Record{.step = Record::Step::kAskGateway,
                                                             .shard = context_.shard,
                                                             .fence = number,
                                                             .route = link});
  });
}

bool FencePort::OnRecord(const Record& record) {
  if (record.step == Record::Step::kAsk) {
    context_.outbox.SendPlain(
        record.shard,
        Record{.step = Record::Step::kPassed, .shard = context_.shard, .fence = record.fence});
    return false;
  }
  if (record.step == Record::Step::kGatewayPassed) {
    gateways_.OnPong(record.fence);
    return true;
  }
  routes_.OnRecord(record);
  return routes_.AllPassed(record.fence);
}

}  // namespace martlet::shard
