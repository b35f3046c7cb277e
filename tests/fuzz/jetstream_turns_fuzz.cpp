// Well-formed requests, publishes, pulls, acks, timers, reloads and faults in any order, many of
// them in one turn of the engine.
//
// Input: each byte chooses a step or one of its arguments.
//
// Held to be true: no object is used after its end and no sum overflows (the sanitizers tell); the
// engine comes to rest; at rest, a consumer that is woken needlessly has nothing to deliver; the
// usage is the sum of the streams; the stream that no step names never changes.
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/go_text.h"
#include "input.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

class Turns {
 public:
  explicit Turns(fuzz::Input input) : input_(input) {
    world_.loops_back = true;
    world_.Ask("$JS.API.STREAM.CREATE.L", R"({"name":"L"})");
    world_.Ask("L", "entry");
  }

  void Run() {
    constexpr void (Turns::*kSteps[])() = {
        &Turns::PutStream, &Turns::PutConsumer,  &Turns::PutConsumer, &Turns::Publish,
        &Turns::Publish,   &Turns::PublishBatch, &Turns::Pull,        &Turns::Pull,
        &Turns::Respond,   &Turns::Respond,      &Turns::AskStream,   &Turns::AskConsumer,
        &Turns::Wait,      &Turns::Wait,         &Turns::Turn,        &Turns::Rest,
        &Turns::Disturb};
    PutStream();
    while (!input_.empty()) (this->*kSteps[input_.Byte() % std::size(kSteps)])();
    Restart();
    Rest();
  }

 private:
  std::string Pick(std::initializer_list<const char*> texts) {
    return texts.begin()[input_.Byte() % texts.size()];
  }
  // Replaces `#` with a number, `~` with a duration and `^` with a time.
  std::string Expand(std::string_view pattern) {
    std::string text;
    for (const char c : pattern) {
      if (c == '#') {
        text += Pick({"1", "2", "3", "5", "300", "1000", "0", "-1", "9223372036854775807"});
      } else if (c == '~') {
        text +=
            Pick({"1000000000", "100000000", "1000000", "3000000000", "-1", "9223372036854775807"});
      } else if (c == '^') {
        text += base::GoTime(world_.now_ns + (input_.Byte() % 8 - 2) * kSecondNs);
      } else {
        text += c;
      }
    }
    return text;
  }
  std::string Members(std::initializer_list<const char*> members) {
    std::string text;
    for (int left = input_.Byte() % 5; left > 0; --left) text += "," + Expand(Pick(members));
    return text;
  }
  std::string AnyStream() { return Pick({"A", "A", "A", "B"}); }
  std::string AnyConsumer() {
    const std::string stream = AnyStream();
    return stream + Pick({".c", ".c", ".d"});
  }
  void Send(const std::string& subject, const std::string& body, const std::string& headers = "") {
    world_.Publish(subject, body, Pick({"in", "in", "in", "", "L", "$JS.API.STREAM.PURGE.L"}),
                   headers.empty() ? "" : "NATS/1.0\r\n" + headers + "\r\n\r\n");
  }

  void PutStream() {
    const std::string name = AnyStream();
    const std::string origin = name == "A"
                                   ? R"("subjects":["A.*"])"
                                   : Pick({R"("subjects":["B.*"])", R"("mirror":{"name":"A"})",
                                           R"("sources":[{"name":"A"}])"});
    const std::string members =
        Members({R"("storage":"memory")",
                 R"("retention":"interest")",
                 R"("retention":"workqueue")",
                 R"("max_msgs":#)",
                 R"("max_bytes":#)",
                 R"("max_age":~)",
                 R"("max_msgs_per_subject":#)",
                 R"("discard":"new")",
                 R"("allow_msg_ttl":true,"allow_rollup_hdrs":true)",
                 R"("subject_delete_marker_ttl":~)",
                 R"("allow_msg_schedules":true)",
                 R"("allow_atomic":true)",
                 R"("allow_batched":true)",
                 R"("allow_direct":true)",
                 R"("duplicate_window":~)",
                 R"("persist_mode":"async")",
                 R"("sealed":true)",
                 R"("first_seq":#)",
                 R"("republish":{"src":"A.*","dest":"B.$1"})",
                 R"("republish":{"src":"A.x","dest":"$JS.API.STREAM.PURGE.L"})"});
    Send("$JS.API.STREAM." + Pick({"CREATE.", "UPDATE."}) + name,
         R"({"name":")" + name + "\"," + origin + members + "}");
  }

  void PutConsumer() {
    const std::string both = AnyConsumer();
    std::string config = Pick({R"("durable_name":")", R"("name":")"}) + both.substr(2) + "\"";
    config +=
        R"(,"ack_policy":")" + Pick({"explicit", "explicit", "all", "none", "flow_control"}) + "\"";
    config += Members(
        {R"("deliver_subject":"in")",
         R"("deliver_subject":"L")",
         R"("deliver_subject":"in","flow_control":true,"idle_heartbeat":~)",
         R"("deliver_subject":"in","rate_limit_bps":#)",
         R"("inactive_threshold":~)",
         R"("ack_wait":~)",
         R"("backoff":[~,~])",
         R"("max_deliver":#)",
         R"("max_ack_pending":#)",
         R"("max_waiting":#)",
         R"("filter_subject":"A.x")",
         R"("filter_subjects":["A.y","A.z"])",
         R"("deliver_policy":"last_per_subject","filter_subject":"*.*")",
         R"("deliver_policy":"new")",
         R"("deliver_policy":"by_start_sequence","opt_start_seq":#)",
         R"("replay_policy":"original")",
         R"("pause_until":"^")",
         R"("mem_storage":true)",
         R"("headers_only":true)",
         R"("sample_freq":"100")",
         R"("priority_groups":["g"],"priority_policy":"pinned_client","priority_timeout":~)",
         R"("priority_groups":["g"],"priority_policy":"overflow")"});
    Send("$JS.API.CONSUMER.CREATE." + both,
         R"({"stream_name":")" + both.substr(0, 1) + R"(","config":{)" + config + "}}");
  }

  void Publish() {
    std::string subject = AnyStream();
    subject += Pick({".x", ".y", ".z"});
    const std::string headers = Expand(Pick(
        {"", "", "", "Nats-TTL: #", "Nats-TTL: never", "Nats-Rollup: sub", "Nats-Rollup: all",
         "Nats-Msg-Id: #", "Nats-Schedule: @at ^\r\nNats-Schedule-Target: A.z",
         "Nats-Schedule: @every ~ns\r\nNats-Schedule-Target: A.y\r\nNats-Schedule-Source: A.z"}));
    const uint8_t size = input_.Byte();
    Send(subject, std::string(size * size_t{8}, 'm'), headers);
    // Once, more than a consumer delivers in a turn.
    for (; size == UINT8_MAX && burst_left_ > 0; --burst_left_) world_.Publish(subject, "m");
  }

  void PublishBatch() {
    if (input_.Byte() % 2 == 0) {
      const std::string end = Pick({"", "\r\nNats-Batch-Commit: 1", "\r\nNats-Batch-Commit: eob"});
      return Send("A.x", "m", Expand("Nats-Batch-Id: b\r\nNats-Batch-Sequence: #") + end);
    }
    std::string reply = Expand(Pick({"in.b.#.ok.#.", "in.b.#.fail.#."}));
    reply += Pick({"0", "1", "2", "3", "4"}) + ".$FI";
    world_.Publish("A.y", "m", reply);
  }

  void Pull() {
    std::string body = Expand(R"({"group":"g","batch":#)");
    body += Members({R"("expires":~)", R"("no_wait":true)", R"("max_bytes":#)",
                     R"("expires":~,"idle_heartbeat":~)", R"("min_pending":#)",
                     R"("min_ack_pending":#)"});
    Send("$JS.API.CONSUMER.MSG.NEXT." + AnyConsumer(), body + "}");
  }

  // To a delivery, a flow control request or a piece of a backup.
  void Respond() {
    if (replies_.empty()) return;
    const std::string subject = replies_[replies_.size() - 1 - input_.Byte() % replies_.size()];
    const std::string body =
        Expand(Pick({"", "+ACK", "-NAK", "-NAK ~ns", "+WPI", "+TERM", "+NXT #"}));
    Send(subject, body,
         subject.starts_with("$JS.FC.") ? Expand("Nats-Last-Stream: #\r\nNats-Last-Consumer: #")
                                        : "");
  }

  // `request` is an operation and its body, with a blank between them.
  void Ask(const std::string& request, const std::string& name) {
    const size_t blank = request.find(' ');
    Send("$JS.API." + request.substr(0, blank) + "." + name, Expand(request.substr(blank + 1)));
  }
  void AskStream() {
    const std::string name = AnyStream();
    Ask(Pick({"STREAM.DELETE ", "STREAM.INFO ", "STREAM.PURGE ", R"(STREAM.PURGE {"filter":"A.x"})",
              R"(STREAM.PURGE {"seq":#})", R"(STREAM.PURGE {"keep":#})",
              R"(STREAM.MSG.DELETE {"seq":#})",
              R"(STREAM.SNAPSHOT {"deliver_subject":"in","chunk_size":1024,"window_size":1024})",
              R"(DIRECT.GET {"seq":#,"batch":#})", R"(DIRECT.GET {"multi_last":["*.*"]})",
              "CONSUMER.LIST "}),
        name);
  }
  void AskConsumer() {
    const std::string name = AnyConsumer();
    Ask(Pick({"CONSUMER.DELETE ", "CONSUMER.INFO ", "CONSUMER.PAUSE ",
              R"(CONSUMER.PAUSE {"pause_until":"^"})", "CONSUMER.RESET ",
              R"(CONSUMER.RESET {"seq":#})", R"(CONSUMER.UNPIN {"group":"g"})"}),
        name);
  }

  void Wait() {
    constexpr int64_t kMs[] = {1, 20, 101, 1002, 3002, 6000, 31'000};
    world_.Advance(kMs[input_.Byte() % std::size(kMs)] * kMillisecondNs);
  }

  void Disturb() {
    const AccountLimits limits{.max_memory_bytes = input_.Byte() % 2 == 0 ? -1 : 2000};
    switch (input_.Byte() % 8) {
      case 0:
        return world_.SetListening(false);
      case 1:
        return world_.SetListening(true);
      case 2:
        world_.congested = true;
        return;
      case 3:
        return disk_.FailOnceAfter(input_.Byte() % 16);
      case 4:
        disk_.Crash();
        return Restart();
      case 5:
        return Restart();
      case 6:
        world_.SetAccounts({{subject::kGlobalAccount, "$G", nullptr}});
        [[fallthrough]];
      default:
        disk_.Heal();
        return world_.SetAccounts({{subject::kGlobalAccount, "$G", &limits}});
    }
  }

  void Restart() {
    disk_.Heal();
    disk_.Kill();
    world_.Start();
  }

  void Turn() {
    if (world_.wants_work()) world_.Turn();
    for (const World::Sent& one : world_.sent) {
      CHECK(!one.subject.starts_with("$JS.API."));
      if (!one.reply.empty()) replies_.push_back(one.reply);
    }
    world_.sent.clear();
  }

  void Rest() {
    world_.congested = false;
    world_.Advance(kMillisecondNs);
    for (int turns = 0; world_.wants_work(); ++turns) {
      CHECK(turns < 1000);
      Turn();
    }
    const Account& account = *world_.engine().FindAccount("$G");
    const store::LogState& untouched = account.Find("L")->log().state();
    CHECK(untouched.messages == 1 && untouched.last_sequence == 1);
    const Statistics all = world_.directory().Count();
    CHECK(all.bytes == static_cast<uint64_t>(all.usage.memory + all.usage.store));

    for (const auto& [name, stream] : account.streams()) {
      for (const auto& [consumer_name, consumer] : stream->consumers()) consumer->WantDelivery();
    }
    world_.Turn();
    for (const World::Sent& one : world_.sent) CHECK(!one.reply.starts_with("$JS.ACK."));
  }

  fuzz::Input input_;
  store::SimulatedDisk disk_{1};
  World world_{&disk_, {.block_bytes = 4096, .journal_file_bytes = 65536}};
  std::vector<std::string> replies_;
  int burst_left_ = 300;
};

}  // namespace
}  // namespace martlet::jetstream

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::jetstream::Turns({data, size}).Run();
  return 0;
}
