// Asks the other stream shards for something, and waits for their answers.
#pragma once

#include <cstdint>
#include <functional>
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

/// Calls `call(engine)` on each shard in the mask, and returns the mask of those that have done so.
/// A shard that takes over three seconds or may be closed is left out. Other shards call a copy of
/// it in a turn of `strand`, perhaps after this has returned. It suspends the calling turn, unless
/// only the own shard is asked.
uint32_t CallOnShards(EngineContext& engine, const std::function<void(EngineContext&)>& call,
                      std::string_view strand, uint32_t shards);

/// Returns `answer(engine)` of each shard in the mask, by shard; nothing for one that
/// CallOnShards() leaves out.
template <class Answer>
auto Gather(EngineContext& engine, const Answer& answer, std::string_view strand = kGatherStrand,
            uint32_t shards = kAllShards) {
  using Results = std::vector<std::optional<decltype(answer(engine))>>;
  // Each shard writes its own element. A late one may do so while this reads the others.
  const auto written = std::make_shared<Results>(engine.directory.shards());
  const uint32_t done = CallOnShards(
      engine, [written, answer](EngineContext& one) { (*written)[one.shard].emplace(answer(one)); },
      strand, shards);
  Results results(written->size());
  for (size_t shard = 0; shard < results.size(); ++shard) {
    if ((done >> shard & 1U) != 0) results[shard].emplace(*std::move((*written)[shard]));
  }
  return results;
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
