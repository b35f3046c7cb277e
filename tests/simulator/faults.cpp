#include "faults.h"

#include <array>
#include <deque>
#include <set>
#include <span>

#include "fault.h"
#include "inside/raft_history.h"
#include "os/trace.h"

namespace martlet::simulator {
namespace {

constexpr std::array kPlannedKinds = {&Fault::Reload,     &Fault::Upgrade,      &Fault::Upgrade,
                                      &Fault::BusyCpu,    &Fault::SlowDisk,     &Fault::StepDown,
                                      &Fault::StepDown,   &Fault::MetaStepDown, &Fault::Scale,
                                      &Fault::PacketLoss, &Fault::RemovePeer,   &Fault::LateLink};
constexpr size_t kKindsOfOneServer = 5;  // the first of those
constexpr std::array kFailureKinds = {
    &Fault::Restart,          &Fault::Kill,         &Fault::Kill,
    &Fault::PowerCut,         &Fault::PowerCut,     &Fault::Freeze,
    &Fault::Partition,        &Fault::Partition,    &Fault::SlowLink,
    &Fault::BrokenConnection, &Fault::HungDisk,     &Fault::FullDisk,
    &Fault::ClockJump,        &Fault::CrashLoop,    &Fault::CrashLoop,
    &Fault::FailingDisk,      &Fault::ChaseLeaders, &Fault::ChaseLeaders,
    &Fault::ChaseLeaders};

// A few kinds that come often meet each other more than all kinds would.
std::vector<Fault::Kind> PickKinds(const World& world, Chance& chance) {
  std::vector<Fault::Kind> kinds;
  const auto add = [&](const auto& from, int64_t count) {
    while (count-- > 0) kinds.push_back(from[chance.Bits() % from.size()]);
  };
  const size_t planned =
      world.deployment.all.size() == 1 ? kKindsOfOneServer : kPlannedKinds.size();
  add(std::span(kPlannedKinds).first(planned),
      world.has_failures() ? chance.Between(0, 2) : chance.Between(1, 4));
  if (world.has_failures()) add(kFailureKinds, chance.Between(1, 4));
  // Half of the failures need a second server.
  if (world.has_failures() && world.deployment.all.size() == 1)
    kinds.push_back(chance.Pick({&Fault::PowerCut, &Fault::CrashLoop, &Fault::Restart}));
  if (world.has_failures() && !world.deployment.regions.empty()) kinds.push_back(&Fault::CutRegion);
  if (!world.deployment.regions.empty() && chance.OneIn(2))
    kinds.insert(kinds.end(), 2, &Fault::Move);
  if (world.has_failures() && world.runs_unsynced)
    kinds.insert(kinds.end(),
                 {&Fault::PowerCut, &Fault::Kill, &Fault::LeaveLaggard, &Fault::ChaseLeaders});
  if (world.without_clients != nullptr) kinds.push_back(&Fault::Restart);
  if (world.shape == Shape::kSmall && world.faults == Faults::kPlanned)
    kinds.insert(kinds.end(), {&Fault::StepDown, &Fault::LateLink});
  return kinds;
}

Node* PickTarget(const World& world, Chance chance) {
  const std::vector<Node*>& all = world.deployment.all;
  const std::optional<GroupKey> group = PickGroup(chance);
  if (!group || chance.OneIn(2)) return chance.Pick(all);
  return *std::ranges::find(all, &LeadingHost(*group), [](Node* node) { return &node->host; });
}

void AwaitNextFault(World& world, Chance& chance) {
  const Time pause = chance.Spread(100 * kMillisecond, 4 * kSecond);
  world.busy_from = Now() + pause - 30 * kMillisecond;
  world.busy_until = Now() + pause + 200 * kMillisecond;
  Sleep(pause);
}

void Inject(World& world, Chance& chance, Node& node, Fault::Kind kind, bool is_failure) {
  std::optional<Outage> outage;
  // A clock excuses no request, and a chase has its own victims.
  if (is_failure && kind != &Fault::ClockJump && kind != &Fault::ChaseLeaders)
    outage.emplace(node.host);
  (Fault(world, chance, node).*kind)();
}

void InjectSingleFailures(World& world, Chance& chance) {
  for (int64_t left = chance.Between(1, 2); left > 0; --left) {
    AwaitHealth(world);
    Sleep(world.calm_from == kNever ? kRecoveryTime : kTimeout);
    AwaitNextFault(world, chance);
    world.first_failure = std::min(world.first_failure, Now());
    world.calm_from = kNever;
    Fault::Kind kind =
        world.failure == Failure::kCutLink ? &Fault::CutLink
        : world.failure == Failure::kSlowLinks
            ? &Fault::SlowLinks
            : chance.Pick({&Fault::Kill, &Fault::PowerCut, &Fault::Freeze, &Fault::Partition});
    // From a copy, so that recorded seeds keep the rest of their plans.
    if (Chance own = Chance(chance).Fork(); world.failure == Failure::kOutage && own.OneIn(3))
      kind = own.Pick({&Fault::LoseDisk, &Fault::DamageBlock});
    if (left == 1 && world.failure == Failure::kOutage && world.deployment.regions.empty() &&
        chance.OneIn(3))
      kind = &Fault::LoseServer;
    world.last_failure = Now();
    Inject(world, chance, *world.victim, kind, /*is_failure=*/true);
  }
}

}  // namespace

void InjectFaults(World& world, Chance& chance) {
  if (world.victim != nullptr) return InjectSingleFailures(world, chance);
  const std::vector<Fault::Kind> kinds = PickKinds(world, chance);
  const auto odds_of_cluster = chance.Pick<uint64_t>({2, 12});
  const bool aims_at_moves = std::ranges::count(kinds, &Fault::Move) > 0 &&
                             world.faults != Faults::kNone && Chance(chance).Fork().OneIn(2);
  std::set<const Node*> taken;
  Tasks tasks(chance);
  for (int64_t left = chance.Between(4, 16); left > 0; --left) {
    AwaitNextFault(world, chance);
    const Fault::Kind kind = chance.Pick(kinds);
    const bool is_failure =
        world.has_failures() && (std::ranges::count(kFailureKinds, kind) > 0 ||
                                 kind == &Fault::CutRegion || kind == &Fault::LeaveLaggard);
    std::vector<Node*> nodes = {PickTarget(world, chance.Fork())};
    if (aims_at_moves) {
      const Host* const host = Fault(world, chance, *nodes[0]).MoveUntilStep();
      for (Node* const node : world.deployment.all) {
        if (&node->host == host && !chance.OneIn(3)) nodes = {node};
      }
      world.StayBusy(300 * kMillisecond);
    }
    if (world.faults == Faults::kNone) {
      nodes.clear();
    } else if (world.faults == Faults::kPlanned) {
      if (kind == &Fault::Restart) nodes = {world.without_clients};
      // The manual asks for one member at a time.
      if (kind == &Fault::Restart && world.is_upgrading) nodes.clear();
      if (kind == &Fault::Upgrade && taken.contains(world.without_clients)) nodes.clear();
    } else if (is_failure) {
      if (chance.OneIn(odds_of_cluster)) nodes = world.deployment.PickStores(chance);
      world.first_failure = std::min(world.first_failure, Now());
      world.calm_from = kNever;
    }
    for (Node* const node : nodes) {
      if (!taken.insert(node).second) continue;
      tasks.Start([&, kind, node, is_failure](Chance& own) {
        Inject(world, own, *node, kind, is_failure);
        taken.erase(node);
      });
    }
    Sleep(world.busy_until - Now());
  }
  tasks.JoinAll();
}

void CutPowerTogether(World& world, const std::vector<Node*>& nodes,
                      absl::FunctionRef<void()> meanwhile) {
  world.first_failure = std::min(world.first_failure, Now());
  world.calm_from = kNever;
  std::deque<Outage> outages;
  for (Node* const node : nodes) {
    Trace("FAULT", node->host.name + " power cut");
    outages.emplace_back(node->host);
    node->CutPower();
  }
  Sleep(100 * kMillisecond);
  meanwhile();
  for (Node* const node : nodes) node->Start();
  outages.clear();
  world.calm_from = Now() + kRecoveryTime;
  Sleep(kRecoveryTime);
  AwaitHealth(world);
}

void AwaitHealth(World& world) {
  const Time deadline = Now() + 60 * kSecond;
  for (Node* const node : world.deployment.all) {
    for (; !node->is_gone; Sleep(250 * kMillisecond)) {
      const std::string health = HttpGet(world, *node, "/healthz");
      if (JsonField(health, "status") == "ok") break;
      if (Now() > deadline)
        Fail("a server stays unhealthy", node->host.name + " " + JsonField(health, "error"));
    }
  }
}

}  // namespace martlet::simulator
