#include "jetstream/strands.h"

#include <algorithm>

namespace martlet::jetstream {
namespace {

constexpr uint64_t kTurnSteps = 16;

}  // namespace

Strands::Strands(EngineContext& engine) : engine_(engine) { engine.strands = this; }

Strand& Strands::Of(std::string_view account, std::string_view name) {
  if (const auto found = strands_.find({account, name}); found != strands_.end()) {
    return *found->second;
  }
  auto strand = std::make_unique<Strand>(engine_, std::string(account), std::string(name));
  const Key key = {strand->account_name, strand->name};
  return *strands_.emplace(key, std::move(strand)).first->second;
}

Strand& Strands::Current() {
  const auto* const context = static_cast<const Context*>(base::Fiber::Current()->owner());
  return static_cast<Strand&>(*const_cast<Context*>(context));
}

void Strands::ForEach(const std::function<void(Strand&)>& each) const {
  for (const auto& [key, strand] : strands_) each(*strand);
}

bool Strands::AllOf(const std::function<bool(Strand&)>& holds) const {
  return std::ranges::all_of(strands_, [&](const auto& one) { return holds(*one.second); });
}

void Strands::Start(Strand& strand) {
  engine_.steps += kTurnSteps;
  fibers_.Start(static_cast<Context*>(&strand), [this, &strand] {
    strand.Turn();
    strand.committer().RunBackground();
    if (strand.is_unused()) strands_.erase(strands_.find({strand.account_name, strand.name}));
  });
}

void Strands::ContinueTurns() {
  if (!fibers_.has_ready()) return;
  const Slice slice(engine_.steps);
  fibers_.RunReady([&] {
    engine_.steps += kTurnSteps;
    return slice.has_room();
  });
}

void Strands::ForEachOf(std::string_view account, const std::function<void(Strand&)>& each) const {
  for (auto at = strands_.lower_bound({account, {}});
       at != strands_.end() && at->first.first == account; ++at) {
    each(*at->second);
  }
}

void Strands::Run() {
  ContinueTurns();
  const Slice slice(engine_.steps);
  const auto start = [&](Context& context) {
    auto& strand = static_cast<Strand&>(context);
    if (strand.is_closed()) return true;
    const bool uses_disk = strand.uses_disk();
    if (fibers_.busy() < (uses_disk ? kDiskTurnsMax : kTurnsMax)) {
      Start(strand);
    } else {
      (uses_disk ? awaiting_disk_ : awaiting_any_).Add(strand.runnable());
    }
    return slice.has_room();
  };
  const auto admits = [&](WorkList<Context>& list, size_t turns_max) {
    return fibers_.busy() < turns_max && !list.empty();
  };
  const auto admit = [&](WorkList<Context>& list, size_t turns_max) {
    if (!admits(list, turns_max)) return;
    list.DrainWhile([&](Context& one) { return start(one) && fibers_.busy() < turns_max; });
  };
  admit(awaiting_any_, kTurnsMax);
  admit(awaiting_disk_, kDiskTurnsMax);
  // Those that have waited keep their place.
  engine_.runnable.DrainWhile([&](Context& context) {
    auto& strand = static_cast<Strand&>(context);
    if (awaiting_disk_.empty() || !strand.uses_disk()) return start(strand);
    awaiting_disk_.Add(strand.runnable());
    return true;
  });
  ContinueTurns();
  if (has_work() || admits(awaiting_any_, kTurnsMax) || admits(awaiting_disk_, kDiskTurnsMax)) {
    engine_.host.WantWork();
  }
}

void Strands::FinishTurns() {
  while (fibers_.has_ready()) fibers_.RunReady([] { return true; });
}

}  // namespace martlet::jetstream
