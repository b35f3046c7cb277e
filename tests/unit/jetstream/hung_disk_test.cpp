// What goes on, and what waits, while the disk does not answer.
#include <optional>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "simulated_disk.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

class HungDisk : public testing::TestWithParam<unsigned> {
 protected:
  HungDisk() {
    Create("F", "file");
    Create("G", "file");
    Create("M", "memory");
    for (const char* const name : {"F", "G", "M"}) world_.Ask(name, "first");
  }

  World& world() { return world_; }
  std::string Create(const std::string& name, const std::string& storage) {
    return world_.Ask("$JS.API.STREAM.CREATE." + name, R"({"allow_direct":true,"name":")" + name +
                                                           R"(","storage":")" + storage + "\"}");
  }
  void HangAll() {
    world_.Hang([](const std::string&) { return true; });
  }
  void HangFilesOf(const char* stream) {
    world_.Hang([own = world_.Find(stream)->storage().files()->Path()](const std::string& path) {
      return path.starts_with(own);
    });
  }
  void Heal() {
    world_.Hang(nullptr);
    world_.Work();
  }

 private:
  store::SimulatedDisk disk_{1};
  World world_{&disk_, {.options = {.shards = GetParam()}}};
};

INSTANTIATE_TEST_SUITE_P(Shards, HungDisk, testing::Values(1U, 4U));

TEST_P(HungDisk, MemoryStreamsAndTheirTimersGoOn) {
  HangAll();
  world().Publish("F", "waits", "ack");
  EXPECT_THAT(world().Ask("M", "second"), HasSubstr(R"("seq":2)"));
  EXPECT_THAT(Create("N", "memory"), HasSubstr("did_create"));
  world().Ask("$JS.API.CONSUMER.CREATE.N.c", R"({"stream_name":"N","config":{"name":"c"}})");
  world().Publish("$JS.API.CONSUMER.MSG.NEXT.N.c", R"({"batch":1,"expires":1000000000})", "in");
  world().Work();
  world().Pass(2 * kSecondNs);
  EXPECT_THAT(world().TakeSent("in").at(0).headers, HasSubstr("408 Request Timeout"));
  EXPECT_TRUE(world().TakeSent("ack").empty());
  Heal();
  EXPECT_THAT(world().TakeSent("ack").at(0).body, HasSubstr(R"("seq":2)"));
}

TEST_P(HungDisk, OnlyTheStreamThatWritesWaits) {
  HangAll();
  world().Publish("F", "waits", "ack");
  world().Work();
  world().Publish("$JS.API.DIRECT.GET.F", R"({"seq":2})", "get");
  EXPECT_EQ(world().Ask("$JS.API.DIRECT.GET.G", R"({"seq":1})"), "first");
  EXPECT_TRUE(world().TakeSent("get").empty());
  Heal();
  EXPECT_EQ(world().TakeSent("get").at(0).body, "waits");
}

TEST_P(HungDisk, AColdReadHoldsUpNoOtherStream) {
  world().Start();
  world().Work();
  HangFilesOf("F");
  world().Publish("$JS.API.DIRECT.GET.F", R"({"seq":1})", "get");
  EXPECT_THAT(world().Ask("G", "second"), HasSubstr(R"("seq":2)"));
  EXPECT_TRUE(world().TakeSent("get").empty());
  Heal();
  EXPECT_EQ(world().TakeSent("get").at(0).body, "first");
}

TEST_P(HungDisk, ListsAndReportsAnswerAfterAShortWait) {
  world().Ask("F", "second");
  world().Ask("$JS.API.STREAM.MSG.DELETE.F", R"({"seq":1})");  // so its first time must be read
  HangAll();
  world().Publish("F", "waits");
  world().Publish("$JS.API.STREAM.CREATE.H", R"({"name":"H"})");
  EXPECT_THAT(world().Ask("$JS.API.STREAM.NAMES", ""), HasSubstr(R"(["F","G","M"])"));
  EXPECT_THAT(world().Ask("$JS.API.INFO", ""), HasSubstr(R"("streams":3)"));
  std::optional<Report> report;
  world().engine().MakeReport({.accounts = true, .streams = true},
                              [&](Report done) { report = std::move(done); });
  world().Publish("$JS.API.STREAM.LIST", "", "list");
  world().Work();
  for (int surveys = 0; surveys < 2; ++surveys) world().Pass(kSecondNs);
  const std::string list = world().TakeSent("list").at(0).body;
  for (const std::string name : {"F", "G", "M"}) {
    EXPECT_THAT(list, HasSubstr(R"("name":")" + name));
    EXPECT_THAT(report.value_or(Report()).accounts, HasSubstr(R"("name":")" + name));
  }
  Heal();
}

TEST_P(HungDisk, AStreamThatIsBeingCreatedHoldsItsSubjects) {
  HangAll();
  world().Publish("$JS.API.STREAM.CREATE.H", R"({"name":"H","subjects":["h.>"]})", "created");
  world().Work();
  EXPECT_THAT(world().Ask("$JS.API.STREAM.CREATE.N",
                          R"({"name":"N","subjects":["h.a"],"storage":"memory"})"),
              HasSubstr("10065"));
  Heal();
  EXPECT_THAT(world().TakeSent("created").at(0).body, HasSubstr("did_create"));
}

TEST_P(HungDisk, OnlyTheClientsOfAWaitingStreamArePaused) {
  const std::string body(size_t{1} << 20, 'x');
  world().sender = {.connection = 7};
  HangAll();
  for (int i = 0; i < 8; ++i) world().Ask("M", body);
  EXPECT_EQ(world().pauses, 0);
  for (int i = 0; i < 8; ++i) world().Ask("F", body);
  EXPECT_EQ(world().pauses, 1);
  Heal();
  EXPECT_EQ(world().pauses, 0);
  EXPECT_EQ(world().Find("F")->log().state().messages, 9U);
}

TEST_P(HungDisk, WhatCannotBePausedIsDroppedAtTheBound) {
  const std::string body(size_t{1} << 20, 'x');
  world().sender = {.may_be_dropped = true};
  HangAll();
  uint64_t refused = 0;
  for (int i = 0; i < 70; ++i) refused += world().Ask("F", body).find("10077") != std::string::npos;
  EXPECT_EQ(refused, world().dropped);
  EXPECT_EQ(world().dropped, 70 - 1 - (Strands::kFullBytes >> 20));
  EXPECT_THAT(world().Ask("M", "second"), HasSubstr(R"("seq":2)"));
  Heal();
}

TEST_P(HungDisk, MoreStreamsWaitThanThereAreFibers) {
  const size_t streams = Strands::kDiskTurnsMax * GetParam() * 3 / 2;
  HangAll();
  for (size_t i = 0; i < streams; ++i) {
    const std::string name = "S" + std::to_string(i);
    world().Publish("$JS.API.STREAM.CREATE." + name, R"({"name":")" + name + "\"}");
  }
  EXPECT_THAT(world().Ask("M", "second"), HasSubstr(R"("seq":2)"));
  Heal();
  EXPECT_EQ(world().directory().Count().streams, streams + 3);
}

TEST_P(HungDisk, ANewMirrorMissesNothingWhileItsOriginWaits) {
  world().Ask("$JS.API.STREAM.CREATE.O",
              R"({"name":"O","subjects":["o.*"],"retention":"interest"})");
  HangAll();
  for (const std::string name : {"a", "b"}) {
    world().Ask("$JS.API.STREAM.CREATE." + name,
                R"({"storage":"memory","name":")" + name +
                    R"(","mirror":{"name":"O","filter_subject":"o.)" + name + "\"}}");
  }
  world().Ask("o.b", "x");
  Heal();
  EXPECT_EQ(world().Find("b")->log().state().messages, 1U);

  HangAll();
  world().Publish("$JS.API.STREAM.DELETE.b", "", "deleted");
  world().Work();
  EXPECT_TRUE(world().TakeSent("deleted").empty()) << "its consumer is still on the disk";
  Heal();
  EXPECT_EQ(world().TakeSent("deleted").size(), 1U);
  EXPECT_EQ(world().Find("O")->consumers().size(), 1U);
}

TEST_P(HungDisk, AnUpdateKeepsTheMessagesThatItsNewSubjectsTake) {
  world().Ask("$JS.API.STREAM.CREATE.U", R"({"name":"U","subjects":["u.a","v"]})");
  HangAll();
  world().Ask("$JS.API.STREAM.UPDATE.U", R"({"name":"U","subjects":["u.*"]})");
  world().Ask("u.a", "kept");
  world().Ask("v", "not wanted any more");
  Heal();
  EXPECT_EQ(world().Find("U")->log().state().messages, 1U);
}

TEST_P(HungDisk, AStreamThatIsBeingLoadedHoldsItsSubjects) {
  const AccountLimits unlimited;
  world().SetAccounts({{subject::kGlobalAccount, "$G", nullptr}});
  HangAll();
  world().SetAccounts({{subject::kGlobalAccount, "$G", &unlimited}});
  EXPECT_THAT(
      world().Ask("$JS.API.STREAM.CREATE.N", R"({"name":"N","subjects":["F"],"storage":"memory"})"),
      HasSubstr("10065"));
  Heal();
  EXPECT_THAT(world().Ask("F", "second"), HasSubstr(R"("seq":2)"));
}

TEST_P(HungDisk, AnAccountLosesAndRegainsJetStreamMeanwhile) {
  const AccountLimits unlimited;
  HangAll();
  world().Publish("F", "waits", "ack");
  world().Work();
  world().SetAccounts({{subject::kGlobalAccount, "$G", nullptr}});
  EXPECT_EQ(world().directory().Count().usage.memory, 0);
  world().SetAccounts({{subject::kGlobalAccount, "$G", &unlimited}});
  Heal();
  EXPECT_THAT(world().TakeSent("ack").at(0).body, HasSubstr(R"("seq":2)"));
  EXPECT_THAT(world().Ask("F", "third"), HasSubstr(R"("seq":3)"));
}

}  // namespace
}  // namespace martlet::jetstream
