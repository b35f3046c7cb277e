// What a stream has acknowledged is stored once, in order, and under that sequence for good.
// Workers get all of it, and nothing again after a confirmed ack. A mirror or source ends with the
// same.
#include <map>

#include <absl/strings/str_cat.h>

#include "clients/nats_client.h"
#include "model/consumer_model.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class StreamWorkload {
 public:
  StreamWorkload(World& world, Chance& chance)
      : world_(world),
        chance_(chance),
        retention_(chance.Pick({"limits", "limits", "workqueue", "interest"})),
        has_mirror_(retention_ != "workqueue" && !chance.OneIn(4)),
        has_source_(retention_ == "limits" && chance.OneIn(2)) {}

  void Run() {
    Create();
    Tasks writers(chance_);
    Tasks workers(chance_);
    for (int64_t left = chance_.Between(1, 2); left > 0; --left) {
      writers.Start([=, this](Chance& own) { Write(own, absl::StrCat("writer", left)); });
      workers.Start([=, this](Chance& own) { Work(own, absl::StrCat("worker", left)); });
    }
    if (retention_ == "limits") workers.Start([this](Chance& own) { Watch(own); });
    for (int left = has_mirror_ ? 3 : 0; left > 0; --left)
      workers.Start([=, this](Chance& own) { Get(own, absl::StrCat("getter", left)); });
    if (purges_source_) workers.Start([this](Chance& own) { PurgeSource(own); });
    if (retention_ == "interest" && chance_.OneIn(2))
      writers.Start([this](Chance& own) { ChangeInterest(own); });
    writers.JoinAll();
    written_at_ = Now();
    workers.JoinAll();
    CheckDelivered();
    CheckStored();
  }

 private:
  void Create() {
    CreateStream(
        world_, chance_,
        {"LOG",
         absl::StrCat(
             R"("subjects":["log.*"],"allow_direct":true,"duplicate_window":3600000000000,"retention":")",
             retention_, "\",", world_.PickStorage(chance_))});
    NatsClient(world_, chance_, "create-work")
        .CreateConsumer("LOG", "work", R"("ack_policy":"explicit","ack_wait":3000000000)");
    if (has_mirror_)
      CreateStream(world_, chance_, {"MIRROR", R"("mirror":{"name":"LOG"},"mirror_direct":true)"});
    if (has_source_)
      CreateStream(world_, chance_, {"SOURCED", R"("sources":[{"name":"LOG")" + External() + "}]"});
    Sleep(kInterestTime);
    if (has_mirror_ && retention_ == "interest") AwaitMirror();
  }

  // An interest stream keeps nothing for a mirror that has no consumer yet.
  void AwaitMirror() {
    NatsClient client(world_, chance_, "await-mirror");
    while (client.Retry("$JS.API.STREAM.INFO.LOG", "").Number("state.consumer_count") < 2)
      client.Idle(100 * kMillisecond);
  }

  // A source that names its origin's region keeps its position when it moves there, or away.
  std::string External() {
    if (world_.deployment.regions.empty() || purges_source_ || Chance(chance_).Fork().OneIn(2))
      return {};
    std::erase_if(world_.streams, [](const World::Stream& one) { return one.name == "LOG"; });
    const Message info =
        NatsClient(world_, chance_, "find-log").Retry("$JS.API.STREAM.INFO.LOG", "");
    return R"(,"external":{"api":"$JS.)" + JsonField(info.body, "cluster.name") + ".API\"}";
  }

  void Observe(uint64_t sequence, const std::string& id) {
    const std::string what = absl::StrCat(id, " as ", sequence);
    if (ids_.try_emplace(sequence, id).first->second != id)
      Fail("two messages have one sequence", what);
    // docs/guarantees.md: "The ids of removed messages are lost only with a damaged file or a full
    // disk, which the log reports"
    if (sequences_.try_emplace(id, sequence).first->second != sequence &&
        (retention_ == "limits" ||
         std::ranges::none_of(world_.deployment.all, &Node::has_dropped_ids)))
      Fail("a message is stored twice", what);
  }

  void Write(Chance& chance, const std::string& name) {
    struct Publish {
      std::string id;
      std::string body;
      uint64_t request;
    };
    NatsClient client(world_, chance, name);
    // Without failures no id is needed.
    const bool has_ids = chance.OneIn(2) || world_.has_failures();
    const auto headers = [&](const std::string& id) {
      return has_ids ? "Nats-Msg-Id: " + id + "\r\n" : "";
    };
    for (int count = 0; world_.is_running(); client.Think()) {
      const Time began = Now();
      uint64_t floor = ids_.empty() ? 0 : ids_.rbegin()->first;
      std::vector<Publish> window(static_cast<size_t>(chance.Spread(1, 6)));
      for (auto& [id, body, request] : window) {
        id = absl::StrCat(name, "-", ++count);
        body = Padded(id, chance);
        request = client.StartRequest("log." + name, body, headers(id));
      }
      for (const auto& [id, body, request] : window) {
        std::optional<Message> ack = client.FinishRequest(request);
        if (client.WasDropped(request)) {
          ack = client.Request("log." + name, body, {}, headers(id));
          if (ack && ack->body.find("duplicate") != std::string::npos)
            Fail("a refused publish is stored", id);
        }
        if (!ack) ack = client.Retry("log." + name, body, {}, headers(id));
        const uint64_t sequence = ack->Number("seq");
        Observe(sequence, id);
        if (sequence <= floor) Fail("a publish is out of order", id);
        if (world_.IsCalmSince(began)) floor = sequence;
      }
      if (has_ids && chance.OneIn(4)) Repeat(client, name, chance.Between(1, std::max(count, 1)));
    }
  }

  // Its message may have left a queue long ago.
  void Repeat(NatsClient& client, const std::string& name, int64_t number) {
    const std::string id = absl::StrCat(name, "-", number);
    if (std::ranges::none_of(world_.deployment.all, &Node::has_dropped_ids))
      Observe(client.Retry("log." + name, id, {}, "Nats-Msg-Id: " + id + "\r\n").Number("seq"), id);
  }

  void Work(Chance& chance, const std::string& name) {
    NatsClient client(world_, chance, name);
    for (; written_at_ == kNever || !IsDrained(client, "LOG.work", written_at_ + 60 * kSecond);
         client.Idle(kMillisecond)) {
      const Time began = Now();
      const std::vector<Message> batch =
          client.Fetch("LOG.work", chance.Spread(1, 30), chance.Spread(50 * kMillisecond, kSecond));
      std::vector<uint64_t> acks;
      for (const Message& message : batch) {
        const uint64_t sequence = message.StreamSequence();
        Observe(sequence, message.Id());
        FailIfBroken(
            work_.CheckDelivery(sequence, message.subject, message.Deliveries(), {began, Now()}),
            work_, sequence);
        work_.OnAckOrTerm(sequence, /*is_ack=*/true, Now());
        acks.push_back(client.StartRequest(message.reply, "+ACK"));
      }
      for (size_t at = 0; at < batch.size(); ++at) {
        if (client.FinishRequest(acks[at])) work_.OnConfirmed(batch[at].StreamSequence(), Now());
      }
      if (batch.empty()) client.Think();
    }
  }

  // Without acks, a failure may repeat or drop deliveries.
  void Watch(Chance& chance) {
    NatsClient client(world_, chance, "watcher");
    uint64_t last = 0;
    client.Subscribe("watched", [&](const Message& message) {
      if (message.Status() != 0) return;
      const uint64_t sequence = message.StreamSequence();
      Observe(sequence, message.Id());
      if (sequence != last + 1 && world_.IsCalmSince(0))
        Fail("a watcher is out of step",
             absl::StrCat(client.Label(), " ", sequence, " after ", last));
      last = sequence;
    });
    client.CreateConsumer("LOG", "watch", R"("ack_policy":"none","deliver_subject":"watched")");
    for (; written_at_ == kNever || last < ids_.rbegin()->first; client.Idle(kSecond)) {
      if (Now() - kTimeout > written_at_)
        Fail("a watcher gets no more", absl::StrCat(client.Label(), " after ", last));
    }
  }

  // A mirror answers too, and may be behind.
  void Get(Chance& chance, const std::string& name) {
    for (NatsClient client(world_, chance, name); world_.is_running(); client.Think()) {
      const std::optional<Message> got =
          client.Request("$JS.API.DIRECT.GET.LOG.log.writer1", "", {404});
      if (got && got->Error() == 0) Observe(ToNumber(got->Header("Nats-Sequence")), got->Id());
    }
  }

  // What only this consumer holds must go with its filter, and nothing that the others need.
  void ChangeInterest(Chance& chance) {
    constexpr uint64_t kConsumerNotFound = 10014;
    NatsClient client(world_, chance, "idler");
    for (bool is_last = false; !is_last; client.Think()) {
      is_last = !world_.is_running();
      if (is_last || chance.OneIn(3)) {
        client.Retry("$JS.API.CONSUMER.DELETE.LOG.idle", "", {kConsumerNotFound});
        continue;
      }
      client.CreateConsumer("LOG", "idle",
                            absl::StrCat(R"("ack_policy":"explicit","filter_subject":"log.)",
                                         chance.Pick({"writer1", "writer2", "*"}), "\""));
    }
  }

  // The stream must remember its position without the copies.
  void PurgeSource(Chance& chance) {
    for (NatsClient client(world_, chance, "purger"); world_.is_running(); client.Think())
      client.Request("$JS.API.STREAM.PURGE.SOURCED", "");
  }

  void CheckDelivered() {
    for (const auto& [sequence, id] : ids_) {
      while (log_.last() + 1 < sequence && world_.MayHaveGaps()) log_.Skip();
      log_.Append({"log.any"}, Now());
      FailIfBroken(work_.CheckEnd(log_.last(), Now()), work_, log_.last());
    }
  }

  void CheckStored() {
    NatsClient client(world_, chance_, "stream-check");
    client.Idle(kSecond);
    const Message info = client.Retry("$JS.API.STREAM.INFO.LOG", "");
    if (info.Number("state.last_seq") != log_.last() ||
        info.Number("state.messages") != (retention_ == "limits" ? ids_.size() : 0))
      Fail("a stream has a wrong state",
           absl::StrCat(ids_.size(), " known, ", JsonField(info.body, "state")));
    if (retention_ == "limits") CheckReplay("LOG");
    if (has_mirror_) CheckReplay("MIRROR");
    if (has_source_ && !purges_source_) CheckReplay("SOURCED");
    if (!has_source_) return;
    const uint64_t copies =
        client.Retry("$JS.API.STREAM.INFO.SOURCED", "").Number("state.last_seq");
    // docs/failures.md: after damage at its end, "all sequences that it could hide are skipped".
    if (copies < ids_.size() ||
        (copies > ids_.size() &&
         std::ranges::none_of(world_.deployment.all, &Node::has_torn_commit)))
      Fail("a source has copied too few or too many", absl::StrCat(copies, " of ", ids_.size()));
  }

  void CheckReplay(const std::string& stream) {
    const std::vector<Message> stored = ReadStream(world_, chance_, stream);
    if (stored.size() != ids_.size())
      Fail(stored.size() > ids_.size() ? "messages are copied twice" : "a replay differs",
           absl::StrCat(stream, " has ", stored.size(), " of ", ids_.size()));
    for (auto known = ids_.begin(); const Message& message : stored) {
      if (message.Id() != known++->second)
        Fail("a replay differs", message.reply + " " + message.Id());
    }
  }

  World& world_;
  Chance& chance_;
  const std::string retention_;
  const bool has_mirror_;
  const bool has_source_;
  const bool purges_source_ = has_source_ && chance_.OneIn(2);
  std::map<uint64_t, std::string> ids_;
  std::map<std::string, uint64_t> sequences_;
  StreamModel log_{{}};  // filled at the end, since several writers have no order before
  ConsumerModel work_{log_,
                      {.name = "work",
                       .filters = {"log.*"},
                       .ack_wait = 3 * kSecond,
                       .meets_failures = world_.has_failures(),
                       .may_repeat_counts = world_.MayRepeatCounts()}};
  Time written_at_ = kNever;
};

}  // namespace

void RunStream(World& world, Chance& chance) { StreamWorkload(world, chance).Run(); }

}  // namespace martlet::simulator
