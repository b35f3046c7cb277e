#include "faults.h"

#include <csignal>
#include <set>
#include <span>

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"

namespace martlet::simulator {
namespace {

// One fault, from its beginning to its end. No other has its server meanwhile.
class Fault {
 public:
  using Kind = void (Fault::*)();

  Fault(World& world, Chance& chance, Node& node) : world_(world), chance_(chance), node_(node) {}

  void Reload() {
    Begin("reload");
    node_.Reload(absl::StrCat("max_connections: ", chance_.Between(1000, 9000)));
  }

  void Upgrade() {
    // The state of a rollback is global, and here all servers share it.
    if (std::exchange(world_.is_upgrading, true)) return;
    Begin("upgrade");
    Time& latency = node_.process().latency_max;
    const Time usual = latency;
    if (chance_.OneIn(2)) latency = chance_.Spread(kMillisecond, 10 * kMillisecond);  // a busy host
    Time& sync_time = node_.host.disk.sync_time;
    const Time usual_sync = sync_time;
    if (chance_.OneIn(3)) {
      sync_time = chance_.Spread(2 * kMillisecond, 10 * kMillisecond);
      Sleep(20 * sync_time);  // so that commits are paced
    }
    const std::string result = node_.Upgrade();
    sync_time = usual_sync;
    latency = usual;
    if (world_.faults == Faults::kPlanned) AwaitHealth(world_);
    if (!absl::StrContains(result, "Upgraded") && world_.IsCalmSince(0))
      Fail("an upgrade fails", result);
    world_.is_upgrading = false;
  }

  void BusyCpu() {
    Begin("busy CPU");
    SetMeanwhile(node_.process().latency_max, chance_.Spread(kMillisecond, 20 * kMillisecond));
  }

  void SlowDisk() {
    Begin("slow disk");
    SetMeanwhile(node_.host.disk.sync_time, chance_.Spread(3 * kMillisecond, 30 * kMillisecond));
  }

  void PacketLoss() {
    Begin("packet loss");
    SetOnAllLinks(&Link::retransmission, chance_.Spread(5 * kMillisecond, 60 * kMillisecond));
  }

  void StepDown() {
    if (world_.streams.empty()) return;
    Order("app", "$JS.API.STREAM.LEADER.STEPDOWN." + chance_.Pick(world_.streams).name, "");
  }

  void MetaStepDown() { Order("sys", "$JS.API.META.LEADER.STEPDOWN", ""); }

  void Scale() {
    if (world_.streams.empty()) return;
    const World::Stream stream = chance_.Pick(world_.streams);
    Order("app", "$JS.API.STREAM.UPDATE." + stream.name,
          stream.Config(world_.PickReplicas(chance_)));
  }

  void Move() {
    if (world_.streams.empty()) return;
    World::Stream stream = chance_.Pick(world_.streams);
    absl::StrAppend(&stream.fields, R"(,"placement":{"cluster":")",
                    world_.deployment.PickStores(chance_)[0]->host.name.substr(0, 1), "\"}");
    NatsClient client(world_, chance_, absl::StrCat("mover", Now()));
    const auto info = client.Request("$JS.API.STREAM.INFO." + stream.name, "");
    if (!info) return;
    world_.moved_streams.insert(stream.name);
    Order("app", "$JS.API.STREAM.UPDATE." + stream.name,
          stream.Config(static_cast<int>(info->Number("config.num_replicas"))));
  }

  void Restart() {
    const int signal = chance_.Pick({SIGTERM, SIGUSR2});
    Begin(signal == SIGTERM ? "stop" : "lame duck mode");
    node_.Stop(signal);
    StartLater();
  }

  void Kill() {
    AwaitBucketCall();
    KillFor("kill");
    StartLater();
  }

  void PowerCut() {
    AwaitBucketCall();
    Begin("power cut");
    node_.CutPower();
    StartLater();
  }

  // These two need the other replicas of each stream.
  void LoseDisk() {
    KillFor("lost disk");
    FileSystem& disk = node_.host.disk;
    disk.SetNames({{disk.Find(nullptr, "/store"), nullptr}});
    disk.Sync(*disk.Find(nullptr, "/").inode);
    StartLater();
  }

  void DamageBlock() {
    KillFor("damaged block");
    if (const std::vector<FileSystem::Place> blocks = NewestBlocks(); !blocks.empty()) {
      const FileSystem::Place block = chance_.Pick(blocks);
      FileSystem& disk = node_.host.disk;
      DiskFile file(disk, *block.inode);
      const auto offset = chance_.Bits() % block.inode->size;
      const int64_t harm = chance_.Between(0, 3);
      Trace("FAULT", absl::StrCat(block.name, " gets harm ", harm, " at ", offset));
      if (harm == 0) disk.SetNames({{block, nullptr}});
      if (harm == 1) file.Resize(0);
      if (harm == 2) file.Resize(offset);
      if (harm == 3) file.WriteAt(offset, "damage");
    }
    StartLater();
  }

  void Freeze() {
    Begin("freeze");
    node_.process().SetFrozen(true);
    world_.frozen_since = Now();
    Last();
    world_.frozen_since = kNever;
    node_.process().SetFrozen(false);
  }

  void Partition() {
    const bool is_whole = chance_.OneIn(2) || world_.failure == Failure::kOutage;
    std::vector<Link*> links;
    std::string text = "partition";
    for (Node* const other : world_.deployment.all) {
      if (other == &node_ || (!is_whole && chance_.OneIn(2))) continue;
      links.push_back(&node_.host.LinkTo(other->host));
      links.push_back(&other->host.LinkTo(node_.host));
      text += " " + other->host.name;
    }
    Begin(text);
    CutMeanwhile(links);
  }

  void CutRegion() {
    std::vector<Link*> links;
    const char own = node_.host.name[0];
    const char spared = chance_.Pick({'a', 'b', 'c', own, own, own});
    for (Node* const inside : world_.deployment.all) {
      for (Node* const other : world_.deployment.all) {
        if (inside->host.name[0] == own && other->host.name[0] != own &&
            other->host.name[0] != spared)
          links.insert(links.end(),
                       {&inside->host.LinkTo(other->host), &other->host.LinkTo(inside->host)});
      }
    }
    Begin(std::string("region reaches only ") + spared);
    CutMeanwhile(links);
  }
  void CutLink() {
    const std::vector<Node*>& home = world_.deployment.home;
    Host& other = home[home[0] == &node_ ? 1 : 0]->host;
    Begin("cut link to " + other.name);
    if (chance_.OneIn(2)) {
      for (Socket* const socket : Connections()) {
        if (socket->remote().host == &other) socket->Break();
      }
    }
    ++other.LinkTo(node_.host).cuts;
    SetMeanwhile(node_.host.LinkTo(other).cuts, 1);
    --other.LinkTo(node_.host).cuts;
  }

  void SlowLinks() {
    Begin("slow links");
    SetOnAllLinks(&Link::bytes_per_second, chance_.Spread(150'000, 500'000));
  }

  void SlowLink() {
    const Host& other = chance_.Pick(world_.deployment.all)->host;
    Begin("slow link to " + other.name);
    SetMeanwhile(node_.host.LinkTo(other).bytes_per_second, chance_.Spread(100'000, 3'000'000));
  }

  // As by a firewall or a proxy that forgets it.
  void BrokenConnection() {
    const std::vector<Socket*> sockets = Connections();
    if (sockets.empty()) return;
    Socket& socket = *chance_.Pick(sockets);
    Begin(absl::StrCat("reset ", socket.local().port, ">", socket.remote().host->name, ":",
                       socket.remote().port));
    socket.Break();
  }

  void HungDisk() {
    Begin("hung disk");
    node_.host.disk.hangs_until = Now() + duration_;
    Last();
  }

  void FullDisk() {
    Begin("full disk");
    node_.host.disk.free_pages = 0;
    SetMeanwhile(node_.host.disk.is_full, true);
  }

  void ClockJump() {
    const Time offset = chance_.Pick({-1, 1}) * chance_.Spread(kMillisecond, 10 * kSecond);
    Begin(absl::StrCat("clock jump of ", offset / kMillisecond, " ms"));
    SetMeanwhile(node_.host.wall_clock_offset, offset);
  }

 private:
  void Begin(const std::string& text) {
    text_ = node_.host.name + " " + text;
    Trace("FAULT", text_);
  }

  void KillFor(const std::string& text) {
    Begin(text);
    world_.killed_at = Now();
    node_.Stop(SIGKILL);
  }

  // A start reads these. Damage in older ones would show later, when the world counts as calm.
  std::vector<FileSystem::Place> NewestBlocks() const {
    std::vector<FileSystem::Place> blocks;
    const Inode* const streams = node_.host.disk.Find(nullptr, "/store/martlet/streams").inode;
    if (streams == nullptr) return blocks;
    for (const auto& [id, directory] : streams->entries) {
      const auto newest = std::find_if(
          directory->entries.rbegin(), directory->entries.rend(),
          [](const auto& file) { return file.first.ends_with(".log") && file.second->size > 0; });
      if (newest != directory->entries.rend())
        blocks.push_back({directory, newest->first, newest->second});
    }
    return blocks;
  }

  // So that crashes meet each step of an upload or a deletion, and what follows it on the disk.
  void AwaitBucketCall() {
    if (!world_.uses_bucket || world_.victim != nullptr) return;
    const Time deadline = Now() + 5 * kSecond;
    for (int64_t calls = chance_.Between(1, 12); calls > 0 && Wait(&node_.host.disk, deadline);)
      --calls;
    Sleep(chance_.Spread(100 * kMicrosecond, 100 * kMillisecond));
  }

  std::vector<Socket*> Connections() {
    constexpr int kDescriptorsMax = 128;
    std::vector<Socket*> sockets;
    for (int fd = 0; fd < kDescriptorsMax; ++fd) {
      const Process::Descriptor* const descriptor = node_.process().Lookup(fd);
      if (descriptor == nullptr || descriptor->file->kind() != Socket::kKind) continue;
      auto* const socket = static_cast<Socket*>(descriptor->file.get());
      if (socket->remote().host != nullptr) sockets.push_back(socket);
    }
    return sockets;
  }

  void Last() {
    world_.failing_since = Now();
    Sleep(duration_);
    world_.failing_since = kNever;
    Trace("FAULT", text_ + " ends");
  }

  void CutMeanwhile(const std::vector<Link*>& links) {
    for (Link* const link : links) ++link->cuts;
    Last();
    for (Link* const link : links) --link->cuts;
  }
  template <class Value>
  void SetMeanwhile(Value& setting, Value value) {
    const Value before = std::exchange(setting, value);
    Last();
    setting = before;
  }

  void SetOnAllLinks(int64_t Link::*setting, int64_t value) {
    for (const Node* const other : world_.deployment.all)
      node_.host.LinkTo(other->host).*setting = value;
    Last();
    for (const Node* const other : world_.deployment.all)
      node_.host.LinkTo(other->host).*setting = Link().*setting;
  }

  void StartLater() {
    Last();
    node_.Start();
    if (&node_ == world_.without_clients) AwaitHealth(world_);
  }

  // It may be refused, as during another change.
  void Order(const char* user, const std::string& subject, const std::string& body) {
    if (world_.deployment.home.size() == 1 && world_.deployment.regions.empty()) return;
    NatsClient client(world_, chance_, absl::StrCat("operator", Now()), user);
    Trace("FAULT", subject + " " + body);
    client.StartRequest(subject, body);
    client.Idle(kSecond);
  }

  World& world_;
  Chance& chance_;
  Node& node_;
  const Time duration_ = world_.victim != nullptr ? chance_.Between(kSecond, 25 * kSecond)
                                                  : chance_.Spread(50 * kMillisecond, 15 * kSecond);
  std::string text_;
};

constexpr std::array kPlannedKinds = {
    &Fault::Reload,   &Fault::Upgrade,  &Fault::Upgrade,      &Fault::BusyCpu, &Fault::SlowDisk,
    &Fault::StepDown, &Fault::StepDown, &Fault::MetaStepDown, &Fault::Scale,   &Fault::PacketLoss};
constexpr size_t kKindsOfOneServer = 5;  // the first of those
constexpr std::array kFailureKinds = {&Fault::Restart,          &Fault::Kill,      &Fault::Kill,
                                      &Fault::PowerCut,         &Fault::PowerCut,  &Fault::Freeze,
                                      &Fault::Partition,        &Fault::Partition, &Fault::SlowLink,
                                      &Fault::BrokenConnection, &Fault::HungDisk,  &Fault::FullDisk,
                                      &Fault::ClockJump};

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
  if (world.has_failures() && !world.deployment.regions.empty()) kinds.push_back(&Fault::CutRegion);
  if (!world.deployment.regions.empty() && chance.OneIn(2))
    kinds.insert(kinds.end(), 2, &Fault::Move);
  if (world.without_clients != nullptr) kinds.push_back(&Fault::Restart);
  return kinds;
}

void AwaitNextFault(World& world, Chance& chance) {
  const Time pause = chance.Spread(100 * kMillisecond, 4 * kSecond);
  world.busy_from = Now() + pause - 30 * kMillisecond;
  world.busy_until = Now() + pause + 200 * kMillisecond;
  Sleep(pause);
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
    world.last_failure = Now();
    (Fault(world, chance, *world.victim).*kind)();
  }
}

}  // namespace

void InjectFaults(World& world, Chance& chance) {
  if (world.victim != nullptr) return InjectSingleFailures(world, chance);
  const std::vector<Fault::Kind> kinds = PickKinds(world, chance);
  const auto odds_of_cluster = chance.Pick<uint64_t>({2, 12});
  std::set<const Node*> taken;
  Tasks tasks(chance);
  for (int64_t left = chance.Between(4, 16); left > 0; --left) {
    AwaitNextFault(world, chance);
    const Fault::Kind kind = chance.Pick(kinds);
    std::vector<Node*> nodes = {chance.Pick(world.deployment.all)};
    if (world.faults == Faults::kNone) {
      nodes.clear();
    } else if (world.faults == Faults::kPlanned) {
      if (kind == &Fault::Restart) nodes = {world.without_clients};
      // The manual asks for one member at a time.
      if (kind == &Fault::Restart && world.is_upgrading) nodes.clear();
      if (kind == &Fault::Upgrade && taken.contains(world.without_clients)) nodes.clear();
    } else if (std::ranges::count(kFailureKinds, kind) > 0 || kind == &Fault::CutRegion) {
      if (chance.OneIn(odds_of_cluster)) nodes = world.deployment.PickStores(chance);
      world.first_failure = std::min(world.first_failure, Now());
      world.calm_from = kNever;
    }
    for (Node* const node : nodes) {
      if (!taken.insert(node).second) continue;
      tasks.Start([&, kind, node](Chance& own) {
        (Fault(world, own, *node).*kind)();
        taken.erase(node);
      });
    }
    Sleep(world.busy_until - Now());
  }
  tasks.JoinAll();
}

void AwaitHealth(World& world) {
  const Time deadline = Now() + 60 * kSecond;
  for (Node* const node : world.deployment.all) {
    for (;; Sleep(250 * kMillisecond)) {
      const std::string health = HttpGet(world, *node, "/healthz");
      if (JsonField(health, "status") == "ok") break;
      if (Now() > deadline)
        Fail("a server stays unhealthy", node->host.name + " " + JsonField(health, "error"));
    }
  }
}

}  // namespace martlet::simulator
