// A stream moves to a faulty bucket and back. It loses no message, and leaves no object behind.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>

#include "clients/nats_client.h"
#include "os/bucket.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class Archive {
 public:
  Archive(World& world, Chance& chance) : world_(world), chance_(chance) {}

  void Run() {
    bucket_.delay = chance_.Spread(kMillisecond, 60 * kMillisecond);
    world_.uses_bucket = true;
    CreateStream(world_, chance_, {"OLD", Fields(kOffload)});
    Sleep(kInterestTime);
    Tasks tasks(chance_);
    for (const auto part :
         {&Archive::Write, &Archive::Get, &Archive::Change, &Archive::BreakBucket})
      tasks.Start([this, part](Chance& own) { (this->*part)(own); });
    tasks.JoinAll();
    std::erase_if(world_.streams, [](const World::Stream& one) { return one.name == "OLD"; });
    Finish();
  }

 private:
  static constexpr const char* kOffload = R"("martlet.offload_after":"1s")";
  static constexpr const char* kRecall = R"("martlet.offload_recall":"true")";
  static constexpr uint64_t kNoMessage = 10037;

  std::string Fields(const char* metadata) const {
    return absl::StrCat(R"("subjects":["old.*"],"allow_direct":true,"compression":")", compression_,
                        R"(","metadata":{)", metadata, "}");
  }

  // Pauses let the last block grow old, so that little data makes many objects.
  void Write(Chance& chance) {
    NatsClient client(world_, chance, "archivist");
    for (int number = 0; world_.is_running() && number < 150;
         client.Idle(chance.Between(kSecond, 6 * kSecond))) {
      for (int64_t left = chance.Between(4, 14); left > 0; --left, ++number) {
        const std::string body = absl::StrCat(
            number, std::string(static_cast<size_t>(chance.Between(1, 30'000)), ' '), number);
        if (const auto ack = client.Request(absl::StrCat("old.", number % 3), body))
          stored_[ack->Number("seq")] = body;
      }
    }
  }

  uint64_t PickSequence(Chance& chance) const {
    return std::next(stored_.begin(), chance.Between(0, std::ssize(stored_) - 1))->first;
  }

  void Get(Chance& chance) {
    NatsClient client(world_, chance, "historian");
    for (; world_.is_running(); client.Think()) {
      if (stored_.empty() || !chance.OneIn(3)) continue;
      const uint64_t sequence = PickSequence(chance);
      const bool is_direct = chance.OneIn(2);
      const auto got =
          client.Request(is_direct ? "$JS.API.DIRECT.GET.OLD" : "$JS.API.STREAM.MSG.GET.OLD",
                         absl::StrCat(R"({"seq":)", sequence, "}"), {404, kNoMessage});
      if (got && stored_.contains(sequence) &&
          (is_direct ? got->body != stored_[sequence] : got->Number("message.seq") != sequence))
        Fail("an old message is wrong", absl::StrCat(sequence, " ", got->Describe()));
    }
  }

  // It may be refused, as during a move.
  void SetMetadata(NatsClient& client, const char* metadata) {
    const auto info = client.Request("$JS.API.STREAM.INFO.OLD", "");
    if (!info || !JsonField(info->body, "config.martlet_move").empty()) return;
    client.StartRequest("$JS.API.STREAM.UPDATE.OLD",
                        World::Stream{"OLD", Fields(metadata)}.Config(
                            static_cast<int>(info->Number("config.num_replicas"))));
  }

  void Change(Chance& chance) {
    NatsClient client(world_, chance, "curator");
    for (; world_.is_running(); client.Idle(chance.Between(kSecond, 8 * kSecond))) {
      if (stored_.empty()) continue;
      const uint64_t sequence = PickSequence(chance);
      if (chance.OneIn(2)) {
        SetMetadata(client, chance.OneIn(4) ? kRecall : kOffload);
      } else if (chance.OneIn(3)) {
        std::erase_if(stored_, [&](const auto& one) { return one.first < sequence; });
        if (sequence > 1 &&
            client.Request("$JS.API.STREAM.PURGE.OLD", absl::StrCat(R"({"seq":)", sequence, "}")))
          removed_.insert(sequence - 1);
      } else {
        Erase(client, sequence);
      }
    }
  }

  // docs/encryption.md: "If the erasure takes more than four seconds, the request gets error 10057"
  void Erase(NatsClient& client, uint64_t sequence) {
    constexpr uint64_t kNotErased = 10057;
    constexpr Time kLongestRetryPause = 70 * kSecond;
    stored_.erase(sequence);
    const auto answer = client.Request("$JS.API.STREAM.MSG.DELETE.OLD",
                                       absl::StrCat(R"({"seq":)", sequence, "}"), {kNotErased});
    if (!answer) return;
    const bool has_bucket_failed =
        bucket_.failed_at && Now() - *bucket_.failed_at < kLongestRetryPause;
    if (answer->Error() != 0 && !(absl::StrContains(answer->body, "not yet erased") &&
                                  (has_bucket_failed || world_.has_failures())))
      Fail("an erasure fails", answer->Describe());
    removed_.insert(sequence);
  }

  // Clients must not notice anything but failed reads and late erasures.
  void BreakBucket(Chance& chance) {
    for (; world_.is_running(); Sleep(chance.Between(kSecond, 4 * kSecond))) {
      bucket_.other_failures = chance.Pick<uint64_t>({0, 0, 0, 0, 1, 8});
      bucket_.read_failures =
          world_.calm_from == kNever ? chance.Pick<uint64_t>({0, 0, 0, 1, 8}) : 0;
      // A stop also ends the gets that wait for the bucket.
      if (world_.has_failures()) NoteCause(Cause::kBucketErrors, world_.deployment.clients, Now());
    }
    bucket_.other_failures = 0;
  }

  void CheckMessages(const std::string& consumer) {
    std::map<uint64_t, std::string> missing = stored_;
    for (const Message& message : ReadStream(world_, chance_, "OLD", consumer)) {
      const auto own = missing.extract(message.StreamSequence());
      if (own ? own.mapped() != message.body : removed_.contains(message.StreamSequence()))
        Fail("an old message is wrong", message.Describe());
    }
    if (!missing.empty()) Fail("an old message is lost", absl::StrCat(missing.begin()->first));
  }

  size_t CountFiles(std::string_view prefix = {}) const {
    size_t files = 0;
    for (const auto& [name, folder] : bucket_.root.entries) {
      for (const auto& [file, inode] : folder->entries) files += file.starts_with(prefix) ? 1 : 0;
    }
    return files;
  }

  void AwaitState(NatsClient& client, const char* failure,
                  const std::function<bool(const Message&)>& holds) const {
    for (const Time deadline = Now() + 180 * kSecond;; client.Idle(3 * kSecond)) {
      const Message info = client.Retry("$JS.API.STREAM.INFO.OLD", "", {kStreamNotFound});
      if (holds(info)) return;
      if (Now() > deadline)
        Fail(failure,
             absl::StrCat(CountFiles(), " files ", JsonField(info.body, "martlet_offload")));
    }
  }

  // The leader loses the bucket, and the next one finds objects missing. Nobody reads meanwhile.
  void LoseBucketAndObjects(NatsClient& client) {
    client.Idle(20 * kSecond);  // a rewrite that has failed would read too
    const Message before = client.Retry("$JS.API.STREAM.INFO.OLD", "");
    if (before.Number("config.num_replicas") < 2 || before.Number("martlet_offload.objects") == 0)
      return;
    const auto text_of = [](const Message& info, const char* field) {
      return absl::StrReplaceAll(JsonField(info.body, field), {{"\"", ""}});
    };
    auto& names = bucket_.root.entries.at(text_of(before, "martlet_offload.folder"))->entries;
    auto hidden = names;
    std::erase_if(names, [](const auto& one) { return one.first.starts_with("data-"); });
    std::erase_if(hidden, [&](const auto& one) { return names.contains(one.first); });
    bucket_.read_failures = 0;
    bucket_.cut_off = text_of(before, "cluster.leader");
    AwaitState(client, "a leader without the bucket stays", [&](const Message& info) {
      return text_of(info, "cluster.leader") != bucket_.cut_off;
    });
    bucket_.cut_off.clear();
    AwaitState(client, "a missing object goes unnoticed", [&](const Message& info) {
      return absl::StrContains(text_of(info, "martlet_offload.error"), "is missing");
    });
    names.merge(hidden);
    AwaitState(client, "an object that is back stays missing",
               [&](const Message& info) { return text_of(info, "martlet_offload.error").empty(); });
  }

  void Finish() {
    constexpr uint64_t kLocalBytesMax = 1 << 20;
    NatsClient client(world_, chance_, "auditor");
    AwaitState(client, "uploads stand still", [&](const Message& info) {
      if (JsonField(info.body, "config.metadata").find(kOffload) != std::string::npos)
        return info.Number("martlet_offload.local_bytes") < kLocalBytesMax &&
               JsonField(info.body, "config.martlet_move").empty();
      SetMetadata(client, kOffload);
      return false;
    });
    CheckMessages("offloaded");
    // A recall waits for all replicas.
    const bool can_recall = std::ranges::none_of(world_.deployment.all, &Node::is_gone);
    const int ending = chance_.Pick({0, 1, can_recall ? 2 : 1});
    if (ending == 1) client.Retry("$JS.API.STREAM.DELETE.OLD", "");
    if (ending == 2) SetMetadata(client, kRecall);
    AwaitState(client, "the bucket has other objects than the stream", [&](const Message& info) {
      if (JsonField(info.body, "martlet_offload.folder").empty())
        return CountFiles("") == CountFiles("probe");
      const uint64_t objects = info.Number("martlet_offload.objects");
      return ending == 0 && CountFiles("data-") == objects && CountFiles("removed-") <= objects &&
             CountFiles("claim-") == 1;
    });
    if (ending == 1) return;
    if (ending == 0 && can_recall && world_.deployment.regions.empty())
      LoseBucketAndObjects(client);
    if (world_.deployment.home.size() > 1)
      client.StartRequest("$JS.API.STREAM.LEADER.STEPDOWN.OLD", "");
    client.Idle(3 * kSecond);
    CheckMessages("afterwards");
  }

  World& world_;
  Chance& chance_;
  Bucket& bucket_ = Bucket::Get();
  const char* const compression_ = chance_.Pick({"none", "s2"});
  std::map<uint64_t, std::string> stored_;  // acknowledged, and nobody has tried to remove them
  std::set<uint64_t> removed_;
};

}  // namespace

void RunOffload(World& world, Chance& chance) { Archive(world, chance).Run(); }

}  // namespace martlet::simulator
