#include "delivery/pick_fence.h"

#include <utility>

#include "base/fence.h"
#include "delivery/shard_fanout.h"

namespace martlet::delivery {

subject::ShardSet PickFence::Picking(uint64_t classes) const {
  base::FullFence();  // pairs with ShardOutbox::NotePick
  Interconnect& interconnect = core_.outbox.interconnect();
  subject::ShardSet shards = 0;
  for (unsigned shard = 0; shard < interconnect.shards(); ++shard) {
    const uint64_t picks = interconnect.picks(shard).load(std::memory_order_acquire);
    if ((picks & classes) != 0) shards |= Only(shard);
  }
  return shards & ~Only(core_.shard);
}

void PickFence::After(uint64_t classes, std::function<void()> then) {
  next_classes_ |= classes;
  next_.push_back(std::move(then));
}

void PickFence::Continue(const std::function<void()>& drain) {
  if (current_.empty()) BeginRound();
  if (awaited_ != 0) return;
  timer_.Disarm();
  drain();
  for (const auto& then : std::exchange(current_, {})) then();
}

void PickFence::BeginRound() {
  current_.swap(next_);
  awaited_ = Picking(std::exchange(next_classes_, 0));
  if (std::exchange(next_asks_all_, false)) {
    for (unsigned shard = 0; shard < core_.outbox.interconnect().shards(); ++shard) {
      if (shard != core_.shard) awaited_ |= Only(shard);
    }
  }
  const FenceRecord request = {.shard = static_cast<uint8_t>(core_.shard), .round = ++round_};
  for (subject::ShardSet left = awaited_; left != 0; left &= left - 1) {
    core_.outbox.SendPlain(static_cast<unsigned>(__builtin_ctzll(left)), request);
  }
  if ((awaited_ & core_.outbox.interconnect().stream_shards()) != 0) {
    core_.timers.Arm(timer_, kStreamTimeoutMs);
  }
}

void PickFence::OnRecord(const FenceRecord& record) {
  if (!record.is_response) {
    core_.outbox.SendPlain(record.shard, FenceRecord{.is_response = true,
                                                     .shard = static_cast<uint8_t>(core_.shard),
                                                     .round = record.round});
  } else if (record.round == round_) {
    awaited_ &= ~Only(record.shard);
  }
}

}  // namespace martlet::delivery
