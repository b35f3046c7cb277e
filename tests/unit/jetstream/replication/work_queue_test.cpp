// Order per key and dead letters with unreliable workers and servers. MARTLET_SEED names the first
// seed, and MARTLET_SEEDS how many.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "cluster_world.h"
#include "fresh_seeds.h"
#include "jetstream/headers.h"
#include "rounds.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

class QueueModel {
 public:
  // A quarter of the seeds have a single server, which commits through its journal.
  explicit QueueModel(uint64_t seed) : world_(seed, seed % 4 == 0 ? 1 : 3) {}

  /// Returns the broken promise, or an empty text.
  std::string Run() {
    constexpr int kFaults = 8;
    if (!Create()) return "no start: " + world_.Complaint();
    world_.on_publish = [this](const Outgoing& message) { Watch(message); };
    for (int i = 0; i < kWorkers; ++i) Pull();
    for (int i = 0; i < kFaults; ++i) {
      for (int left = 25; left > 0; --left) Publish();
      // Right after a publish, the stream is stored further than its consumer.
      world_.Pass(Below(2) == 0 ? 0 : Below(300));
      Disturb();
      world_.Pass(Below(2000));
      world_.Reconnect(Below(500));
      if (!world_.StartAll()) return "no recovery: " + world_.Complaint();
    }
    const bool drains = world_.Await([&] { return IsDrained(); }, 300'000);
    is_over_ = true;
    if (!fault_.empty()) return fault_;
    if (!drains) return "it is stuck: " + world_.Ask("$JS.API.CONSUMER.INFO.S.c").body;
    CheckOrder();
    CheckEnds();
    if (fault_.empty() && !world_.Await([&] { return AreEqual(); })) return "the replicas differ";
    return fault_;
  }
  const std::string& log() const { return world_.log; }
  size_t copies() const { return copies_; }
  size_t late_answers() const { return late_answers_; }

 private:
  using Reply = ClusterWorld::Reply;
  static constexpr int kWorkers = 6;
  static constexpr uint64_t kAckWaitMs = 400;
  static constexpr uint64_t kMaxDeliver = 3;

  struct Message {
    std::string key;
    bool is_acked = false;  // by a worker; that may have been lost
    bool is_copied = false;
  };
  struct Delivery {
    uint64_t count = 0;
    uint64_t sequence = 0;
    uint64_t number = 0;  // in the order of the commits
  };

  static Delivery DeliveryOf(std::string_view ack) {
    std::vector<std::string> tokens;
    subject::ForEachToken(ack, [&](std::string_view token) {
      tokens.emplace_back(token);
      return true;
    });
    return {std::stoull(tokens.at(4)), std::stoull(tokens.at(5)), std::stoull(tokens.at(6))};
  }
  uint32_t Below(size_t end) { return world_.random.Below(static_cast<uint32_t>(end)); }
  bool is_single() const { return world_.servers.size() == 1; }
  void Fail(const std::string& what) {
    if (fault_.empty()) fault_ = what;
  }

  bool Create() {
    for (ClusterWorld::Server& server : world_.servers) {
      server.joins = !is_single();
      server.shard_count = 1 + Below(2);
    }
    const std::string common = std::string(R"("duplicate_window":3600000000000,"num_replicas":)") +
                               (is_single() ? "1}" : "3}");
    const std::string retention = Below(2) == 0 ? "workqueue" : "interest";
    const std::vector<std::string> rules = {"subject", "tokens:2", "header:Key"};
    const std::string consumer =
        R"({"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit","ack_wait":)" +
        std::to_string(kAckWaitMs * kMillisecondNs) + R"(,"max_deliver":)" +
        std::to_string(kMaxDeliver) + R"(,"max_ack_pending":)" + std::to_string(2 + Below(8)) +
        R"(,"metadata":{"martlet.dead_letter":"max_deliver,term","martlet.order_by":")" +
        rules[Below(3)] + R"(","martlet.order_window":")" + (Below(2) == 0 ? "5" : "999") + "\"}}}";
    return world_.StartAll() &&
           world_.Ask("$JS.API.STREAM.CREATE.D", R"({"name":"D","subjects":["$DLQ.>"],)" + common)
               .Has("did_create") &&
           world_
               .Ask("$JS.API.STREAM.CREATE.S",
                    R"({"name":"S","subjects":["s.*"],"retention":")" + retention + "\"," + common)
               .Has("did_create") &&
           world_.Ask("$JS.API.CONSUMER.CREATE.S.c", consumer).Has("order_by,dead_letter");
  }

  // One at a time, so that its sequence is known before it is delivered.
  void Publish() {
    const uint64_t sequence = messages_.size() + 1;
    const std::string key = std::to_string(Below(1 + Below(12)));
    messages_[sequence].key = key;
    const std::string headers =
        "NATS/1.0\r\nKey: " + key + "\r\nNats-Msg-Id: " + std::to_string(sequence) + "\r\n\r\n";
    for (int tries = 0; tries < 100; ++tries) {
      const uint64_t stored = world_.Ask("s." + key, "x", headers).Number("seq");
      if (stored == sequence) return;
      if (stored != 0) break;
      world_.Pass(200);
    }
    Fail("message " + std::to_string(sequence) + " was not stored in its place");
  }

  void Disturb() {
    ClusterWorld::Server* const leader =
        is_single() ? nullptr : world_.LeaderOf(Below(3) ? "S" : "D");
    ClusterWorld::Server& victim = leader != nullptr ? *leader : world_.servers.front();
    const auto index = static_cast<size_t>(victim.name.back() - '0');
    const uint32_t kind = Below(is_single() ? 3 : 6);
    if (kind < 2) return victim.Kill(kind == 0);
    if (kind == 2) return victim.Stop();
    if (kind == 3) return victim.PauseUntil(world_.now() + Below(3000));
    if (kind == 4) {
      return world_.Request(index, "$JS.API.STREAM.LEADER.STEPDOWN.S", {}, {}, 100,
                            [](const auto&) {});
    }
    for (const size_t other : {(index + 1) % 3, (index + 2) % 3}) {
      world_.Cut(index, other, false);
      world_.Cut(other, index, false);
    }
  }

  std::optional<size_t> AnyServer() {
    const size_t via = Below(world_.servers.size());
    return world_.servers[via].is_up() ? std::optional(via) : std::nullopt;
  }
  void Pull() {
    const auto via = AnyServer();
    if (is_over_) return;
    if (!via) return world_.At(world_.now() + 20, [this] { Pull(); });
    world_.Request(*via, "$JS.API.CONSUMER.MSG.NEXT.S.c", R"({"batch":1,"expires":300000000})", {},
                   350, [this](const std::optional<Reply>& reply) {
                     if (reply && !reply->reply.empty()) Work(reply->reply);
                     world_.At(world_.now() + 1 + Below(20), [this] { Pull(); });
                   });
  }
  void Work(const std::string& ack) {
    const uint64_t sequence = DeliveryOf(ack).sequence;
    if (Below(10) == 0) return;  // it crashes
    const std::vector<std::string> answers = {"+ACK", "+ACK", "+ACK",      "+ACK",
                                              "+ACK", "-NAK", "-NAK 50ms", "+TERM"};
    const std::string answer = sequence % 23 == 0 ? "-NAK" : answers[Below(answers.size())];
    const bool is_late = Below(8) == 0;
    late_answers_ += is_late ? 1 : 0;
    world_.At(world_.now() + Below(30) + (is_late ? kAckWaitMs + Below(kAckWaitMs) : 0),
              [this, ack, answer, sequence] {
                const auto via = AnyServer();
                if (!via) return;
                messages_.at(sequence).is_acked |= answer == "+ACK";
                world_.Publish(*via, {.subject = ack, .body = answer});
              });
  }

  // All that the servers send, whether or not it arrives.
  void Watch(const Outgoing& sent) {
    if (sent.subject.starts_with("$JS.DLQ.") && sent.body.find(R"("error")") == sent.body.npos) {
      const std::string sequence(sent.subject.substr(sent.subject.rfind('.') + 1));
      messages_.at(std::stoull(sequence)).is_copied = true;
    }
    if (!sent.reply.starts_with("$JS.ACK.S.c.")) return;
    const Delivery delivery = DeliveryOf(sent.reply);
    const std::string name = "message " + std::to_string(delivery.sequence);
    if (!deliveries_.emplace(delivery.number, delivery).second)
      Fail(name + " has the number of another delivery");
    if (delivery.count > kMaxDeliver) Fail(name + " comes too often");
    for (const auto& [sequence, one] : messages_) {
      if (sequence < delivery.sequence && one.key == messages_.at(delivery.sequence).key &&
          !one.is_acked && !one.is_copied)
        Fail(name + " comes before the end of " + std::to_string(sequence));
    }
  }

  bool IsDrained() {
    if (world_.now() < next_check_ || !fault_.empty()) return !fault_.empty();
    next_check_ = world_.now() + 500;
    world_.Request(0, "$JS.API.STREAM.INFO.S", {}, {}, 400, [this](const auto& reply) {
      is_drained_ = reply && reply->Has(R"("messages":0,)");
    });
    return is_drained_;
  }
  void CheckOrder() {
    std::map<std::string, uint64_t> last;
    for (const auto& [number, delivery] : deliveries_) {
      uint64_t& before = last[messages_.at(delivery.sequence).key];
      if (delivery.sequence < before)
        Fail("message " + std::to_string(delivery.sequence) + " comes after its successor");
      before = delivery.sequence;
    }
  }
  void CheckEnds() {
    std::map<uint64_t, int> stored;
    copies_ = world_.Ask("$JS.API.STREAM.INFO.D").Number("messages");
    for (uint64_t at = 1; at <= copies_; ++at) {
      store::StoredMessage copy;
      if (!Target().Read(at, copy)) return Fail("a copy is missing");
      ++stored[std::stoull(std::string(HeaderOf(copy.headers, "Nats-Sequence")))];
    }
    for (const auto& [sequence, one] : messages_) {
      if (stored[sequence] > 1 || (stored[sequence] == 0 && !one.is_acked)) {
        Fail("message " + std::to_string(sequence) + " has " + std::to_string(stored[sequence]) +
             " copies");
      }
    }
  }
  const store::MessageLog& Target() {
    if (!is_single()) return *world_.LeaderOf("D")->Find("D")->store().log();
    const Stream* found = nullptr;
    for (ClusterWorld::Shard& shard : world_.servers.front().shards()) {
      if (found == nullptr) found = shard.engine->FindAccount("$G")->Find("D");
    }
    CHECK(found != nullptr);
    return found->log();
  }
  bool AreEqual() {
    return is_single() || std::ranges::all_of(world_.servers, [&](ClusterWorld::Server& one) {
             return ContentOf(*one.Find("S")) == ContentOf(*world_.servers.front().Find("S"));
           });
  }

  ClusterWorld world_;
  std::map<uint64_t, Message> messages_;
  std::map<uint64_t, Delivery> deliveries_;
  std::string fault_;
  uint64_t next_check_ = 0;
  size_t copies_ = 0;
  size_t late_answers_ = 0;
  bool is_drained_ = false;
  bool is_over_ = false;
};

TEST(WorkQueue, KeysStayInOrderAndEachMessageIsAcknowledgedOrCopied) {
  const std::vector<uint64_t> seeds = TestSeeds(Rounds(40U));
  for (const uint64_t seed : seeds) {
    if (HasFailure()) break;
    QueueModel model(seed);
    const std::string fault = model.Run();
    EXPECT_EQ(fault, "") << "seed " << seed << "\n" << (seeds.size() == 1 ? model.log() : "");
    EXPECT_TRUE(!fault.empty() || (model.copies() > 8 && model.late_answers() > 0)) << seed;
  }
}

}  // namespace
}  // namespace martlet::jetstream
