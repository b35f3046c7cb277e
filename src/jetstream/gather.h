// Asks the other stream shards for something, and waits for their answers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/strands.h"

namespace martlet::jetstream {

/// For functions that never wait, so that nothing waits behind them.
inline constexpr std::string_view kGatherStrand = " gather";
inline constexpr uint32_t kAllShards = UINT32_MAX;

/// In an upgrade each shard closes as soon as all have been idle, and answers nothing afterwards.
inline bool OthersMayBeClosed(const EngineContext& engine) {
  return engine.directory.agreement().all_idle();
}

/// Returns `answer(engine)` of each shard in the mask, by shard; nothing for one that takes over
/// three seconds or may be closed. Other shards call a copy of it in a turn of `strand`, perhaps
/// after this has returned. It suspends the calling turn, unless only the own shard is asked.
template <class Answer>
auto Gather(EngineContext& engine, const Answer& answer, std::string_view strand = kGatherStrand,
            uint32_t shards = kAllShards) {
  constexpr uint64_t kTimeoutMs = 3000;
  // Touched only on the asker's shard.
  struct Replies {
    std::vector<std::optional<decltype(answer(engine))>> by_shard;
    size_t awaited = 0;
  };
  const auto replies = std::make_shared<Replies>();
  replies->by_shard.resize(engine.directory.shards());
  for (unsigned shard = 0; shard < engine.directory.shards(); ++shard) {
    if (shard == engine.shard || (shards >> shard & 1U) == 0) continue;
    ++replies->awaited;
    const auto reply = [=, from = engine.shard](Strand& turn) {
      turn.engine.Post(from,
                       [replies, shard, result = answer(turn.engine)](EngineContext& own) mutable {
                         replies->by_shard[shard] = std::move(result);
                         --replies->awaited;
                         own.awaiting.WakeAll();
                       });
    };
    engine.Post(shard, [=](EngineContext& other) { other.strands->Of({}, strand).Post(reply); });
  }
  if ((shards >> engine.shard & 1U) != 0) replies->by_shard[engine.shard] = answer(engine);
  if (replies->awaited > 0)
    engine.Await(kTimeoutMs, [&] { return replies->awaited == 0 || OthersMayBeClosed(engine); });
  return std::exchange(replies->by_shard, decltype(replies->by_shard)(engine.directory.shards()));
}

/// The same for streams: `answer(engine, names)` returns a result for each of the names that belong
/// to that shard. They come back in the order of `names`.
template <class Result, class Answer>
std::vector<std::optional<Result>> GatherByName(EngineContext& engine, std::string_view account,
                                                const std::vector<std::string>& names,
                                                const Answer& answer,
                                                std::string_view strand = kGatherStrand) {
  const auto own =
      std::make_shared<std::vector<std::vector<std::string>>>(engine.directory.shards());
  uint32_t shards = 0;
  for (const std::string& name : names) {
    const unsigned shard = engine.directory.ShardOf(account, name);
    (*own)[shard].push_back(name);
    shards |= 1U << shard;
  }
  auto by_shard = Gather(
      engine, [own, answer](EngineContext& one) { return answer(one, (*own)[one.shard]); }, strand,
      shards);
  std::vector<std::optional<Result>> results;
  results.reserve(names.size());
  std::vector<size_t> next(by_shard.size());
  for (const std::string& name : names) {
    const unsigned shard = engine.directory.ShardOf(account, name);
    results.emplace_back();
    if (by_shard[shard]) results.back() = std::move((*by_shard[shard])[next[shard]++]);
  }
  return results;
}

}  // namespace martlet::jetstream
