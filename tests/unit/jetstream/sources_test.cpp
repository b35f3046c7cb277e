// Mirrors and sources: nothing is lost and nothing is copied twice.
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "jetstream/account.h"
#include "rounds.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

void Create(World& world, const std::string& name, const std::string& more) {
  const std::string config = R"({"name":")" + name + "\"," + more + "}";
  const std::string answer = world.Ask("$JS.API.STREAM.CREATE." + name, config);
  ASSERT_NE(answer.find("\"did_create\":true"), std::string::npos) << answer;
}

const Stream& Get(World& world, std::string_view name) { return *world.Find(name); }

// "sequence subject body" of each message.
std::vector<std::string> Contents(World& world, std::string_view name) {
  const store::MessageLog& log = Get(world, name).log();
  std::vector<std::string> found;
  store::StoredMessage message;
  for (uint64_t at = log.Next(store::SubjectFilter(), 1); at != 0;
       at = log.Next(store::SubjectFilter(), at + 1)) {
    if (!log.Read(at, message)) continue;
    found.push_back(std::to_string(at) + " " + std::string(message.subject) + " " +
                    std::string(message.body));
  }
  return found;
}

std::vector<std::string> Bodies(World& world, std::string_view name) {
  std::vector<std::string> bodies;
  for (const std::string& line : Contents(world, name)) {
    bodies.push_back(line.substr(line.rfind(' ') + 1));
  }
  return bodies;
}

using Lines = std::vector<std::string>;

TEST(Mirror, KeepsSequencesAndGaps) {
  World world(nullptr);
  Create(world, "O", R"("subjects":["o.*"])");
  for (const char* const body : {"1", "2", "3"}) world.Ask("o.a", body);
  world.Ask("$JS.API.STREAM.MSG.DELETE.O", R"({"seq":2})");
  Create(world, "M", R"("mirror":{"name":"O"})");
  EXPECT_EQ(Contents(world, "M"), (Lines{"1 o.a 1", "3 o.a 3"}));
  world.Ask("o.b", "4");
  EXPECT_EQ(Contents(world, "M"), (Lines{"1 o.a 1", "3 o.a 3", "4 o.b 4"}));
}

TEST(Mirror, TakesWhatItsFilterAndStartSay) {
  World world(nullptr);
  Create(world, "O", R"("subjects":["o.*"])");
  for (const char* const body : {"1", "2", "3", "4"}) world.Ask("o.a", body);
  world.Ask("o.b", "5");
  Create(world, "M", R"("mirror":{"name":"O","filter_subject":"o.a","opt_start_seq":3})");
  Create(world, "T", R"("mirror":{"name":"O","subject_transforms":[{"src":"o.b","dest":"x.b"}]})");
  EXPECT_EQ(Contents(world, "M"), (Lines{"3 o.a 3", "4 o.a 4"}));
  EXPECT_EQ(Contents(world, "T"), (Lines{"5 x.b 5"}));
}

TEST(Mirror, WaitsForAnOriginThatIsNotThere) {
  World world(nullptr);
  Create(world, "M", R"("mirror":{"name":"O"})");
  EXPECT_NE(world.Ask("$JS.API.STREAM.INFO.M", "").find(R"("err_code":10059)"), std::string::npos);
  Create(world, "O", R"("subjects":["o.*"])");
  world.Ask("o.a", "1");
  world.Ask("o.a", "2");
  EXPECT_EQ(Contents(world, "M"), (Lines{"1 o.a 1", "2 o.a 2"}));
  // One that is made anew has to come beyond what is there already.
  world.Ask("$JS.API.STREAM.DELETE.O", "");
  Create(world, "O", R"("subjects":["o.*"])");
  for (const char* const body : {"a", "b", "c"}) world.Ask("o.a", body);
  EXPECT_EQ(Contents(world, "M"), (Lines{"1 o.a 1", "2 o.a 2", "3 o.a c"}));
}

TEST(Mirror, CopiesALargeOriginInSteps) {
  World world(nullptr);
  Create(world, "O", R"("subjects":["o.*"])");
  for (int i = 0; i < 5000; ++i) world.Publish("o.a", std::to_string(i));
  world.Work();
  world.Publish("$JS.API.STREAM.CREATE.M", R"({"name":"M","mirror":{"name":"O"}})", "in");
  world.Turn();
  EXPECT_LT(Get(world, "M").log().state().messages, 5000u);
  world.Work();
  EXPECT_EQ(Get(world, "M").log().state().messages, 5000u);
}

TEST(Sources, GoThroughATransformAndSayWhereTheyComeFrom) {
  World world(nullptr);
  Create(world, "A", R"("subjects":["a.*"])");
  Create(world, "B", R"("subjects":["b.*"])");
  world.Ask("a.1", "1");
  world.Ask("b.1", "2");
  Create(
      world, "S",
      R"("subjects":["s"],"sources":[{"name":"A","subject_transforms":[{"src":"a.*","dest":"x.{{wildcard(1)}}"}]},{"name":"B"}])");
  world.Ask("s", "own");
  EXPECT_EQ(Contents(world, "S"), (Lines{"1 x.1 1", "2 b.1 2", "3 s own"}));
  store::StoredMessage message;
  ASSERT_TRUE(Get(world, "S").log().Read(1, message));
  EXPECT_TRUE(
      message.headers.starts_with("NATS/1.0\r\nNats-Stream-Source: A 1 a.* x.{{wildcard(1)}} a.1 "))
      << message.headers;
}

TEST(Sources, ComeAndGoWithTheConfiguration) {
  World world(nullptr);
  Create(world, "A", R"("subjects":["a"])");
  Create(world, "B", R"("subjects":["b"])");
  Create(world, "S", R"("sources":[{"name":"A"}])");
  world.Ask("a", "1");
  world.Ask("b", "2");
  world.Ask("$JS.API.STREAM.UPDATE.S", R"({"name":"S","sources":[{"name":"B"}]})");
  world.Ask("a", "3");
  EXPECT_EQ(Bodies(world, "S"), (Lines{"1", "2"}));
  world.Ask("$JS.API.STREAM.UPDATE.S", R"({"name":"S","sources":[{"name":"B"},{"name":"A"}]})");
  EXPECT_EQ(Bodies(world, "S"), (Lines{"1", "2", "3"}));
}

TEST(Sources, StartAgainWithAnOriginThatIsMadeAnew) {
  World world(nullptr);
  Create(world, "A", R"("subjects":["a"])");
  Create(world, "S", R"("sources":[{"name":"A"}])");
  world.Ask("a", "1");
  world.Ask("a", "2");
  world.Ask("$JS.API.STREAM.DELETE.A", "");
  world.Pass(kSecondNs);
  Create(world, "A", R"("subjects":["a"])");
  world.Ask("a", "3");
  EXPECT_EQ(Bodies(world, "S"), (Lines{"1", "2", "3"}));
}

TEST(Sources, AddUpCounters) {
  World world(nullptr);
  const std::string incr = "NATS/1.0\r\nNats-Incr: ";
  for (const char* const name : {"A", "B"}) {
    Create(world, name,
           R"("subjects":["c.)" + std::string(name) + R"("],"allow_msg_counter":true)");
  }
  Create(world, "S",
         R"("allow_msg_counter":true,"sources":[)"
         R"({"name":"A","subject_transforms":[{"src":"c.A","dest":"c"}]},)"
         R"({"name":"B","subject_transforms":[{"src":"c.B","dest":"c"}]}])");
  EXPECT_EQ(world.Ask("c.A", "", incr + "5\r\n\r\n"), R"({"stream":"A","seq":1,"val":"5"})");
  EXPECT_EQ(world.Ask("c.B", "", incr + "-2\r\n\r\n"), R"({"stream":"B","seq":1,"val":"-2"})");
  EXPECT_EQ(world.Ask("c.A", "", incr + "+1\r\n\r\n"), R"({"stream":"A","seq":2,"val":"6"})");
  EXPECT_EQ(Bodies(world, "S"), (Lines{R"({"val":"5"})", R"({"val":"3"})", R"({"val":"4"})"}));
}

TEST(Sources, EmptyAWorkQueue) {
  World world(nullptr);
  Create(world, "Q", R"("subjects":["q"],"retention":"workqueue")");
  world.Ask("q", "1");
  Create(world, "S", R"("sources":[{"name":"Q"}])");
  world.Ask("q", "2");
  EXPECT_EQ(Bodies(world, "S"), (Lines{"1", "2"}));
  EXPECT_EQ(Get(world, "Q").log().state().messages, 0u);
  EXPECT_EQ(Get(world, "Q").consumers().size(), 1u);
  world.Ask("$JS.API.STREAM.DELETE.S", "");
  EXPECT_EQ(Get(world, "Q").consumers().size(), 0u);
}

// Whatever is removed from a stream with sources, each message of its origins comes once, in order,
// over crashes at any point.
TEST(Sources, NothingIsLostOrCopiedTwiceByACrash) {
  for (const uint64_t seed : TestSeeds(Rounds(300U))) {
    store::SimulatedDisk disk(seed);
    base::Random random(seed * 17);
    World world(&disk, {.options = {.shards = seed % 2 == 0 ? 1U : 4U}});
    Create(world, "A", R"("subjects":["a"])");
    Create(world, "B", R"("subjects":["b"])");
    Create(world, "M", R"("mirror":{"name":"A"})");
    Create(world, "S", R"("sources":[{"name":"A"},{"name":"B"}],"subjects":["own"])");
    std::vector<std::string> taken[2];
    // The messages that are there are taken out, as by a consumer.
    const auto take_out = [&] {
      for (const std::string& line : Contents(world, "S")) {
        const std::string body = line.substr(line.rfind(' ') + 1);
        if (body == "own") continue;
        taken[body.front() == 'b' ? 1 : 0].push_back(body);
      }
      world.Ask("$JS.API.STREAM.PURGE.S", "");
    };
    int sent[2] = {0, 0};
    for (int start = 0; start < 4; ++start) {
      for (uint32_t i = random.Below(12); i > 0; --i) {
        const uint32_t what = random.Below(8);
        if (what == 0) {
          take_out();
        } else if (what == 1) {
          world.Ask("own", "own");
        } else {
          const size_t which = what % 2;
          const std::string subject = which == 0 ? "a" : "b";
          world.Publish(subject, subject + std::to_string(++sent[which]), "r");
          // Copies may still be under way when the machine goes down.
          random.Below(3) == 0 ? world.Turn() : world.Work();
        }
      }
      // The machine goes down while it writes, and what was not synced is torn.
      if (random.Below(2) == 0) {
        disk.FailAfter(random.Below(8));
        for (uint32_t i = random.Below(40); i > 0; --i) {
          world.Publish("a", "a" + std::to_string(++sent[0]) + std::string(random.Below(300), '.'));
        }
        for (uint32_t turns = 2 + random.Below(8); turns > 0; --turns) world.Turn();
      }
      world.Kill();
      disk.Crash();
      disk.Heal();
      world.Start();
      world.Work();
      ASSERT_EQ(Contents(world, "M"), Contents(world, "A")) << "seed " << seed;
    }
    take_out();
    ASSERT_EQ(taken[0], Bodies(world, "A")) << "seed " << seed;
    ASSERT_EQ(taken[1], Bodies(world, "B")) << "seed " << seed;
  }
}

}  // namespace
}  // namespace martlet::jetstream
