#include "jetstream/gather.h"

namespace martlet::jetstream {

uint32_t CallOnShards(EngineContext& engine, const std::function<void(EngineContext&)>& call,
                      std::string_view strand, uint32_t shards) {
  constexpr uint64_t kTimeoutMs = 3000;
  const auto done = std::make_shared<uint32_t>(0);  // touched only on this shard
  uint32_t asked = 0;
  for (unsigned shard = 0; shard < engine.directory.shards(); ++shard) {
    if (shard == engine.shard || (shards >> shard & 1U) == 0) continue;
    asked |= 1U << shard;
    const auto reply = [=, from = engine.shard](Strand& turn) {
      call(turn.engine);
      turn.engine.Post(from, [done, shard](EngineContext& own) {
        *done |= 1U << shard;
        own.awaiting.WakeAll();
      });
    };
    engine.Post(shard, [=](EngineContext& other) { other.strands->Of({}, strand).Post(reply); });
  }
  const uint32_t own = shards & 1U << engine.shard;
  if (own != 0) call(engine);
  if (*done != asked)
    engine.Await(kTimeoutMs, [&] { return *done == asked || OthersMayBeClosed(engine); });
  return *done | own;
}

}  // namespace martlet::jetstream
