// Stores are damaged, lost, rolled back and removed, and an operator follows the manual. The stream
// must equal its model afterwards. It runs alone, because it brings its own faults.
#include <csignal>

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>

#include "faults.h"
#include "model/modelled_stream.h"
#include "os/trace.h"
#include "store/confirmation.h"
#include "store_files.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class StoreAccidents {
 public:
  StoreAccidents(World& world, Chance& chance) : world_(world), chance_(chance) {}

  void Run() {
    using Self = StoreAccidents;
    std::vector kinds = {&Self::DamageDerivedFiles, &Self::ChangeKey};
    if (nodes_.size() > 1) {
      kinds.insert(kinds.end(),
                   {&Self::DamageOneStore, &Self::DamageOneStore,
                    &Self::CutLogBesideLaggingReplicas, &Self::DamageAllReplicas,
                    &Self::DamageAllReplicas, &Self::RestoreSnapshot, &Self::EmptyMajority,
                    &Self::RescueMinority, &Self::LoseOnlyReplica, &Self::RemoveServer});
    }
    RunRounds(60);
    for (int64_t left = chance_.Between(1, 2); left > 0; --left) {
      std::ranges::rotate(nodes_, nodes_.begin() + chance_.Between(0, std::ssize(nodes_) - 1));
      Sleep(2 * kSecond);  // until every replica has all messages
      world_.calm_from = kNever;
      std::optional<Outage> outage(nodes_[0]->host);
      (this->*chance_.Pick(kinds))();
      AwaitReplicas();
      ReadFromEachReplica();
      outage.reset();
      Sleep(kRecoveryTime);
      AwaitHealth(world_);
      world_.calm_from = Now();
      stream_.CheckAll(absl::StrCat("replay", left));
      RunRounds(10);
    }
    if (nodes_.size() == 1) DamageOnlyCopy();
  }

 private:
  void RunRounds(int count) {
    for (stream_.client().Reconnect(); count > 0; --count) {
      stream_.RunRound();
      stream_.client().Idle(chance_.Spread(kMillisecond, 200 * kMillisecond));
    }
  }

  Message Ask(const char* user, const std::string& subject, const std::string& body = {},
              const NatsClient::Errors& expected = {}) {
    return NatsClient(world_, chance_, absl::StrCat("keeper", Now()), user, nodes_.back())
        .Retry("$JS.API." + subject, body, expected);
  }
  static std::string AsPeer(const Node& node) { return R"({"peer":")" + node.host.name + "\"}"; }
  std::span<Node* const> Majority() const { return std::span(nodes_).first(nodes_.size() / 2 + 1); }
  void Stop(Node& node) { node.Stop(chance_.Pick({SIGTERM, SIGKILL})); }
  void Expect(Cause cause) {
    for (const Node* const node : nodes_) NoteCause(cause, node->host, kNever);
  }

  void StartEmpty(Node& node) { StartEmptyStores(world_, chance_, {&node}); }
  void StartMajorityEmpty() {
    StartEmptyStores(world_, chance_, {Majority().begin(), Majority().end()});
  }

  void AwaitReplicas() {
    AwaitHealth(world_);
    for (const Time deadline = Now() + 60 * kSecond; nodes_.size() > 1; Sleep(kSecond)) {
      const std::string cluster = JsonField(Ask("app", "STREAM.INFO.MODEL").body, "cluster");
      const auto is_listed = [&](const Node* node) {
        return absl::StrContains(cluster, '"' + node->host.name + '"');
      };
      if (std::ranges::all_of(nodes_, is_listed) &&
          !absl::StrContains(cluster, R"("current":false)") &&
          JsonField(cluster, "desired").empty())
        return;
      if (Now() > deadline) Fail("a stream does not regain its replicas", cluster);
    }
  }

  // A replica notices the damage of an old block only when it reads that.
  void ReadFromEachReplica() {
    for (const Node* const node : std::exchange(damaged_, {})) {
      const std::string& name = node->host.name;
      for (; JsonField(Ask("app", "STREAM.INFO.MODEL").body, "cluster.leader") != name;
           Sleep(100 * kMillisecond)) {
        Ask("app", "STREAM.LEADER.STEPDOWN.MODEL", R"({"placement":{"preferred":")" + name + "\"}}",
            /*it is not current*/ {10005, 10041});
      }
      for (const Message& message :
           ReadStream(world_, chance_, "MODEL", absl::StrCat("scrub", Now())))
        stream_.CheckContent(message.StreamSequence(), message.subject, message);
      AwaitReplicas();
    }
  }

  // docs/internals/storage.md: the start does without them.
  void DamageDerivedFiles() {
    for (Node* const node : nodes_) {
      Stop(*node);
      for (const auto& file :
           FindFiles(node->host, "/store/martlet/streams", [](std::string_view name) {
             return name == "reached" || (name.ends_with(".sum") && !name.ends_with(".ids.sum"));
           })) {
        if (chance_.OneIn(3)) DamageFile(node->host, file, chance_);
      }
      node->Start();
      AwaitHealth(world_);
    }
  }

  void ChangeKey() {
    for (Node* const node : nodes_) {
      if (absl::StrContains(node->config, "new key")) return;
      Stop(*node);
      absl::StrReplaceAll(
          {{" key:", " prev_key:"}, {"store_dir:", R"(key: "new key", store_dir:)"}},
          &node->config);
      node->Start();
      if (chance_.OneIn(2)) {
        for (int64_t syncs = chance_.Spread(1, 100); syncs > 0; --syncs)
          node->host.disk.AwaitSync(Now() + 10 * kMillisecond);
        node->CutPower();
        node->Start();
      }
      AwaitHealth(world_);
    }
  }

  void DamageOneStore() {
    Node& node = *nodes_[0];
    Stop(node);
    if (chance_.OneIn(2)) RunRounds(5);
    const bool hits_log = chance_.OneIn(3);
    if (hits_log) NoteCause(Cause::kDamagedLog, node.host, kNever);
    // The file of a large entry may be a block too.
    NoteCause(Cause::kDamagedBlock, node.host, kNever);
    for (int64_t left = chance_.Between(1, 3); left > 0; --left) {
      const auto is_record = [&](std::string_view name) {
        return name.starts_with(hits_log ? "meta." : "stream.");
      };
      // Only one of its two copies: without both, the stream is offline until an operator acts.
      const auto files =
          left == 1 && chance_.OneIn(2) ? FindFiles(node.host, "/store/martlet", is_record)
          : !hits_log                   ? FindBlocks(node.host)
                      : FindFiles(node.host, "/store/martlet/raft", [](auto) { return true; });
      if (!files.empty()) DamageFile(node.host, chance_.Pick(files), chance_);
    }
    damaged_ = {&node};
    node.Start();
  }

  // The only copy of the last messages that is up has lost them, so no leader may be elected.
  void CutLogBesideLaggingReplicas() {
    Node& node = *nodes_[0];
    const auto first = std::span(nodes_).first((nodes_.size() + 1) / 2);
    for (Node* const lagging : first.subspan(1)) Stop(*lagging);
    RunRounds(5);
    // Only a log at rest has recorded its end.
    const bool is_at_rest = chance_.OneIn(2);
    for (Time synced = Now(); is_at_rest && Now() < synced + 2 * kSecond;) {
      node.host.disk.AwaitSync(synced + 2 * kSecond);
      if (Now() < synced + 2 * kSecond) synced = Now();
    }
    const auto current = std::span(nodes_).subspan(first.size());
    for (Node* const one : current) one->Stop(SIGKILL);
    node.Stop(SIGKILL);
    NoteCause(Cause::kDamagedLog, node.host, kNever);
    if (chance_.OneIn(4)) {
      RemoveFolder(node.host, "/store/martlet/raft");
    } else {
      for (const auto& file :
           FindFiles(node.host, "/store/martlet/raft",
                     [](std::string_view name) { return name.ends_with(".log"); }))
        CutFile(node.host, file, is_at_rest ? chance_.Bits() % file.inode->size : 0);
    }
    for (Node* const one : first) one->Start();
    Sleep(chance_.Between(3 * kSecond, 15 * kSecond));
    for (Node* const one : current) one->Start();
  }

  // Each replica loses other sequences, so each message is left on some.
  void DamageAllReplicas() {
    for (Node* const node : nodes_) node->Stop(SIGTERM);
    Expect(Cause::kDamagedBlock);
    uint64_t from = chance_.Bits() % (1 + stream_.model().last() / 2);
    for (Node* const node : nodes_) {
      const std::vector<FileSystem::Place> blocks = FindBlocks(node->host);
      const auto block =
          std::ranges::find_if(blocks, [&](const auto& one) { return ToNumber(one.name) >= from; });
      if (block == blocks.end()) continue;
      from = block + 1 == blocks.end() ? UINT64_MAX : ToNumber(block[1].name);
      DamageFile(node->host, *block, chance_);
    }
    damaged_ = nodes_;
    for (Node* const node : nodes_) node->Start();
  }

  // The others know of a later start, so it must not be served.
  void RestoreSnapshot() {
    Node& node = *nodes_[0];
    const StoreSnapshot snapshot(node.host);
    Stop(node);
    node.Start();
    AwaitHealth(world_);
    RunRounds(10);
    Stop(node);
    NoteCause(Cause::kRestoredStore, node.host, kNever);
    snapshot.Restore();
    node.Start();
    RunRounds(10);
    Sleep(kTimeout);
    if (JsonField(HttpGet(world_, node, "/healthz"), "status") == "ok")
      Fail("an outdated store is served", node.host.name);
    Stop(node);
    StartEmpty(node);
  }

  void EmptyMajority() {
    Expect(Cause::kLostStores);
    for (Node* const node : Majority()) node->Stop(SIGKILL);
    StartMajorityEmpty();
  }

  void RescueMinority() {
    Expect(Cause::kLostStores);
    for (Node* const node : Majority()) node->Stop(SIGKILL);
    Sleep(15 * kSecond);
    Ask("sys", "META.RESCUE");
    for (Node* const node : Majority())
      Ask("sys", "SERVER.REMOVE", AsPeer(*node), /*no member*/ {10044});
    Ask("app", "STREAM.RESCUE.MODEL", "", /*it has a leader*/ {10009});
    RunRounds(10);
    StartMajorityEmpty();
  }

  void LoseOnlyReplica() {
    Expect(Cause::kLostStores);
    const std::string config = R"({"name":"ONLY"})";
    const std::string holder =
        JsonField(Ask("app", "STREAM.CREATE.ONLY", config).body, "cluster.leader");
    Node& node =
        **std::ranges::find(nodes_, holder, [](const Node* one) { return one->host.name; });
    Stop(node);
    StartEmpty(node);
    AwaitReplicas();
    if (Ask("app", "STREAM.INFO.ONLY", "", {kStreamNotFound}).Error() == 0)
      Fail("a lost stream begins empty by itself", holder);
    Ask("app", "STREAM.CREATE.ONLY", config);
    Ask("app", "STREAM.DELETE.ONLY", "", {kStreamNotFound});
  }

  // It joins again at its next start.
  void RemoveServer() {
    Ask("sys", "SERVER.REMOVE", AsPeer(*nodes_[0]));
    RunRounds(20);
    Sleep(kTimeout);
    Stop(*nodes_[0]);
    nodes_[0]->Start();
  }

  // J5 of docs/guarantees.md.
  void DamageOnlyCopy() {
    Node& node = *nodes_[0];
    world_.calm_from = kNever;
    node.Stop(SIGTERM);
    Expect(Cause::kDamagedBlock);
    NoteCause(Cause::kOutage, node.host, Now());
    if (const auto blocks = FindBlocks(node.host); !blocks.empty())
      DamageFile(node.host, chance_.Pick(blocks), chance_);
    node.Start();
    Sleep(kRecoveryTime);
    world_.calm_from = Now();
    stream_.CheckLossIsReported();
  }

  World& world_;
  Chance& chance_;
  std::vector<Node*> nodes_ = world_.deployment.home;
  std::vector<Node*> damaged_;
  ModelledStream stream_{world_, chance_, /*is_long=*/chance_.OneIn(2),
                         static_cast<int>(nodes_.size())};
};

// With `confirm_stores` it would wait for the operator.
void StartEmptyStore(Node& node, Chance& chance) {
  EmptyStore(node.host);
  if (absl::StrContains(node.config, "confirm_stores: true")) {
    node.Start();
    Sleep(chance.Between(kSecond, 5 * kSecond));
    node.Stop(SIGTERM);
    node.host.disk.Install(
        "/store/martlet/" + store::Confirmation{(kEpoch + Now()) / kSecond}.FileName(), "");
  }
  node.Start();
}

}  // namespace

// docs/replication.md: "Empty servers whose routes name only each other look like a new cluster."
void StartEmptyStores(const World& world, Chance& chance, std::vector<Node*> nodes) {
  if (nodes.size() > 1 && std::erase(nodes, world.deployment.seed) > 0) {
    StartEmptyStore(*world.deployment.seed, chance);
    Sleep(kTimeout);  // until the others have reconnected
  }
  for (Node* const node : nodes) StartEmptyStore(*node, chance);
}

void RunStores(World& world, Chance& chance) { StoreAccidents(world, chance).Run(); }

}  // namespace martlet::simulator
