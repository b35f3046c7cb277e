#include "jetstream/move/move_steps.h"

#include <algorithm>

#include "base/go_text.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/shared/wire.h"
#include "jetstream/supercluster/own_streams.h"
#include "jetstream/supercluster/replacements.h"
#include "subject/ack_mark.h"

namespace martlet::jetstream {

void ReportMove(const Stream& stream, MoveReport::Kind kind) {
  Context& context = stream.context();
  const MoveReport report = {kind,
                             {context.account_name, context.name},
                             stream.config().move.value().id,
                             context.member != nullptr ? ReplicaOf(context)->group().id() : 0,
                             stream.sources().ConsumersAtOrigins()};
  context.outbox.Defer([&engine = context.engine, body = ToWire(report)] {
    engine.host.Publish({.account = engine.settings.system_account.value(),
                         .subject = MoveReportSubject(engine.settings.gateway_name),
                         .body = body,
                         .purpose = Purpose::kEvent});
  });
}

void SendToOtherCopy(const Stream& stream, std::string subject, std::string body) {
  Context& context = stream.context();
  context.outbox.Defer([&context, cluster = stream.config().move.value().cluster,
                        subject = std::move(subject), body = std::move(body)] {
    if (context.stream == nullptr || context.stream->storage().failed()) return;
    context.host.SendToCluster(
        cluster,
        {.account = context.settings.system_account.value(), .subject = subject, .body = body});
  });
}

MoveStep NextMoveStep(const StreamDirectory& directory, const StreamKey& key, const MoveState& own,
                      MoveReport::Kind report) {
  using enum MoveStep;
  const ClusterRecord& other = directory.Of(own.cluster).record;
  if (other.is_forgotten)
    return own.stage == MoveStage::kIncoming && report != MoveReport::Kind::kComplete ? kDiscard
                                                                                      : kFinish;
  if (other.complete_version == 0) return kWait;
  const DirectoryEntry* const entry = directory.Find(own.cluster, key);
  std::optional<MoveStage> theirs;
  if (entry != nullptr && entry->move && entry->move->id == own.id) theirs = entry->move->stage;
  // The target has a twin, as after it has forgotten this cluster.
  if (own.stage <= MoveStage::kFrozen && !theirs && entry != nullptr && entry->exists)
    return kFinish;
  switch (own.stage) {
    case MoveStage::kCopying:
      return theirs && report == MoveReport::Kind::kCaughtUp ? kFreeze : kWait;
    case MoveStage::kFrozen:
      return theirs == MoveStage::kArrived ? kRelease : kWait;
    case MoveStage::kIncoming:
      if (!theirs || report == MoveReport::Kind::kDiverged) return kDiscard;
      return theirs == MoveStage::kFrozen && report == MoveReport::Kind::kComplete ? kArrive
                                                                                   : kWait;
    case MoveStage::kArrived:
      return theirs ? kWait : kFinish;
  }
  return kWait;
}

// The first one decides the keys of its sources. The latest ones are for acks that are still out.
void AddFormerHome(std::vector<FormerHome>& homes, FormerHome home) {
  constexpr size_t kHomesMax = 8;
  home.number = homes.empty() ? 1 : homes.back().number + 1;
  if (homes.size() >= kHomesMax) homes.erase(homes.begin() + 1);
  homes.push_back(std::move(home));
}

MoveSteps::MoveSteps(EngineContext& engine, const StreamDirectory& directory,
                     DirectoryExchange& exchange)
    : engine_(engine), directory_(directory), exchange_(exchange) {
  for (const auto& [name, cluster] : directory.clusters()) {
    for (const auto& [key, entry] : cluster.entries) {
      if (entry.move) OnChanged(key);
    }
  }
}

const DirectoryEntry* MoveSteps::FindOffer(const StreamKey& key) const {
  for (const auto& [name, cluster] : directory_.clusters()) {
    const DirectoryEntry* const entry = directory_.Find(name, key);
    if (entry != nullptr && entry->move && entry->move->cluster == self_ && !entry->config.empty())
      return entry;
  }
  return nullptr;
}

void MoveSteps::OnChanged(const StreamKey& key) {
  const DirectoryEntry* const own = directory_.Find(self_, key);
  if ((own != nullptr && own->move) || FindOffer(key) != nullptr)
    moves_.try_emplace(key, std::make_shared<Move>());
}

void MoveSteps::OnReport(const MoveReport& report) {
  const auto found = moves_.find(report.key);
  const auto stream =
      engine_.cluster != nullptr ? engine_.cluster->state().Find(report.key) : nullptr;
  if (found != moves_.end() && report.group == (stream != nullptr ? stream->group : 0))
    found->second->report = report;
}

bool MoveSteps::Advance() {
  auto incoming = std::ranges::count_if(moves_, [&](const auto& one) {
    const auto config = OwnStream(engine_, one.first).config;
    return config != nullptr ? config->Is(MoveStage::kIncoming) : one.second->is_changing;
  });
  std::erase_if(moves_, [&](const auto& one) {
    const auto& [key, move] = one;
    if (move->is_changing || engine_.timers.now() < move->retries_at) return false;
    const DirectoryEntry* const own = directory_.Find(self_, key);
    if (const auto config = OwnStream(engine_, key).config; config != nullptr && config->move) {
      if (own != nullptr && own->move == config->move) Continue(key, config);
      return false;
    }
    exchange_.End(std::exchange(move->query, 0));
    const DirectoryEntry* const offer = FindOffer(key);
    if (offer != nullptr && !OwnSubjects(engine_, directory_, key) && incoming++ < kIncomingMax)
      Accept(*offer);
    return offer == nullptr;
  });
  return std::exchange(has_asked_, false);
}

void MoveSteps::Accept(const DirectoryEntry& offer) {
  StreamConfig config;
  if (!ReadFields(offer.config, {.strict = false}, config).empty() || config.name != offer.key.name)
    return;
  if (!directory_.Of(offer.cluster).record.is_upgraded &&
      offer.move.value().stage == MoveStage::kCopying)
    return Conclude(engine_, offer.key, *moves_.at(offer.key), NotUpgraded(offer.cluster));
  config.move = {MoveStage::kIncoming, offer.cluster, offer.move.value().id};
  Apply({offer.key, nullptr, std::move(config), offer.created_ns});
}

// Or a majority could hear that the name is free here, and not that the target has it.
bool MoveSteps::IsArrivalKnown(const StreamKey& key, const std::string& target) {
  uint64_t& query = moves_.at(key)->query;
  has_asked_ |= query == 0;
  if (query == 0) query = exchange_.Ask(key, {});
  NameVotes votes = exchange_.Votes(query);
  std::erase_if(votes, [&](const auto& one) {
    return std::ranges::count(one.second.conflicts, target, &DirectoryEntry::cluster) == 0;
  });
  return IsQuorum(directory_, self_, votes);
}

void MoveSteps::Continue(const StreamKey& key, const std::shared_ptr<const StreamConfig>& config) {
  const MoveState& own = config->move.value();
  const MoveReport report = moves_.at(key)->report;
  const MoveStep step = NextMoveStep(directory_, key, own,
                                     report.id == own.id ? report.kind : MoveReport::Kind::kNone);
  const bool is_known = own.stage == MoveStage::kFrozen && IsArrivalKnown(key, own.cluster);
  if (step == MoveStep::kWait || (step == MoveStep::kRelease && !is_known)) return;
  if (step == MoveStep::kRelease || step == MoveStep::kDiscard) return Apply({key, config});
  // It must not serve again before it is set aside.
  if (config->is_leaving() && step == MoveStep::kFinish && FindReplacement(directory_, self_, key))
    return;
  StreamConfig after = *config;
  after.move = {step == MoveStep::kFreeze ? MoveStage::kFrozen : MoveStage::kArrived, own.cluster,
                own.id};
  if (step == MoveStep::kFreeze) {
    after.move->home = {
        .cluster = self_, .ack_mark = engine_.settings.ack_mark, .consumers = report.consumers};
  } else if (own.stage == MoveStage::kIncoming) {
    const DirectoryEntry* const source = directory_.Find(own.cluster, key);
    const FormerHome unknown = {
        .cluster = own.cluster,
        .ack_mark = subject::AckMarkOfDomain(subject::DomainOfCluster(own.cluster))};
    AddFormerHome(after.homes, source != nullptr && source->move
                                   ? source->move->home.value_or(unknown)
                                   : unknown);
  }
  if (step == MoveStep::kFinish) {
    after.move.reset();
    if (config->is_leaving()) after.placement.reset();
    const bool is_done = own.stage == MoveStage::kArrived;
    engine_.host.Report(is_done ? base::LogLevel::kInfo : base::LogLevel::kError,
                        "JetStream stream '" + key.Label() +
                            (is_done ? "' has moved here from cluster "
                                     : "' stays here, without ending its move with cluster ") +
                            base::GoQuote(own.cluster));
  }
  Apply({key, config, std::move(after)});
}

void MoveSteps::Conclude(EngineContext& engine, const StreamKey& key, Move& move,
                         const ApiError& error) {
  constexpr uint64_t kRetryMs = 1000;
  move.is_changing = false;
  move.report = {};
  if (error) move.retries_at = engine.timers.now() + kRetryMs;
  if (std::exchange(move.error, error.text) != error.text && error)
    engine.host.Report(base::LogLevel::kWarning,
                       "The move of JetStream stream '" + key.Label() + "' waits: " + error.text);
}

void MoveSteps::Apply(OwnChange change) {
  const StreamKey key = change.key;
  const std::shared_ptr<Move> move = moves_.at(key);
  move->is_changing = true;
  ApplyOwnChange(engine_, std::move(change),
                 [key, move](EngineContext& first, const ApiError& error) {
                   Conclude(first, key, *move, error);
                 });
}

void MoveSteps::Diagnose(std::vector<metrics::Diagnosis>& out) const {
  constexpr size_t kNamedMax = 20;
  size_t count = 0;
  for (const auto& [key, move] : moves_) {
    if (move->error.empty() || ++count > kNamedMax) continue;
    out.push_back({.kind = "move_waits",
                   .text = "The move of stream " + key.name + " of account " + key.account +
                           " waits: " + move->error + ".",
                   .fix = "Remove the cause, or cancel the move by setting its placement back.",
                   .account = key.account,
                   .stream = key.name});
  }
}

}  // namespace martlet::jetstream
