#include "jetstream/api/survey.h"

#include "jetstream/account.h"
#include "jetstream/gather.h"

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

}  // namespace

Texts Survey(Context& asker, const std::string& account, const std::vector<std::string>& names,
             const Describe& describe) {
  const auto describe_own = [=](EngineContext& engine, const std::vector<std::string>& own) {
    return DescribeOwn(engine, account, own, describe);
  };
  return GatherByName<std::string>(asker.engine, account, names, describe_own, kSurveyStrand);
}

}  // namespace martlet::jetstream
