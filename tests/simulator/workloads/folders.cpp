// Stores are damaged, restored and rescued. No message that the bucket has is ever lost.
#include <algorithm>
#include <csignal>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>

#include "clients/nats_client.h"
#include "faults.h"
#include "jetstream/offload/manifest_format.h"
#include "os/bucket.h"
#include "os/trace.h"
#include "store/confirmation.h"
#include "store/record.h"
#include "store_files.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class FolderAccidents {
 public:
  FolderAccidents(World& world, Chance& chance) : world_(world), chance_(chance) {}

  void Run() {
    using Self = FolderAccidents;
    bucket_.delay = chance_.Spread(kMillisecond, 30 * kMillisecond);
    const bool is_replicated = nodes_.size() > 1 && chance_.OneIn(2);
    const World::Stream stream = {
        "OLD", R"("subjects":["old.*"],"metadata":{"martlet.offload_after":"1s"})"};
    Ask("STREAM.CREATE.OLD", stream.Config(is_replicated ? 3 : 1));
    for (int round = 0; round < 3; ++round) WriteAndRemove();
    world_.calm_from = kNever;
    std::optional<Outage> outage(nodes_[0]->host);
    for (const Node* const node : nodes_) NoteCause(Cause::kLostStubs, node->host, kNever);
    const auto accident = is_replicated && chance_.OneIn(2) ? &Self::DamageAllReplicas
                          : is_replicated                   ? &Self::RescueLaggingReplica
                          : nodes_.size() > 1
                              ? &Self::DamageStubs
                              : chance_.Pick({&Self::DamageStubs, &Self::TrySnapshot,
                                              &Self::TrySnapshot, &Self::KeepSnapshot});
    (this->*accident)();
    AwaitHealth(world_);
    outage.reset();
    Sleep(kRecoveryTime);
    world_.calm_from = Now();
    CheckMessages();
    WriteAndRemove();
    CheckMessages();
  }

 private:
  Message Ask(const std::string& subject, const std::string& body = {},
              const NatsClient::Errors& expected = {}, const char* user = "app") {
    return NatsClient(world_, chance_, absl::StrCat("keeper", Now()), user, nodes_.back())
        .Retry("$JS.API." + subject, body, expected);
  }
  std::string Status(const char* field) {
    return JsonField(Ask("STREAM.INFO.OLD").body, absl::StrCat("martlet_offload.", field));
  }
  void Await(const char* failure, const std::function<bool()>& holds) {
    for (const Time deadline = Now() + 60 * kSecond; !holds(); Sleep(kSecond)) {
      if (Now() > deadline)
        Fail(failure, JsonField(Ask("STREAM.INFO.OLD").body, "martlet_offload"));
    }
  }
  void AwaitReader() {
    Await("an outdated store owns its folder",
          [&] { return absl::StrContains(Status("error"), "only reads"); });
  }

  uint64_t PickSequence() const {
    return std::next(stored_.begin(), chance_.Between(0, std::ssize(stored_) - 1))->first;
  }
  void Remove(uint64_t sequence, bool erases) {
    stored_.erase(sequence);
    Ask("STREAM.MSG.DELETE.OLD",
        absl::StrCat(R"({"seq":)", sequence, erases ? "}" : R"(,"no_erase":true})"),
        {10057, 10043});
  }

  // Afterwards the bucket has all messages and all removals.
  void WriteAndRemove() {
    NatsClient client(world_, chance_, absl::StrCat("archivist", Now()), "app", nodes_.back());
    for (int64_t left = chance_.Between(10, 60); left > 0; --left) {
      const std::string body = absl::StrCat(
          Now(), std::string(static_cast<size_t>(chance_.Between(10'000, 30'000)), ' '));
      stored_[client.Retry(absl::StrCat("old.", left % 3), body).Number("seq")] = body;
    }
    Await("uploads stand still", [&] {
      return std::stoull("0" + Status("local_bytes")) < (1 << 20) && Status("objects") != "0";
    });
    Sleep(12 * kSecond);
    for (int64_t left = chance_.Between(0, 3); left > 0; --left)
      Remove(PickSequence(), chance_.OneIn(2));
    if (chance_.OneIn(3)) {
      const uint64_t first = std::next(stored_.begin(), chance_.Between(1, 4))->first;
      stored_.erase(stored_.begin(), stored_.lower_bound(first));
      Ask("STREAM.PURGE.OLD", absl::StrCat(R"({"seq":)", first, "}"));
    }
    Sleep(8 * kSecond);
    if (const std::string error = Status("error") + Status("cleanup_error"); !error.empty())
      Fail("offloading has an error", error);
  }

  void CheckMessages() {
    std::map<uint64_t, std::string> missing = stored_;
    for (const Message& message : ReadStream(world_, chance_, "OLD", absl::StrCat("c", Now()))) {
      const auto own = missing.extract(message.StreamSequence());
      if (own ? own.mapped() != message.body : !may_return_)
        Fail("an old message is wrong", absl::StrCat(message.StreamSequence()));
    }
    if (!missing.empty()) Fail("an old message is lost", absl::StrCat(missing.begin()->first));
  }

  // As `martlet offload confirm --force` does.
  void Confirm() {
    AwaitReader();
    const std::string error = Status("error");
    const std::vector<std::string> parts =
        absl::StrSplit(error.substr(error.find("FILE ") + 5), '/');
    const std::string path = absl::StrCat(Bucket::kPath, "/", parts.at(0), "/manifest");
    Inode& inode = *bucket_.disk.Find(nullptr, path).inode;
    std::string text(inode.size, '\0');
    DiskFile(bucket_.disk, inode).ReadAt(0, text);
    jetstream::ManifestHead head = jetstream::ParseHead(text).value();
    head.token = std::stoull(parts.at(1), nullptr, 16);
    head.is_granted = true;
    text = jetstream::WriteHead(head);
    DiskFile(bucket_.disk, inode).Resize(0);
    DiskFile(bucket_.disk, inode).WriteAt(0, text);
    Await("a confirmed store only reads", [&] { return Status("error").empty(); });
  }

  // The last file may have messages that are not uploaded yet.
  void DamageStubs() {
    const std::string leader = JsonField(Ask("STREAM.INFO.OLD").body, "cluster.leader");
    const auto found =
        std::ranges::find(nodes_, leader, [](const Node* one) { return one->host.name; });
    Node& node = found == nodes_.end() ? *nodes_[0] : **found;
    const Outage outage(node.host);
    node.Stop(SIGTERM);
    std::vector<FileSystem::Place> blocks = FindBlocks(node.host);
    std::erase_if(blocks, [&](const auto& one) { return !HasStubs(node.host, one); });
    for (const FileSystem::Place& block : blocks) {
      if (chance_.OneIn(2)) DamageFile(node.host, block, chance_);
    }
    for (const auto& file :
         FindFiles(node.host, "/store/martlet/streams", [](std::string_view name) {
           return name == "inventory.new" || name.ends_with(".sum");
         })) {
      if (!chance_.OneIn(4)) continue;
      // docs/internals/offload.md: the inventory "cannot tell a lost end from a power cut".
      if (file.name != "inventory.new") {
        DamageFile(node.host, file, chance_);
      } else {
        chance_.OneIn(2) ? CutFile(node.host, file, 0) : FlipBit(node.host, file, chance_);
      }
    }
    bucket_.read_failures = chance_.Pick<uint64_t>({0, 1, 8});
    for (int64_t starts = chance_.Between(0, 2); starts > 0; --starts) {
      node.Start();
      Sleep(chance_.Spread(10 * kMillisecond, 2 * kSecond));
      chance_.OneIn(2) ? node.CutPower() : node.Stop(SIGKILL);
    }
    node.Start();
    Sleep(2 * kSecond);
    bucket_.read_failures = 0;
  }

  void DamageAllReplicas() {
    for (Node* const node : nodes_) {
      NoteCause(Cause::kDamagedBlock, node->host, kNever);
      node->Stop(SIGTERM);
    }
    for (Node* const node : nodes_) {
      for (const FileSystem::Place& block : FindBlocks(node->host)) {
        if (HasStubs(node->host, block) && !chance_.OneIn(3))
          DamageFile(node->host, block, chance_);
      }
    }
    may_return_ = true;  // their marks may be lost on all replicas
    for (Node* const node : nodes_) node->Start();
  }

  static bool HasStubs(Host& host, const FileSystem::Place& block) {
    std::string begin(sizeof(store::RecordHead), '\0');
    DiskFile(host.disk, *block.inode).ReadAt(0, begin);
    return store::ReadMark(begin) == store::Mark::kPacked;
  }

  // Leaves the server running on the snapshot, and returns the store of the original.
  StoreSnapshot StartOutdatedSnapshot() {
    Node& node = *nodes_[0];
    const StoreSnapshot snapshot(node.host);
    WriteAndRemove();
    node.Stop(SIGTERM);
    StoreSnapshot original(node.host);
    snapshot.Restore();
    node.Start();
    AwaitHealth(world_);
    AwaitReader();
    return original;
  }

  void TrySnapshot() {
    Node& node = *nodes_[0];
    const StoreSnapshot original = StartOutdatedSnapshot();
    if (chance_.OneIn(2)) Ask("STREAM.PURGE.OLD");
    if (chance_.OneIn(2)) Ask("STREAM.DELETE.OLD");
    Sleep(100 * kSecond);
    node.Stop(SIGTERM);
    original.Restore();
    node.Start();
  }

  void KeepSnapshot() {
    const uint64_t last = Ask("STREAM.INFO.OLD").Number("state.last_seq");
    StartOutdatedSnapshot();
    stored_.erase(stored_.upper_bound(last), stored_.end());
    may_return_ = true;
    Confirm();
  }

  void RescueLaggingReplica() {
    for (const Node* const node : nodes_) NoteCause(Cause::kLostStores, node->host, kNever);
    Node& survivor = *nodes_.back();
    survivor.Stop(SIGTERM);
    std::ranges::reverse(nodes_);
    Remove(PickSequence(), /*erases=*/true);
    Sleep(15 * kSecond);
    std::ranges::reverse(nodes_);
    for (Node* const node : {nodes_[0], nodes_[1]}) node->Stop(SIGKILL);
    if (absl::StrContains(survivor.config, "confirm_stores: true"))
      survivor.host.disk.Install(
          "/store/martlet/" + store::Confirmation{(kEpoch + Now()) / kSecond, true}.FileName(), "");
    survivor.Start();
    Sleep(15 * kSecond);
    Ask("META.RESCUE", "", {}, "sys");
    for (const Node* const node : {nodes_[0], nodes_[1]})
      Ask("SERVER.REMOVE", R"({"peer":")" + node->host.name + "\"}", /*no member*/ {10044}, "sys");
    Ask("STREAM.RESCUE.OLD", "", /*it has a leader*/ {10009});
    may_return_ = true;
    Sleep(5 * kSecond);
    // It is still the owner if the bucket did not have that message yet.
    if (!Status("error").empty()) Confirm();
    StartEmptyStores(world_, chance_, {nodes_[0], nodes_[1]});
  }

  World& world_;
  Chance& chance_;
  Bucket& bucket_ = Bucket::Get();
  std::vector<Node*> nodes_ = world_.deployment.home;
  std::map<uint64_t, std::string> stored_;
  bool may_return_ = false;  // removed messages
};

}  // namespace

void RunFolders(World& world, Chance& chance) { FolderAccidents(world, chance).Run(); }

}  // namespace martlet::simulator
