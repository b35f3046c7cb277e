// The promises J1 to J5 of docs/jetstream.md, on a disk that fails at any call.
//
// MARTLET_CRASHES=1000000 makes the random test longer.
#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

// Clients of a stream L with a consumer and of a bucket K. They remember what they were told. Files
// are tiny, so that a few turns switch the journal and compact blocks.
class PromisedClients {
 public:
  explicit PromisedClients(uint64_t seed, unsigned shards = 1)
      : disk(seed),
        random(seed * 31),
        world(&disk, {.options = {.shards = shards},
                      .block_bytes = size_t{2048} << seed % 3,
                      .journal_file_bytes = 4 * store::kPageBytes}),
        slow_(shards > 1) {
    world.Ask("$JS.API.STREAM.CREATE.L", R"({"name":"L","allow_direct":true})");
    world.Ask("$JS.API.STREAM.CREATE.K",
              R"({"name":"K","subjects":["K.*"],"max_msgs_per_subject":1})");
    world.Ask("$JS.API.CONSUMER.CREATE.L.c",
              R"({"stream_name":"L","config":{"durable_name":"c","ack_policy":"explicit"}})");
  }

  void Turn() {
    for (uint32_t i = 1 + random.Below(5); i > 0; --i) Act();
    // New input may find turns that wait for the disk.
    slow_&& random.Below(2) == 0 ? world.Turn() : world.Work();
    if (random.Below(4) == 0) world.Pass(random.Below(1500) * kMillisecondNs);
    for (const World::Sent& sent : std::exchange(world.sent, {})) Hear(sent);
  }

  void Check() {
    const Stream& stream = Find("L");
    store::StoredMessage message;
    for (const auto& [sequence, body] : told_) {
      if (deleted_.contains(sequence)) {
        ASSERT_FALSE(stream.log().Has(sequence)) << "deleted " << sequence;
      }
      if (doomed_.contains(sequence)) continue;
      ASSERT_TRUE(stream.log().Read(sequence, message)) << "J1, J3: " << sequence;
      ASSERT_EQ(message.body, body) << "J1, J3: " << sequence;
      if (acknowledged_.contains(sequence) && !confirmed_.contains(sequence)) continue;
      ASSERT_NE(stream.consumers().Find("c")->Needs(sequence, "L"), confirmed_.contains(sequence))
          << "J4: " << sequence;
    }
    const store::MessageLog& bucket = Find("K").log();
    for (const auto& [key, number] : values_) {
      ASSERT_TRUE(bucket.Read(bucket.Last(key), message)) << "J1: " << key;
      ASSERT_GE(std::stoull(std::string(message.body)), number) << "J1: " << key;
    }
  }

  Stream& Find(const char* name) { return *world.Find(name); }

  store::SimulatedDisk disk;
  base::Random random;
  World world;

 private:
  static std::string BodyOf(uint64_t number) {
    return std::to_string(number) + std::string(number * 137 % (number % 3 == 0 ? 900 : 60), 'x');
  }
  // Some keys are rare, and keep old blocks alive.
  static std::string KeyOf(uint64_t number) {
    return "K." + std::to_string(number % 7 == 0 ? number : number % 2);
  }

  // The subject of each answer says what was asked.
  void Act() {
    const uint32_t what = random.Below(12);
    const std::string number = std::to_string(++published_);
    if (what < 4) {
      world.Publish("L", BodyOf(published_), "p" + number);
    } else if (what < 8) {
      world.Publish(KeyOf(published_), BodyOf(published_), "k" + number);
    } else if (what == 8 && !told_.empty()) {
      const uint64_t sequence = told_.lower_bound(random.Next() % told_.rbegin()->first)->first;
      doomed_.insert(sequence);
      const std::string text = std::to_string(sequence);
      world.Publish("$JS.API.STREAM.MSG.DELETE.L", "{\"seq\":" + text + "}", "d" + text);
    } else if (delivered_.empty()) {
      world.Publish("$JS.API.CONSUMER.MSG.NEXT.L.c", "3", "m0");
    } else {
      const auto one = delivered_.extract(delivered_.begin());
      acknowledged_.insert(one.key());
      world.Publish(one.mapped(), "+ACK", "a" + std::to_string(one.key()));
    }
  }

  void Hear(const World::Sent& sent) {
    const char kind = sent.subject.front();
    if (kind == '$' || kind == '_' || sent.body.find("\"error\"") != std::string::npos) return;
    if (sent.headers.starts_with("NATS/1.0 503")) return;  // an ack that the disk refused
    const uint64_t number = std::stoull(sent.subject.substr(1));
    if (kind == 'p' || kind == 'k') {
      const uint64_t sequence = std::stoull(sent.body.substr(sent.body.rfind(':') + 1));
      ASSERT_GT(sequence, std::exchange(last_[kind], sequence)) << "J2";
      if (kind == 'p') Note(sequence, BodyOf(number));
      if (kind == 'k') values_[KeyOf(number)] = number;
    } else if (kind == 'm' && !sent.reply.empty()) {
      const size_t at = sent.reply.find('.', sizeof "$JS.ACK.L.c.");
      const uint64_t sequence = std::stoull(sent.reply.substr(at + 1));
      ASSERT_FALSE(confirmed_.contains(sequence)) << "J4: " << sequence;
      Note(sequence, sent.body);
      delivered_[sequence] = sent.reply;
    } else if (kind == 'a') {
      confirmed_.insert(number);
    } else if (kind == 'd') {
      deleted_.insert(number);
    }
  }

  void Note(uint64_t sequence, const std::string& body) {
    ASSERT_EQ(told_.emplace(sequence, body).first->second, body) << "J3: " << sequence;
  }

  const bool slow_;
  uint64_t published_ = 0;
  std::map<char, uint64_t> last_;
  std::map<uint64_t, std::string> told_;       // acknowledged or delivered
  std::map<std::string, uint64_t> values_;     // the last acknowledged one of each key
  std::map<uint64_t, std::string> delivered_;  // with the subjects for their acknowledgements
  std::set<uint64_t> doomed_, deleted_;        // asked for, and answered
  std::set<uint64_t> acknowledged_, confirmed_;
};

// With several shards, each start has another number of them, and the disk takes its time.
void CrashRandomly(unsigned shards, uint64_t crashes) {
  constexpr uint64_t kCrashesOfSeed = 10;
  // Seed 4956 found a turn that an error had left half written.
  const uint64_t seeds = EnvironmentNumber("MARTLET_CRASHES", crashes) / kCrashesOfSeed;
  for (const uint64_t seed : TestSeeds(seeds, 4950)) {
    PromisedClients all(seed, shards);
    for (uint64_t crash = 0; crash < kCrashesOfSeed; ++crash) {
      const bool has_error = all.random.Below(4) == 0;
      if (has_error) all.disk.FailOnceAfter(all.random.Below(50));
      all.disk.FailAfter(all.random.Below(100));
      for (int turn = 0; turn < 12 && !all.disk.is_dead(); ++turn) all.Turn();
      if (all.random.Below(4) == 0) all.world.Stop();
      all.world.Kill();
      has_error || all.random.Below(4) != 0 ? all.disk.Crash() : all.disk.Kill();
      all.disk.Heal();
      if (all.random.Below(4) == 0) {  // once more, during the recovery
        all.disk.FailAfter(all.random.Below(25));
        (void)store::Journal::Recover(all.disk);
        all.disk.Crash();
        all.disk.Heal();
      }
      if (shards > 1) all.world.set_shards(2 + all.random.Below(shards - 1));
      all.world.Start();
      all.Check();
      ASSERT_FALSE(testing::Test::HasFailure())
          << "seed " << seed << ", crash " << crash << (has_error ? ", after an error" : "");
    }
  }
}

TEST(Promises, HoldOverRandomCrashes) { CrashRandomly(1, kSanitized ? 300 : 10'000); }
TEST(Promises, HoldOverRandomCrashesOnSeveralShards) { CrashRandomly(4, kSanitized ? 200 : 5000); }

// A short script is cut at each call, and the disk keeps each subset of what was not synced. Beyond
// MARTLET_SECTORS of them the pattern repeats.
TEST(Promises, HoldAtEveryCallWithEverySubset) {
  const uint64_t bits = EnvironmentNumber("MARTLET_SECTORS", kSanitized ? 1 : 4);
  bool was_cut = true;
  for (int64_t calls = 0; was_cut; ++calls) {
    uint64_t unsynced = 0;
    for (uint64_t subset = 0; subset < uint64_t{1} << std::min(bits, unsynced); ++subset) {
      PromisedClients all(3);
      all.disk.FailAfter(calls);
      for (int turn = 0; turn < 10 && !all.disk.is_dead(); ++turn) all.Turn();
      was_cut = all.disk.is_dead();
      unsynced = 0;
      all.disk.Crash([&] { return (subset >> unsynced++ % bits & 1U) != 0; });
      all.disk.Heal();
      all.world.Start();
      all.Turn();
      all.Check();
      ASSERT_FALSE(HasFailure()) << "call " << calls << ", subset " << subset;
    }
  }
}

// J5, in any file, after a power cut or a stop.
TEST(Promises, DamageCostsOnlyItsRecordsAndIsReported) {
  constexpr uint64_t kMessages = 30;
  const std::string body(200, 'x');
  for (const uint64_t seed : TestSeeds(Rounds(600U))) {
    SCOPED_TRACE(seed);
    PromisedClients all(3 * seed + 1);
    for (uint64_t i = 0; i < kMessages; ++i) all.world.Ask("L", body);
    all.world.Pass(kSecondNs);
    if (seed % 2 == 0) all.world.Stop();
    if (seed % 2 == 1) all.disk.Crash();
    const std::vector<std::string> files = all.disk.Files();
    const std::string& file = files[all.random.Next() % files.size()];
    const bool one_bit = seed % 3 == 0;
    one_bit ? all.disk.Flip(file) : all.disk.Spoil(file, seed % 3 == 1);
    all.world.Start();
    uint64_t missing = 0;
    for (uint64_t sequence = 1; sequence <= kMessages; ++sequence) {
      const std::string text = std::to_string(sequence);
      if (all.world.Ask("$JS.API.DIRECT.GET.L", "{\"seq\":" + text + "}") == body) continue;
      ++missing;
      const std::string info = all.world.Ask("$JS.API.STREAM.INFO.L", "");
      const size_t lost = info.find("\"lost\"");
      ASSERT_LT(info.find(text, lost), info.find(']', lost))
          << file << ", " << text << ": " << info;
    }
    ASSERT_LE(missing, one_bit ? 1U : 4U) << file;
    ASSERT_GE(all.Find("L").log().state().last_sequence, kMessages) << file;
    ASSERT_NE(all.Find("L").consumers().Find("c"), nullptr) << file;
  }
}

}  // namespace
}  // namespace martlet::jetstream
