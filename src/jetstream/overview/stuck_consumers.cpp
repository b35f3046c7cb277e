#include "jetstream/overview/stuck_consumers.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/gather.h"
#include "jetstream/overview/ended_settings.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kOtherStuckKind = "stuck_consumers";
constexpr std::string_view kMessagesLost = "messages_lost";

// A later release may know more kinds.
std::string_view StaticKind(std::string_view kind) {
  if (kind == kMessagesLost) return kMessagesLost;
  if (kind == kSettingEnded) return kSettingEnded;
  if (kind == kOffloadEnded) return kOffloadEnded;
  const auto* const known = std::ranges::find(kStuckKinds, kind);
  return known != kStuckKinds.end() ? *known : kOtherStuckKind;
}

// Only `info`, because nothing can be done that would end it.
metrics::Diagnosis DiagnoseLoss(const Account& account, const Stream& stream) {
  return {kMessagesLost,
          metrics::Diagnosis::Severity::kInfo,
          "Up to " + std::to_string(stream.storage().damage().lost_count) + " messages of stream " +
              stream.name() + " of account " + account.name() +
              " were damaged, or were being written in a crash. Its info lists them as lost.",
          "Check the disk, and publish again those that you still need. The list can also have "
          "messages that were consumed or deleted.",
          account.name(),
          stream.name()};
}

void AddStuckOfStream(const Account& account, const Stream& stream, StuckConsumers& found) {
  if (stream.storage().damage().lost_count > 0) found.Add(DiagnoseLoss(account, stream), 0);
  const auto add_ended = [&](std::string_view consumer, const Metadata& metadata) {
    if (auto ended = DiagnoseEndedSettings(account.name(), stream.name(), consumer, metadata))
      found.Add(*std::move(ended), 0);
  };
  add_ended({}, stream.config().metadata);
  for (const auto& [name, consumer] : stream.consumers()) {
    add_ended(name, consumer->config().metadata);
    if (!consumer->has_used_features()) continue;
    ConsumerRow row;
    consumer->FillRow(row);
    if (row.is_stuck()) found.Add({account.name(), stream.name(), row, account.engine().now()});
  }
}

StuckConsumers FindStuckOnShard(EngineContext& engine) {
  StuckConsumers found;
  Slice slice(engine.steps);
  for (const Account* const account : engine.enabled_accounts()) {
    const Account::Streams& streams = account->streams();
    for (auto at = streams.begin(); at != streams.end();) {
      AddStuckOfStream(*account, *at->second, found);
      engine.steps += 1 + at->second->consumers().size();
      if (slice.has_room()) {
        ++at;
        continue;
      }
      // Streams may go while others have their turns.
      const std::string last = at->first;
      slice.YieldIfUsed();
      at = streams.upper_bound(last);
    }
  }
  return found;
}

}  // namespace

StuckConsumers StuckConsumers::Find(EngineContext& engine) {
  StuckConsumers all;
  if (engine.directory.totals().streams == 0) return all;
  for (std::optional<StuckConsumers>& of_shard : Gather(engine, &FindStuckOnShard, kSurveyStrand)) {
    if (of_shard) all.Add(*std::move(of_shard));
  }
  return all;
}

void StuckConsumers::Add(const ConsumerView& consumer) {
  for (metrics::Diagnosis& one : DiagnoseStuck(consumer)) Add(std::move(one), consumer.row.lag());
}

void StuckConsumers::Add(metrics::Diagnosis diagnosis, uint64_t lag) {
  std::string kind(diagnosis.kind);
  Insert({std::move(kind), std::move(diagnosis), lag});
}

void StuckConsumers::Add(StuckConsumers other) {
  unnamed_ += other.unnamed_;
  for (Named& one : other.named_) Insert(std::move(one));
}

void StuckConsumers::Insert(Named one) {
  const auto is_graver = [](const Named& a, const Named& b) {
    return std::pair(a.diagnosis.severity, a.lag) > std::pair(b.diagnosis.severity, b.lag);
  };
  const auto place = std::ranges::upper_bound(named_, one, is_graver);
  named_.insert(place, std::move(one));
  if (named_.size() <= kNamedMax) return;
  named_.pop_back();
  ++unnamed_;
}

void StuckConsumers::AppendTo(std::vector<metrics::Diagnosis>& out) const {
  for (const Named& one : named_) out.emplace_back(one.diagnosis).kind = StaticKind(one.kind);
  if (unnamed_ == 0) return;
  out.push_back({kOtherStuckKind, metrics::Diagnosis::Severity::kWarning,
                 "Consumers have more such problems: " + std::to_string(unnamed_) + ".",
                 "The console and /diagz?streams=true list the stuck consumers before others."});
}

}  // namespace martlet::jetstream
