// The kinds of faults. faults.cpp plans them.
#pragma once

#include <csignal>
#include <string>
#include <vector>

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "faults.h"
#include "inside/raft_history.h"
#include "inside/rare_states.h"
#include "os/trace.h"
#include "store_files.h"

namespace martlet::simulator {

/// One fault, from its beginning to its end. No other has its server meanwhile.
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

  // What goes by way of a third server then comes first.
  void LateLink() {
    const Host& other = chance_.Pick(world_.deployment.all)->host;
    Begin("late link to " + other.name);
    const Time lag = chance_.Spread(5 * kMillisecond, 30 * kMillisecond);
    node_.host.LinkTo(other).delay += lag;
    Last();
    node_.host.LinkTo(other).delay -= lag;
  }

  void StepDown() {
    if (world_.streams.empty()) return;
    // The successor may then hear requests that the leader has answered before it began to hand
    // over.
    Link& link = node_.host.LinkTo(chance_.Pick(world_.deployment.home)->host);
    const Time lag = chance_.OneIn(3) ? 0 : 30 * kMillisecond;
    link.delay += lag;
    Sleep(lag);
    Order("app", "$JS.API.STREAM.LEADER.STEPDOWN." + chance_.Pick(world_.streams).name, "");
    link.delay -= lag;
  }

  void MetaStepDown() { Order("sys", "$JS.API.META.LEADER.STEPDOWN", ""); }

  void Scale() {
    if (world_.streams.empty()) return;
    const World::Stream stream = chance_.Pick(world_.streams);
    Order("app", "$JS.API.STREAM.UPDATE." + stream.name,
          stream.Config(world_.PickReplicas(chance_)));
  }

  void RemovePeer() {
    if (world_.streams.empty() || world_.without_clients != nullptr) return;
    if (IsPresent(Cause::kOutage, nullptr)) NoteCause(Cause::kRemovedPeer, node_.host, kNever);
    Order("app", "$JS.API.STREAM.PEER.REMOVE." + chance_.Pick(world_.streams).name,
          R"({"peer":")" + node_.host.name + "\"}");
  }

  void Move() {
    BeginMove([this](const std::string& subject, const std::string& body) {
      Order("app", subject, body);
    });
  }

  /// Returns when a move has reached one of its last steps, with the server that has. Null: none
  /// has.
  const Host* MoveUntilStep() {
    const Host* host = nullptr;
    BeginMove([&](const std::string& subject, const std::string& body) {
      NatsClient client(world_, chance_, absl::StrCat("operator", Now()));
      Trace("FAULT", subject + " " + body);
      client.StartRequest(subject, body);
      client.Idle(kMicrosecond);  // only then is it written
      world_.StayBusy(500 * kMillisecond);
      host =
          AwaitRareState(kStepsOfMove[chance_.Bits() % kStepsOfMove.size()], Now() + 2 * kSecond);
    });
    return host;
  }

  void Restart() {
    const int signal = chance_.Pick({SIGTERM, SIGUSR2});
    Begin(signal == SIGTERM ? "stop" : "lame duck mode");
    node_.Stop(signal);
    if (world_.has_failures() && chance_.OneIn(2)) {
      Begin("power cut after its stop");
      node_.CutPower();
    }
    StartLater();
  }

  void Kill() {
    AwaitAim();
    KillFor("kill");
    StartLater();
  }

  void PowerCut() {
    AwaitAim();
    Begin("power cut");
    node_.CutPower();
    StartLater();
  }

  // The next crash comes during the recovery from the last one, or right after it.
  void CrashLoop() {
    for (int64_t left = chance_.Between(2, 4); left > 0; --left) {
      AwaitAim();
      const bool is_kill = chance_.OneIn(3);
      Begin(is_kill ? "kill in a loop" : "power cut in a loop");
      is_kill ? node_.Stop(SIGKILL) : node_.CutPower();
      Sleep(chance_.Spread(kMillisecond, kSecond));
      node_.Start();
      Sleep(chance_.Spread(kMillisecond, 2 * kSecond));
    }
  }

  // These two need the other replicas of each stream.
  void LoseDisk() {
    KillFor("lost disk");
    EmptyStore(node_.host);
    StartLater();
  }

  void DamageBlock() {
    KillFor("damaged block");
    NoteCause(Cause::kDamagedBlock, node_.host, Now() + duration_);
    // A start reads the newest of each stream. Other damage would show when the world is calm.
    std::vector<FileSystem::Place> newest = FindBlocks(node_.host);
    std::ranges::reverse(newest);
    newest.erase(std::ranges::unique(newest, {}, &FileSystem::Place::directory).begin(),
                 newest.end());
    if (!newest.empty()) DamageFile(node_.host, chance_.Pick(newest), chance_);
    StartLater();
  }

  // The others must keep all guarantees without it.
  void LoseServer() {
    if (chance_.OneIn(2)) {
      KillFor("kill for good");
    } else {
      Begin("power cut for good");
      node_.CutPower();
    }
    node_.is_gone = true;
    NoteCause(Cause::kLostServer, node_.host, kNever);
    Last();
    // Routes would otherwise keep its subscriptions until their pings fail, for up to 90 s.
    for (const Node* const other : world_.deployment.all) {
      if (other != &node_) ResetConnections(*other, node_.host);
    }
  }

  // Each leader is cut off until soon after the next one is elected, so logs diverge. If only the
  // others see its connections end, they elect while it still takes itself for the leader.
  void ChaseLeaders() {
    const std::optional<GroupKey> group = PickGroup(chance_);
    const bool resets = !chance_.OneIn(3);
    for (int64_t left = group ? chance_.Between(2, 5) : 0; left > 0; --left) {
      Host& leader = LeadingHost(*group);
      Trace("FAULT", leader.name + " is cut off as a leader");
      const Outage outage(leader);
      AddCuts(leader, 1);
      world_.chased = &leader;
      world_.StayBusy(300 * kMillisecond);
      Sleep(chance_.Spread(kMillisecond, 300 * kMillisecond));
      for (Node* const other : world_.deployment.all) {
        if (resets) ResetConnections(*other, leader);
      }
      for (const Time end = Now() + 3 * kSecond; Now() < end && &LeadingHost(*group) == &leader;)
        Sleep(kMillisecond);
      Sleep(chance_.OneIn(2) ? chance_.Spread(kMillisecond, 50 * kMillisecond) : kSecond);
      AddCuts(leader, -1);
      world_.chased = nullptr;
    }
  }

  // One member falls behind. This one then loses power, and returns to a world with only that
  // member. The others keep all that they have, so no acknowledged message may be lost.
  void LeaveLaggard() {
    const std::vector<Node*>& home = world_.deployment.home;
    Host& laggard = chance_.Pick(home)->host;
    if (&laggard == &node_.host) return;
    Begin("loses power while " + laggard.name + " is behind");
    const Outage outage(laggard);
    AddCuts(laggard, 1);
    world_.StayBusy(300 * kMillisecond);
    Sleep(chance_.Spread(5 * kMillisecond, 150 * kMillisecond));
    node_.CutPower();
    std::vector<Link*> links;
    for (Node* const other : home) {
      if (other == &node_ || &other->host == &laggard) continue;
      for (Host* const one : {&node_.host, &laggard})
        links.insert(links.end(), {&one->LinkTo(other->host), &other->host.LinkTo(*one)});
    }
    AddCuts(laggard, -1);
    node_.Start();
    CutMeanwhile(links);
  }

  void Freeze() {
    Begin("freeze");
    node_.process().SetFrozen(true);
    const Time began = world_.frozen_since = Now();
    Last();
    world_.frozen_since = kNever;
    node_.process().SetFrozen(false);
    // docs/failures.md: for a server that "keeps running late, all servers lengthen Raft's
    // timeouts". So the outage lasts longer after a second freeze.
    constexpr Time kLatenessKept = 10 * kSecond;
    const Time before = std::exchange(node_.thawed_at, Now());
    if (before != 0 && began < before + kLatenessKept) Sleep(kLatenessKept / 2);
  }

  void Partition() {
    const bool is_whole = chance_.OneIn(2) || world_.failure == Failure::kOutage;
    const bool is_one_way = world_.victim == nullptr && chance_.OneIn(3);
    const bool still_sends = is_one_way && chance_.OneIn(2);
    std::vector<Link*> links;
    std::string text = !is_one_way   ? "partition"
                       : still_sends ? "does not hear"
                                     : "is not heard by";
    for (Node* const other : world_.deployment.all) {
      if (other == &node_ || (!is_whole && chance_.OneIn(2))) continue;
      if (!still_sends) links.push_back(&node_.host.LinkTo(other->host));
      if (still_sends || !is_one_way) links.push_back(&other->host.LinkTo(node_.host));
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
    if (chance_.OneIn(2)) ResetConnections(node_, other);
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
    const std::vector<Socket*> sockets = Connections(node_);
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
    NoteCause(Cause::kFullDisk, node_.host, Now() + duration_);
    node_.host.disk.free_pages = 0;
    SetMeanwhile(node_.host.disk.is_full, true);
  }

  void FailingDisk() {
    if (!node_.is_ready()) return;  // a start may end for that
    const auto pick = [&] { return chance_.Pick<uint64_t>({0, 1, 3, 30}); };
    const FileSystem::ErrorOdds odds = {pick(), pick(), pick()};
    Begin(absl::StrCat("disk fails one in ", odds.reads, " reads, ", odds.writes, " writes and ",
                       odds.syncs, " syncs"));
    NoteCause(Cause::kDiskErrors, node_.host, Now() + duration_);
    SetMeanwhile(node_.host.disk.error_odds, odds);
  }

  void ClockJump() {
    const Time offset = chance_.Pick({-1, 1}) * chance_.Spread(kMillisecond, kClockJumpMax);
    Begin(absl::StrCat("clock jump of ", offset / kMillisecond, " ms"));
    NoteCause(Cause::kWrongClock, node_.host, Now() + duration_);
    SetMeanwhile(node_.host.wall_clock_offset, offset);
  }

 private:
  void Begin(const std::string& text) {
    text_ = node_.host.name + " " + text;
    Trace("FAULT", text_);
  }

  template <class Send>
  void BeginMove(Send send) {
    if (world_.streams.empty()) return;
    World::Stream stream = chance_.Pick(world_.streams);
    absl::StrAppend(&stream.fields, R"(,"placement":{"cluster":")",
                    world_.deployment.PickStores(chance_)[0]->host.name.substr(0, 1), "\"}");
    NatsClient client(world_, chance_, absl::StrCat("mover", Now()));
    const auto info = client.Request("$JS.API.STREAM.INFO." + stream.name, "");
    if (!info) return;
    world_.moved_streams.insert(stream.name);
    send("$JS.API.STREAM.UPDATE." + stream.name,
         stream.Config(static_cast<int>(info->Number("config.num_replicas"))));
  }

  void KillFor(const std::string& text) {
    Begin(text);
    world_.killed_at = Now();
    node_.Stop(SIGKILL);
  }

  void AwaitAim() {
    if (world_.victim != nullptr) return;  // workloads measure from the planned moment
    if (world_.uses_bucket && chance_.OneIn(2)) return AwaitBucketCall();
    // What was confirmed must be on the disk before anything else brings it there.
    if (chance_.OneIn(3)) {
      Wait(chance_.OneIn(2) ? &world_.answered : &world_.changed, Now() + 3 * kSecond);
      return;
    }
    if (chance_.OneIn(3)) AwaitRareState(node_.host, Now() + 3 * kSecond);
    if (chance_.OneIn(2)) return;
    node_.host.disk.AwaitSync(Now() + 100 * kMillisecond);
    Sleep(chance_.Between(0, node_.host.disk.sync_time));  // an early answer has time to leave
  }

  // So that crashes meet each step of an upload or a deletion, and what follows it on the disk.
  void AwaitBucketCall() {
    const Time deadline = Now() + 5 * kSecond;
    for (int64_t calls = chance_.Between(1, 12); calls > 0 && Wait(&node_.host.disk, deadline);)
      --calls;
    Sleep(chance_.Spread(100 * kMicrosecond, 100 * kMillisecond));
  }

  void AddCuts(Host& host, int count) {
    for (Node* const other : world_.deployment.all) {
      if (&other->host == &host) continue;
      host.LinkTo(other->host).cuts += count;
      other->host.LinkTo(host).cuts += count;
    }
  }

  static void ResetConnections(const Node& node, const Host& to) {
    for (Socket* const socket : Connections(node)) {
      if (socket->remote().host == &to) socket->Break();
    }
  }

  static std::vector<Socket*> Connections(const Node& node) {
    constexpr int kDescriptorsMax = 128;
    std::vector<Socket*> sockets;
    for (int fd = 0; fd < kDescriptorsMax; ++fd) {
      const Process::Descriptor* const descriptor = node.process().Lookup(fd);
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
    world_.StayBusy(100 * kMillisecond);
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

}  // namespace martlet::simulator
