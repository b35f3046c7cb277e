// A stream and its consumers, with settings and operations that the seed picks, against a model.
#include <deque>
#include <map>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/substitute.h>

#include "faults.h"
#include "model/consumer_model.h"
#include "model/modelled_stream.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

class ModelWorkload {
 public:
  ModelWorkload(World& world, Chance& chance) : world_(world), chance_(chance) {}

  void Run() {
    if (has_dead_letters_)
      CreateStream(world_, chance_,
                   {"DEAD", R"("subjects":["$DLQ.>"],"duplicate_window":3600000000000)"});
    Tasks workers(chance_);
    for (int64_t wanted = chance_.Between(1, 3); world_.is_running(); stream_.client().Think()) {
      stream_.RunRound();
      if (!consumers_.empty() && chance_.OneIn(30)) ChangeConsumer();
      if (std::ssize(consumers_) == wanted || !chance_.OneIn(4)) continue;
      ConsumerModel& consumer = AddConsumer();
      for (int64_t left = chance_.Between(1, 2); left > 0; --left)
        workers.Start([&, left](Chance& own) { Work(own, consumer, left); });
    }
    written_at_ = Now();
    workers.JoinAll();
    CheckAcksLast();
    stream_.CheckAll("replay");
    stream_.CheckErased();
    CheckConsumers();
    if (chance_.OneIn(3)) CheckBackup();
  }

 private:
  // J4: "Unconfirmed acks are stored ten times a second".
  static constexpr Time kPlainAckTime = kSecond;
  // How a worker asks for confirmations. A confirmed ack makes all earlier ones durable.
  enum class Confirms : uint8_t { kNever, kMostly, kByRepeating };
  struct PlainAck {
    ConsumerModel* consumer;
    uint64_t sequence;
    Time sent_at;
  };

  ConsumerModel& AddConsumer() {
    const uint64_t last = stream_.model().last();
    const bool acks_all = chance_.OneIn(6);
    ConsumerModel::Settings settings = {
        .name = absl::StrCat("c", consumers_.size()),
        .filters = is_long_ ? std::vector<std::string>{"m.a.101", "m.b.102"}
                            : chance_.Pick<std::vector<std::string>>(
                                  {{"m.>"}, {"m.a.*"}, {"m.a.*", "m.c.*"}, {"m.a.101", "m.b.*"}}),
        .start = chance_.Pick({1UL, 1 + last / 2, last + 1}),
        .ack_wait = chance_.Spread(300 * kMillisecond, 4 * kSecond),
        .max_deliver = acks_all ? -1 : chance_.Pick({-1, -1, 1, 3}),
        .orders_by_subject = !acks_all && chance_.OneIn(3),
        .has_dead_letters = !acks_all && has_dead_letters_ && !chance_.OneIn(3),
        .acks_all = acks_all,
        .meets_failures = world_.has_failures(),
        .may_repeat_counts = world_.MayRepeatCounts()};
    settings.has_backoff = settings.max_deliver != 1 && chance_.OneIn(3);
    const std::string start =
        settings.start == 1 ? R"("all")"
        : settings.start > last
            ? R"("new")"
            : absl::StrCat(R"("by_start_sequence","opt_start_seq":)", settings.start);
    std::string fields = absl::Substitute(
        R"("ack_policy":"$6","filter_subjects":["$0"],"deliver_policy":$1,"ack_wait":$2,)"
        R"("max_deliver":$3,"metadata":{$4$5"owner":"model"})",
        absl::StrJoin(settings.filters, "\",\""), start, settings.ack_wait, settings.max_deliver,
        settings.orders_by_subject ? R"("martlet.order_by":"subject",)" : "",
        settings.has_dead_letters ? R"("martlet.dead_letter":"max_deliver,term",)" : "",
        acks_all ? "all" : "explicit");
    if (settings.has_backoff)
      absl::StrAppend(&fields, R"(,"backoff":[)", settings.ack_wait, ",", 2 * settings.ack_wait,
                      "]");
    if (has_priorities_) fields += R"(,"priority_policy":"prioritized","priority_groups":["g"])";
    fields_[settings.name] = fields;
    PutConsumer(settings.name);
    return consumers_.emplace_back(stream_.model(), settings);
  }

  // With the settings that the model does not depend on picked anew.
  void PutConsumer(const std::string& name) {
    const std::string fields =
        absl::Substitute(R"($0,"max_ack_pending":$1,"sample_freq":"$2")", fields_[name],
                         chance_.Pick({2, 10, 1000}), chance_.Pick({"", "50%"}));
    Trace("plan", name + " " + fields);
    stream_.client().CreateConsumer("MODEL", name, fields);
  }

  void ChangeConsumer() {
    ConsumerModel& consumer = consumers_[chance_.Bits() % consumers_.size()];
    if (chance_.OneIn(2)) return PutConsumer(consumer.settings().name);
    if (Now() < paused_until_) return;  // a second pause would replace the first
    paused_until_ = Now() + chance_.Spread(10 * kMillisecond, 2 * kSecond);
    stream_.client().Retry("$JS.API.CONSUMER.PAUSE.MODEL." + consumer.settings().name,
                           R"({"pause_until":")" + TimeOfDay(paused_until_) + "\"}");
    // A clock may jump, and the late copy of an earlier request may end the pause.
    if (!world_.has_failures()) consumer.OnPause(Now(), paused_until_);
  }

  void Work(Chance& chance, ConsumerModel& consumer, int64_t number) {
    const std::string& name = consumer.settings().name;
    NatsClient client(world_, chance, absl::StrCat(name, "-worker", number));
    const Confirms confirms =
        chance.Pick({Confirms::kNever, Confirms::kMostly, Confirms::kByRepeating});
    client.Idle(kInterestTime);  // only the server of its creator knows a consumer at once
    for (;
         written_at_ == kNever || !IsDrained(client, "MODEL." + name, written_at_ + 120 * kSecond);
         client.Idle(kMillisecond)) {
      const Time began = Now();
      const Time expires =
          chance.Spread(20 * kMillisecond, written_at_ == kNever ? kSecond : kSecond / 10);
      std::string fields =
          has_priorities_ ? absl::StrCat(R"(,"group":"g","priority":)", number) : "";
      if (chance.OneIn(4)) absl::StrAppend(&fields, R"(,"idle_heartbeat":)", expires / 3);
      const std::vector<Message> batch =
          client.Fetch("MODEL." + name, chance.Spread(1, 30), expires, fields);
      SettlePlainAcks();
      std::vector<std::pair<uint64_t, uint64_t>> ends;  // sequences and requests
      for (const Message& message : batch) {
        const uint64_t sequence = message.StreamSequence();
        stream_.CheckContent(sequence, message.subject, message);
        FailIfBroken(
            consumer.CheckDelivery(sequence, message.subject, message.Deliveries(), {began, Now()}),
            consumer, sequence);
        if (const auto request = Answer(client, chance, consumer, message, confirms))
          ends.emplace_back(sequence, *request);
      }
      for (const auto& [sequence, request] : ends) {
        if (client.FinishRequest(request)) consumer.OnConfirmed(sequence, Now());
      }
      if (batch.empty()) client.Think();
    }
  }

  // Returns the request of an ack or TERM that waits for its confirmation.
  std::optional<uint64_t> Answer(NatsClient& client, Chance& chance, ConsumerModel& consumer,
                                 const Message& message, Confirms confirms) {
    constexpr Time kDelay = 200 * kMillisecond;
    const std::string delayed = absl::StrCat(R"(-NAK {"delay":)", kDelay, "}");
    const std::string text = written_at_ != kNever || !chance.OneIn(3) ? "+ACK"
                             : consumer.settings().acks_all
                                 ? ""
                                 : chance.Pick<std::string>({"+TERM", "-NAK", delayed, "+WPI", ""});
    Trace(client.Label(), absl::StrCat("answers ", message.StreamSequence(), " with '", text, "'"));
    if (text.starts_with("-NAK"))
      consumer.OnNak(message.StreamSequence(), Now() + (text == delayed ? kDelay : 0));
    if (text == "+ACK" || text == "+TERM") {
      consumer.OnAckOrTerm(message.StreamSequence(), text == "+ACK", Now());
      if (confirms == Confirms::kByRepeating) client.Publish(message.reply, text);
      if (confirms != Confirms::kNever && !chance.OneIn(4))
        return client.StartRequest(message.reply, text);
      plain_acks_.push_back({&consumer, message.StreamSequence(), Now()});
    }
    if (!text.empty()) client.Publish(message.reply, text);
    return std::nullopt;
  }

  void SettlePlainAcks() {
    for (; !plain_acks_.empty() && plain_acks_.front().sent_at + kPlainAckTime < Now();
         plain_acks_.pop_front()) {
      const auto& [consumer, sequence, sent_at] = plain_acks_.front();
      if (world_.WasCalmAt(sent_at)) consumer->OnConfirmed(sequence, sent_at + kPlainAckTime);
    }
  }

  // No later change saves the last acks. Other workloads need the calm for their own checks.
  void CheckAcksLast() {
    NatsClient& client = stream_.client();
    client.Idle(kPlainAckTime);
    if (world_.shape == Shape::kSmall && world_.faults == Faults::kAll && !world_.runs_unsynced) {
      CutPowerTogether(world_, world_.deployment.home);
    } else if (world_.deployment.home.size() > 1) {
      client.StartRequest("$JS.API.STREAM.LEADER.STEPDOWN.MODEL", "");  // it may be refused
      client.Idle(kSecond);
    }
    client.Reconnect();
    for (const ConsumerModel& consumer : consumers_) {
      if (!IsDrained(client, "MODEL." + consumer.settings().name, kNever))
        Fail("an ack does not last", consumer.settings().name);
    }
  }

  void CheckConsumers() {
    if (has_dead_letters_) {
      for (const Message& letter : ReadStream(world_, chance_, "DEAD")) {
        ConsumerModel& consumer =
            consumers_.at(ToNumber(letter.Header("Martlet-Consumer").substr(1)));
        const uint64_t sequence = ToNumber(letter.Header("Nats-Sequence"));
        stream_.CheckContent(sequence, letter.Header("Nats-Subject"), letter);
        FailIfBroken(consumer.CheckDeadLetter(sequence), consumer, sequence);
      }
    }
    for (ConsumerModel& consumer : consumers_) {
      for (uint64_t sequence = 1; sequence <= stream_.model().last(); ++sequence)
        FailIfBroken(consumer.CheckEnd(sequence, Now()), consumer, sequence);
    }
  }

  void CheckBackup() {
    if (world_.moved_streams.contains("MODEL")) return;  // the move may not be over
    NatsClient client(world_, chance_, "backup", "app",
                      &world_.PickNode(chance_, world_.deployment.home));
    std::vector<std::string> chunks;
    client.Subscribe("backup", [&](const Message& chunk) {
      chunks.push_back(chunk.body);
      if (!chunk.reply.empty()) client.Publish(chunk.reply, "");
    });
    const Message backup = client.Retry("$JS.API.STREAM.SNAPSHOT.MODEL",
                                        R"({"deliver_subject":"backup","chunk_size":16384})");
    if (!client.Await(kTimeout, [&] { return !chunks.empty() && chunks.back().empty(); }))
      Fail("a backup does not end", client.Label());
    client.Retry("$JS.API.STREAM.DELETE.MODEL", "");
    const Message restore = client.Retry(
        "$JS.API.STREAM.RESTORE.MODEL",
        absl::Substitute(R"({"config":$0,"state":$1})", JsonField(backup.body, "config"),
                         JsonField(backup.body, "state")));
    for (const std::string& chunk : chunks)
      client.Retry(JsonField(restore.body, "deliver_subject"), chunk);
    for (const ConsumerModel& consumer : consumers_) {
      const std::string& name = consumer.settings().name;
      if (!IsDrained(client, "MODEL." + name, kNever))
        Fail("a restored consumer has lost its acks", name);
      client.Retry("$JS.API.CONSUMER.DELETE.MODEL." + name, "");
    }
    stream_.CheckAll("restored");
  }

  World& world_;
  Chance& chance_;
  const bool has_dead_letters_ = chance_.OneIn(2);
  const bool is_long_ = chance_.OneIn(8);
  const bool has_priorities_ = chance_.OneIn(4);
  ModelledStream stream_{world_, chance_, is_long_, world_.PickReplicas(chance_)};
  std::deque<ConsumerModel> consumers_;
  std::map<std::string, std::string> fields_;  // of each consumer's configuration
  std::deque<PlainAck> plain_acks_;            // that may not be durable yet
  Time paused_until_ = 0;
  Time written_at_ = kNever;
};

}  // namespace

void RunModel(World& world, Chance& chance) { ModelWorkload(world, chance).Run(); }

}  // namespace martlet::simulator
