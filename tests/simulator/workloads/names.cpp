// Applications anywhere declare the same bucket at once, and take a lock in it. Neither a name nor
// a subject gets two streams.
#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

struct Contest {
  std::string subject;
  std::vector<std::string> names;  // which compete for it
  std::string created = {};
  std::string winner = {};
  bool is_prompt = true;  // no request can still be on its way
};

void Contend(World& world, Chance& chance, Contest& contest, int replicas,
             const std::string& label) {
  const Time began = Now();
  NatsClient client(world, chance, label);
  const World::Stream stream = {chance.Pick(contest.names),
                                R"("subjects":[")" + contest.subject + "\"]"};
  const auto made = client.Request("$JS.API.STREAM.CREATE." + stream.name, stream.Config(replicas),
                                   /*subjects overlap*/ {10065});
  contest.is_prompt &= made.has_value();
  if (!made || made->Error() != 0) return;
  if (!contest.created.empty() && contest.created != stream.name)
    Fail("two streams have one subject", contest.subject);
  contest.created = stream.name;
  const auto lock = client.Request(contest.subject, label, /*wrong last sequence*/ {10071, 10164},
                                   "Nats-Expected-Last-Subject-Sequence: 0\r\n");
  contest.is_prompt &= lock.has_value() && Now() < began + kSecond;
  if (lock && lock->Error() == 0 && !std::exchange(contest.winner, label).empty())
    Fail("a lock has two owners", contest.subject);
}

void CheckOneOwner(const World& world, NatsClient& client, const Contest& contest) {
  int owners = 0;
  for (const std::vector<Node*>& region : world.deployment.regions) {
    for (const std::string& name : contest.names) {
      const std::string subject =
          absl::StrCat("$JS.", region[0]->host.name.substr(0, 1), ".API.STREAM.INFO.", name);
      owners += client.Retry(subject, "", {kStreamNotFound}).Error() == 0 ? 1 : 0;
    }
  }
  if (owners > 1) Fail("a name has two owners", contest.subject);
  if (!contest.winner.empty() &&
      client.Retry("$JS.API.STREAM.INFO." + contest.created, "").Number("state.messages") != 1)
    Fail("a lock is lost", contest.subject);
}

}  // namespace

void RunNames(World& world, Chance& chance) {
  std::vector<Contest> kept;
  NatsClient client(world, chance, "referee", "app",
                    &world.PickNode(chance, world.deployment.home));
  for (int64_t round = 0; world.is_running(); ++round, client.Think()) {
    const std::string name = absl::StrCat("KV_N", kept.size());
    Contest contest = {absl::StrCat("$KV.N", kept.size(), ".lock"), {name}};
    if (chance.OneIn(3)) contest.names.push_back(name + "_2");
    const int replicas = world.PickReplicas(chance);
    const Time began = Now();
    Tasks tasks(chance);
    for (int64_t left = chance.Between(2, 3); left > 0; --left) {
      tasks.Start([&, left](Chance& own) {
        Contend(world, own, contest, replicas, absl::StrCat("rival", round, "-", left));
      });
    }
    tasks.JoinAll();
    ++world.short_lived_streams;
    if (contest.winner.empty() && world.IsCalmSince(began)) Fail("nobody gets a lock", name);
    if (contest.is_prompt && !contest.created.empty() && !chance.OneIn(4)) {
      if (client.Request("$JS.API.STREAM.DELETE." + contest.created, "") &&
          world.IsCalmSince(began))
        continue;
      contest.winner.clear();
    }
    kept.push_back(contest);
  }
  for (const Contest& contest : kept) CheckOneOwner(world, client, contest);
}

}  // namespace martlet::simulator
