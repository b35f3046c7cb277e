// Order per key and dead letters: their settings, the headers of a copy, its ack, and a consumer
// whose stored position comes from a backup.
//
// Input: the first byte chooses between a text for the parsers, and steps for an engine.
//
// Held to be true: a copy has each of its own headers once; no object is used after its end and no
// check fails; the engine comes to rest; no more messages are open than the stream has.
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "input.h"
#include "jetstream/consumer/dead_letter_copy.h"
#include "jetstream/consumer/queue_settings.h"
#include "jetstream/headers.h"
#include "jetstream/overview/rows.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

void Parse(std::string_view text) {
  for (const char* const key : {kOrderByKey, kOrderWindowKey, kDeadLetterKey}) {
    ConsumerConfig config;
    config.ack_policy = AckPolicy::kExplicit;
    config.metadata = {{kOrderByKey, "subject"}};
    config.metadata[key] = text;
    QueueSettings settings;
    std::string buffer;
    if (ReadQueueSettings(config, settings).empty() && settings.order)
      CHECK(settings.order->TextOf(text, text, buffer).size() <= text.size());
  }
  uint64_t last = 0;
  ReadKeyList(text, [&](uint64_t sequence, KeyHash key) {
    CHECK(sequence > std::exchange(last, sequence) && key != kNoKey);
  });
  const std::string reason = TerminatedReason(text);
  const Death death = {"S", 1, "c", 1, 1, reason};
  const std::string headers = DeadLetterHeaders(death, {1, 1, "s.a", text, ""});
  CHECK(HeaderOf(headers, "Nats-Subject") == "s.a" && HeaderOf(headers, "Nats-Stream") == "S");
  CHECK(headers.find("\r\n\r\n") == headers.size() - 4);
  CHECK(!subject::BreaksControlLine(DeadLetterSubject(death, text)));
  CHECK(ReadPublishAnswer(text).value_or("").find('\n') == std::string::npos);
}

class QueueSteps {
 public:
  explicit QueueSteps(fuzz::Input input) : input_(input) {
    world_.loops_back = true;
    world_.Ask("$JS.API.STREAM.CREATE.S",
               R"({"name":"S","subjects":["s.*"],"retention":")" +
                   Pick({"limits", "interest", "workqueue"}) + "\"" +
                   Pick({"", R"(,"max_msgs":9)", R"(,"max_msgs_per_subject":2)",
                         R"(,"max_age":3000000000)"}) +
                   "}");
  }

  void Run() {
    PutConsumer();
    while (!input_.empty()) {
      Step();
      if (input_.Byte() % 2 == 0) Check();
    }
    world_.Start();
    Check();
  }

 private:
  std::string Pick(std::initializer_list<const char*> texts) {
    return texts.begin()[input_.Byte() % texts.size()];
  }
  uint64_t Small() { return input_.Byte() % 16U; }
  void Api(const std::string& verb, const std::string& body = "") {
    world_.Publish("$JS.API." + verb, body, "answers");
  }
  Consumer* Own() { return world_.Find("S")->consumers().Find("c"); }

  void Step() {
    const std::string sequence = std::to_string(Small());
    switch (input_.Byte() % 16) {
      case 0:
        return PutConsumer();
      case 1:
        return Api(Pick({"STREAM.MSG.DELETE.S", "STREAM.PURGE.S", "CONSUMER.RESET.S.c"}),
                   R"({"seq":)" + sequence + "}");
      case 2:
        return Api("STREAM.CREATE.D", R"({"name":"D","subjects":["$DLQ.>"]})");
      case 3:
        return Api(Pick({"STREAM.DELETE.D", "STREAM.DELETE.D", "CONSUMER.DELETE.S.c"}));
      case 4:
        return Small() < 8 ? world_.Start() : Forge();
      case 5:
      case 6:
        return world_.Pass(static_cast<int64_t>(Small()) * 100 * kMillisecondNs);
      case 7:
      case 8:
        return Api("CONSUMER.MSG.NEXT.S.c", Pick({"1", "5", R"({"batch":3,"no_wait":true})"}));
      case 9:
      case 10:
      case 11:
        return world_.Publish(
            "$JS.ACK.S.c." + Pick({"1.", "1.", "2.", "3."}) + sequence + ".999.0.0",
            Pick({"+ACK", "+TERM", "+WPI", "+NXT"}));
      case 12:
        return Reject();
      default:
        return world_.Publish("s." + Pick({"a", "b", "c"}), "m", {},
                              Pick({"", "NATS/1.0\r\nK: 1\r\n\r\n", "NATS/1.0\r\nK: 2\r\n\r\n"}));
    }
  }
  void Reject() {
    const std::vector<World::Sent>& sent = world_.sent;
    if (sent.empty()) return;
    const std::string reply = sent[sent.size() - 1 - Small() % sent.size()].reply;
    if (!reply.empty()) world_.Publish(reply, Pick({"-NAK", "-NAK 2s"}));
  }
  void PutConsumer() {
    std::string config = Pick({R"("martlet.order_by":"subject")", R"("a":"b")",
                               R"("martlet.order_by":"header:K","martlet.order_window":"3")"});
    config += Pick({R"(,"martlet.dead_letter":"max_deliver,term"})",
                    R"(,"martlet.dead_letter":"term"})", "}"});
    config += Pick({"", R"(,"max_deliver":1)", R"(,"max_deliver":2)"});
    config += Pick({"", R"(,"max_ack_pending":2)", R"(,"filter_subjects":["s.a","s.b"])"});
    Api("CONSUMER.CREATE.S.c",
        R"({"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit",)"
        R"("ack_wait":1000000000,"metadata":{)" +
            config + "}}");
  }
  // As a restore would leave it.
  void Forge() {
    world_.Work();
    if (Own() == nullptr) return;
    ConsumerRecord record = Own()->Record();
    QueueRecord& queue = record.queue.emplace(QueueRecord{.next = 1 + Small()});
    KeyListWriter add_key(queue.keys);
    for (uint64_t left = Small(), sequence = 0; left > 0; --left) {
      sequence += 1 + Small() % 3;
      add_key(sequence, static_cast<KeyHash>(1 + Small() % 3));
      queue.leases.push_back(static_cast<int64_t>(Small()));
      queue.dying.push_back({Small(), "a\r\nb"});
    }
    const StreamFiles files(disk_, world_.Find("S")->storage().files()->id());
    world_.Stop();
    std::string text;
    json::Writer json(text);
    WriteFields(record, json);
    for (const std::string& id : files.Consumers().value_or(std::vector<std::string>())) {
      store::Checkpoint checkpoint = files.Consumer(id);
      std::string before;
      CHECK(checkpoint.Load(before) && checkpoint.SaveTwice(text));
    }
    world_.Start();
  }
  void Check() {
    world_.Work();
    if (Own() == nullptr) return;
    ConsumerRow row;
    Own()->FillRow(row);
    const uint64_t messages = world_.Find("S")->log().state().messages;
    CHECK(row.undelivered <= messages && row.unacknowledged <= messages);
    CHECK(row.dead_letters.value_or(DeadLetterRow()).dying <= row.unacknowledged);
  }

  fuzz::Input input_;
  store::SimulatedDisk disk_{1};
  World world_{&disk_};
};

}  // namespace
}  // namespace martlet::jetstream

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::fuzz::Input input(data, size);
  if (input.Byte() % 2 == 0) {
    martlet::jetstream::Parse(input.Rest());
  } else {
    martlet::jetstream::QueueSteps(input).Run();
  }
  return 0;
}
