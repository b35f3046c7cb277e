#include "jetstream/api/survey.h"

#include <memory>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {
namespace {

using Texts = std::vector<std::optional<std::string>>;

// Streams are looked up again after each wait, because they may go meanwhile.
Texts DescribeOwn(EngineContext& engine, const std::string& account,
                  const std::vector<std::string>& names, const Describe& describe) {
  // While the disk hangs, not every survey should wait for so long.
  constexpr uint64_t kTimeoutMs = 1000;
  constexpr uint64_t kShortTimeoutMs = 10;
  constexpr uint64_t kShortForMs = 5000;
  constexpr uint64_t kStreamSteps = 32;
  const Account* const owner = engine.find_account(account);
  if (owner == nullptr) return Texts(names.size());
  const int64_t began_ns = engine.now();
  // Whether the stream has to have a turn first, which this asks for.
  const auto needs_turn = [&](Stream& stream, bool is_first) {
    Context& context = stream.context();
    if (stream.expiry().WantRemoval(began_ns) || (is_first && !stream.log().knows_first_time())) {
      context.wants_first_time = true;
      context.WantWork();
    }
    return context.wants_first_time;
  };
  std::vector<std::string> awaited;
  for (const std::string& name : names) {
    Stream* const stream = owner->Find(name);
    if (stream != nullptr && needs_turn(*stream, true)) awaited.push_back(name);
  }
  engine.Await(engine.timers.now() < engine.short_surveys_until_ms ? kShortTimeoutMs : kTimeoutMs,
               [&] {
                 for (; !awaited.empty(); awaited.pop_back()) {
                   Stream* const stream = owner->Find(awaited.back());
                   if (stream != nullptr && needs_turn(*stream, false)) return false;
                 }
                 return true;
               });
  if (!awaited.empty()) engine.short_surveys_until_ms = engine.timers.now() + kShortForMs;
  Texts texts;
  Slice slice(engine.steps);
  for (const std::string& name : names) {
    slice.YieldIfUsed();
    engine.steps += kStreamSteps;
    Stream* const stream = owner->Find(name);
    texts.push_back(stream == nullptr ? std::nullopt : std::optional(describe(*stream)));
  }
  return texts;
}

// Touched only on the asker's shard.
struct Replies {
  std::vector<std::optional<Texts>> by_shard;
  size_t awaited = 0;
};

}  // namespace

Texts Survey(Context& asker, const std::string& account, const std::vector<std::string>& names,
             const Describe& describe) {
  constexpr uint64_t kTimeoutMs = 3000;
  EngineContext& engine = asker.engine;
  const Directory& directory = engine.directory;
  std::vector<std::vector<std::string>> names_by_shard(directory.shards());
  for (const std::string& name : names) {
    names_by_shard[directory.ShardOf(account, name)].push_back(name);
  }
  const auto replies = std::make_shared<Replies>();
  replies->by_shard.resize(directory.shards());
  for (unsigned shard = 0; shard < directory.shards(); ++shard) {
    if (shard == engine.shard || names_by_shard[shard].empty()) continue;
    ++replies->awaited;
    const auto answer = [=, from = engine.shard, own = names_by_shard[shard]](Strand& strand) {
      strand.engine.Post(
          from, [replies, shard, texts = DescribeOwn(strand.engine, account, own, describe)](
                    EngineContext& own_engine) mutable {
            replies->by_shard[shard] = std::move(texts);
            --replies->awaited;
            own_engine.awaiting.WakeAll();
          });
    };
    engine.Post(shard, [answer](EngineContext& other) {
      other.strands->Of({}, kSurveyStrand).Post(answer);
    });
  }
  replies->by_shard[engine.shard] =
      DescribeOwn(engine, account, names_by_shard[engine.shard], describe);
  engine.Await(kTimeoutMs, [&] { return replies->awaited == 0; });
  Texts texts;
  std::vector<size_t> next(directory.shards());
  for (const std::string& name : names) {
    const unsigned shard = directory.ShardOf(account, name);
    std::optional<Texts>& reply = replies->by_shard[shard];
    texts.push_back(reply ? std::move((*reply)[next[shard]++]) : std::nullopt);
  }
  return texts;
}

}  // namespace martlet::jetstream
