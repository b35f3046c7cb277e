// A stream moves between regions while some links are slow in its last steps. Nothing fails, so
// each publish is stored once and in its order, although none has a reply subject. The ids of
// removed messages move too, and an erasure reaches the region that the stream has left.
#include <map>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "inside/rare_states.h"
#include "os/trace.h"
#include "store_files.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class MovesWorkload {
 public:
  MovesWorkload(World& world, Chance& chance) : world_(world), chance_(chance) {}

  void Run() {
    CreateStream(world_, chance_, StreamIn(0), replicas_);
    Sleep(kInterestTime);
    Tasks clients(chance_);
    for (const std::vector<Node*>& region : regions_) {
      for (Node* const node : region)
        clients.Start([=, this](Chance& own) { Publish(own, *node); });
    }
    for (size_t at = 0, left = 6; left > 0; --left) {
      at = (at + 1 + chance_.Bits() % (regions_.size() - 1)) % regions_.size();
      RemoveOne();
      const uint64_t secret = NatsClient(world_, chance_, absl::StrCat("teller", left))
                                  .Retry("MOVED", kSecret)
                                  .Number("seq");
      Move(at);
      RepeatRemoved();
      Erase(secret);
    }
    world_.ends_at = Now();
    clients.JoinAll();
    Sleep(kSecond);
    CheckStored();
  }

 private:
  static constexpr const char* kSecret = "a message that is erased after its move";

  std::string NameOf(size_t region) const { return regions_[region][0]->host.name.substr(0, 1); }
  World::Stream StreamIn(size_t region) const {
    return {"MOVED", R"("placement":{"cluster":")" + NameOf(region) + "\"}"};
  }

  void Publish(Chance& chance, Node& node) {
    NatsClient client(world_, chance, "publisher", "app", &node);
    for (; world_.is_running(); client.Idle(chance.Between(kMillisecond, 40 * kMillisecond)))
      client.Publish("MOVED", absl::StrCat(node.host.name, " ", sent_[node.host.name]++));
    client.Flush();
  }

  static uint64_t PublishWithId(NatsClient& client, size_t id) {
    return client.Retry("MOVED", "removed", {}, absl::StrCat("Nats-Msg-Id: ", id, "\r\n"))
        .Number("seq");
  }

  void RemoveOne() {
    NatsClient client(world_, chance_, absl::StrCat("remover", removed_.size()));
    removed_.push_back(PublishWithId(client, removed_.size()));
    client.Retry("$JS.API.STREAM.MSG.DELETE.MOVED",
                 absl::StrCat(R"({"no_erase":true,"seq":)", removed_.back(), "}"));
  }

  void RepeatRemoved() {
    NatsClient client(world_, chance_, absl::StrCat("repeater", removed_.size()));
    for (size_t id = 0; id < removed_.size(); ++id) {
      if (PublishWithId(client, id) != removed_[id])
        Fail("a message is stored twice", absl::StrCat("MOVED ", removed_[id]));
    }
  }

  void Erase(uint64_t sequence) {
    NatsClient(world_, chance_, absl::StrCat("eraser", sequence))
        .Retry("$JS.API.STREAM.MSG.DELETE.MOVED", absl::StrCat(R"({"seq":)", sequence, "}"));
    for (Node* const node : world_.deployment.all) {
      for (const auto& file : FindFiles(node->host, "/store", [](auto) { return true; })) {
        if (ContentOf(node->host, file).contains(kSecret))
          Fail("an erased message is in a file", file.name + " of " + node->host.name);
      }
    }
  }

  // One server lags behind the target's region: the one that has reached the step, or any other.
  std::vector<Link*> PickSlowLinks(const Host& at_step, size_t to) {
    const Host& laggard =
        chance_.OneIn(2) ? at_step : chance_.Pick(world_.deployment.PickStores(chance_))->host;
    Trace("FAULT", "region " + NameOf(to) + " is slow to reach " + laggard.name);
    std::vector<Link*> links;
    for (Node* const sender : regions_[to]) links.push_back(&sender->host.LinkTo(laggard));
    return links;
  }

  static const Host& AwaitStep(size_t step) {
    const Host* const host = AwaitRareState(kStepsOfMove[step], Now() + kRecoveryTime);
    if (host == nullptr) Fail("a move misses a step", std::string(kStepsOfMove[step]));
    return *host;
  }

  void Move(size_t to) {
    NatsClient system(world_, chance_, absl::StrCat("system", Now()), "sys", regions_[to][0]);
    NatsClient client(world_, chance_, absl::StrCat("operator", Now()));
    const uint64_t update =
        client.StartRequest("$JS.API.STREAM.UPDATE.MOVED", StreamIn(to).Config(replicas_));
    client.Idle(kMicrosecond);  // only then is it written
    const Host* at_step = &AwaitStep(0);
    // The stream's first leader there is the meta leader, which hears of each step first.
    if (const size_t step = chance_.Pick({0U, 1U, 2U, 3U, 3U, 3U}); step > 0) {
      if (regions_[to].size() > 1 && !chance_.OneIn(3))
        system.StartRequest("$JS.API.META.LEADER.STEPDOWN", "");
      system.Idle(kMicrosecond);
      at_step = &AwaitStep(step);
    }
    const std::vector<Link*> links = PickSlowLinks(*at_step, to);
    const Time lag = chance_.Between(100 * kMillisecond, 300 * kMillisecond);
    for (Link* const link : links) link->delay += lag;
    Sleep(kSecond);
    for (Link* const link : links) link->delay -= lag;
    client.FinishRequest(update);
    for (const Time deadline = Now() + kRecoveryTime;; client.Idle(200 * kMillisecond)) {
      const std::string info = client.Retry("$JS.API.STREAM.INFO.MOVED", "").body;
      if (JsonField(info, "config.martlet_move").empty() &&
          JsonField(info, "cluster.name") == NameOf(to))
        return client.Idle(200 * kMillisecond);
      if (Now() > deadline) Fail("a move does not end", JsonField(info, "config.martlet_move"));
    }
  }

  void CheckStored() {
    std::map<std::string, uint64_t> stored;
    for (const Message& message : ReadStream(world_, chance_, "MOVED")) {
      const std::string sender = message.body.substr(0, message.body.find(' '));
      if (const std::string next = absl::StrCat(sender, " ", stored[sender]++);
          message.body != next)
        Fail("a move loses or repeats a publish", message.body + " in place of " + next);
    }
    if (stored != sent_) Fail("a move loses or repeats a publish", "at the end");
  }

  World& world_;
  Chance& chance_;
  const std::vector<std::vector<Node*>>& regions_ = world_.deployment.regions;
  const int replicas_ = world_.PickReplicas(chance_);
  std::map<std::string, uint64_t> sent_;  // by the publisher's server
  std::vector<uint64_t> removed_;         // sequences by their ids
};

}  // namespace

void RunMoves(World& world, Chance& chance) { MovesWorkload(world, chance).Run(); }

}  // namespace martlet::simulator
