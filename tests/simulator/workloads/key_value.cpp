// Keys are linearizable: no read is older than what anybody has seen before it began, and only one
// compare-and-set follows each revision.
#include <map>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

// Each value begins with the revision that it replaces.
class KeyHistory {
 public:
  uint64_t latest() const { return values_.empty() ? 0 : values_.rbegin()->first; }

  void Observe(uint64_t revision, const std::string& value) {
    const std::string what = absl::StrCat(value, " as ", revision);
    if (values_.try_emplace(revision, value).first->second != value)
      Fail("two values have one revision", what);
    if (successors_.try_emplace(ToNumber(value), revision).first->second != revision)
      Fail("two updates of one revision succeed", what);
  }

 private:
  std::map<uint64_t, std::string> values_;
  std::map<uint64_t, uint64_t> successors_;
};

void ReadAndUpdate(NatsClient& client, Chance& chance, const std::string& key,
                   KeyHistory& history) {
  const uint64_t known = history.latest();
  const std::optional<Message> got = client.Request("$JS.API.DIRECT.GET.KV_B." + key, "", {404});
  if (!got) return;
  const uint64_t revision = ToNumber(got->Header("Nats-Sequence"));
  if (revision < known)
    Fail("a stale read", absl::StrCat(client.Label(), " ", key, " ", revision, " after ", known));
  if (revision != 0) history.Observe(revision, got->Id());
  if (chance.OneIn(3)) return;
  const std::string value = absl::StrCat(revision, "-", client.Label(), "-", Now());
  const std::optional<Message> ack =
      client.Request(key, Padded(value, chance), /*wrong last sequence*/ {10071, 10164},
                     absl::StrCat("Nats-Expected-Last-Subject-Sequence: ", revision, "\r\n"));
  if (ack && ack->Error() == 0) history.Observe(ack->Number("seq"), value);
}

}  // namespace

void RunKeyValue(World& world, Chance& chance) {
  const World::Stream bucket = {
      "KV_B",
      absl::StrCat(R"("subjects":["$KV.B.>"],"allow_direct":true,"discard":"new",)",
                   world.PickStorage(chance), R"(,"max_msgs_per_subject":)", chance.Pick({1, 5}))};
  CreateStream(world, chance, bucket);
  Sleep(kInterestTime);
  std::map<std::string, KeyHistory> keys;
  Tasks tasks(chance);
  for (int64_t left = chance.Between(2, 4); left > 0; --left) {
    tasks.Start([&, left](Chance& own) {
      for (NatsClient client(world, own, absl::StrCat("kv", left)); world.is_running();
           client.Think()) {
        const std::string key = own.Pick({"$KV.B.x", "$KV.B.y"});
        ReadAndUpdate(client, own, key, keys[key]);
      }
    });
  }
  tasks.JoinAll();
}

}  // namespace martlet::simulator
