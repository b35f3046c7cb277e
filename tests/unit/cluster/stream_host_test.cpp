// The single holder, members, and their disagreements, as the mesh handles them.
#include <algorithm>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "script.h"

namespace martlet::cluster {
namespace {

constexpr char kStoreFields[] =
    R"("martlet_checks":1,"martlet_store":"present","martlet_version":"0.4.0")";
constexpr char kReady[] = R"(INFO {"martlet_streams":"ready"})";
constexpr char kSome[] = R"(INFO {"martlet_streams":"some"})";
constexpr char kNone[] = R"(INFO {"martlet_streams":"none"})";
constexpr char kOnB[] =
    "[WRN] JetStream runs on server B of this cluster, and clients reach it from here; this server "
    "keeps no streams";

/// Server A with JetStream.
Settings With(const StreamsAtStart& streams) {
  Settings settings = Plain();
  settings.streams = streams;
  settings.streams.enabled = true;
  settings.streams.replicates = true;
  settings.streams.ownership.confirm_command = "confirm /js";
  return settings;
}

struct Server : Script {
  explicit Server(const StreamsAtStart& streams = {}) : Script(With(streams)) { Start(); }
  Lines HearAndTake(LinkId link, std::string_view line) {
    Take();
    Hear(link, line);
    return Take();
  }
};

// The lines that are about streams.
Lines OfStreams(const Lines& lines) {
  Lines some;
  for (const std::string& line : lines) {
    if (line.find("stream") != line.npos || line.find("JetStream") != line.npos) {
      some.push_back(line);
    }
  }
  return some;
}

TEST(StreamHost, WithStreamsItServesFromTheStart) {
  Server a({.some = true});
  EXPECT_EQ(a.Take(), (Lines{"streams here", "engine"}));
  EXPECT_TRUE(a.mesh().stream_host().decided);
  AcceptFrom(a, 1, "B", kStoreFields);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"#1 > INFO streams=some"});
}

TEST(StreamHost, WithoutStreamsItWaitsWhetherSomebodyHasThem) {
  Server a;
  a.Pass(1999);
  EXPECT_EQ(a.Take(), Lines{});
  EXPECT_FALSE(a.mesh().stream_host().decided);
  a.Pass(1);
  EXPECT_EQ(a.Take(), (Lines{"streams here", "engine"}));
  AcceptFrom(a, 1, "B", kStoreFields);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"#1 > INFO streams=ready"});
  a.SetStreams(true);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"#1 > INFO streams=some"});
}

TEST(StreamHost, ItStandsAsideForWhoeverServesAlready) {
  Server a;
  AcceptFrom(a, 1, "B", kStoreFields);
  EXPECT_EQ(a.HearAndTake(1, kReady), (Lines{"streams on B", kOnB}));
  EXPECT_EQ(OfStreams(a.HearAndTake(1, kSome)), Lines{"streams on B, remembered"});
  EXPECT_EQ(a.mesh().stream_host().elsewhere, "B");
  // They come back with it.
  a.Closed(1, proto::CloseReason::kClientClosed);
  a.Take();
  EXPECT_TRUE(a.mesh().stream_host().waiting.starts_with("JetStream waits for server B"));
  a.Pass(60'000);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"[WRN] " + a.mesh().stream_host().waiting});
}

TEST(StreamHost, ItTakesOverFromAServerThatHadNone) {
  Server a;
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Hear(1, kReady);
  a.Closed(1, proto::CloseReason::kClientClosed);
  a.Take();
  a.Pass(2000);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"streams here"});
}

TEST(StreamHost, OfTwoWithoutStreamsTheSecondByItsIdGivesWay) {
  Server a;
  a.Pass(2000);
  AcceptFrom(a, 1, "B", kStoreFields);
  EXPECT_EQ(a.HearAndTake(1, kReady), Lines{});  // ID_A is before ID_B
  Settings settings = With({});
  settings.server_id = "ID_C";
  settings.server_name = "C";
  Script c(settings);
  c.Start();
  c.Pass(2000);
  AcceptFrom(c, 1, "B", kStoreFields);
  c.Take();
  c.Hear(1, kReady);
  EXPECT_EQ(c.Take(), (Lines{"streams on B", kOnB, "#1 > INFO streams=none"}));
}

TEST(StreamHost, ANatsServerWithJetStreamHasTheStreams) {
  Server a;
  AcceptFrom(a, 1, "B", R"("jetstream":true)");
  EXPECT_EQ(OfStreams(a.Take()),
            (Lines{"streams on B, remembered", kOnB, "stream requests go to nats-servers"}));
  AcceptFrom(a, 2, "D", R"("jetstream":true)");  // its cluster replicates them
  EXPECT_EQ(OfStreams(a.Take()), Lines{});
}

std::string NoticeOf(const StoreNotice& notice) {
  std::string line;
  proto::WriteStoreNotice(EncodeStoreNotice(notice), line);
  return line.substr(0, line.size() - 2);
}

std::string OfMember(StoreId store, uint64_t cluster) {
  return NoticeOf({.sequence = 1, .store = store, .cluster = cluster, .replicates = true});
}

/// Store 2 of cluster 9. It serves, and has recorded the present incarnation of `a`.
std::string OfFellow(Script& a, uint64_t sequence = 1) {
  const IncarnationRecord& own = a.incarnations();
  return NoticeOf({.sequence = sequence,
                   .store = 2,
                   .cluster = 9,
                   .replicates = true,
                   .copies = {.phase = StorePhase::kServing,
                              .lineage = 2,
                              .recorded = {{own.lineage, own.history.back()}}}});
}

// Whether C serves, with B connected and then silent for longer than any wait.
bool ServesBeside(const StoreNotice& of_b, bool skips_missing = false) {
  Settings settings = With({});
  settings.server_id = "ID_C";
  settings.server_name = "C";
  settings.streams.ownership.skips_missing = skips_missing;
  Script c(settings);
  c.Start();
  AcceptFrom(c, 1, "B", kStoreFields);
  c.Hear(1, NoticeOf(of_b));
  c.Pass(5000);
  return std::ranges::count(c.Take(), "streams here") > 0;
}

TEST(StreamHost, OfTwoBlankServersThatKnowEachOtherOnlyOneBeginsToServe) {
  StoreNotice blank = {.sequence = 1, .store = 2, .replicates = true, .named = true};
  EXPECT_FALSE(ServesBeside(blank));
  EXPECT_TRUE(ServesBeside(blank, true));
  Server a;
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Hear(1, NoticeOf(blank));
  a.Pass(2000);
  EXPECT_EQ(std::ranges::count(a.Take(), "streams here"), 1);

  StoreNotice awaiting = blank;
  awaiting.awaits = "C";
  EXPECT_TRUE(ServesBeside(awaiting));
  blank.skips_missing = true;
  EXPECT_FALSE(ServesBeside(blank, true));
}

TEST(StreamHost, TwoWithStreamsKeepTheirRouteAndIgnoreEachOther) {
  Server a({.some = true});
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Take();
  a.Hear(1, kSome);
  const std::string conflict = a.mesh().stream_host().conflict;
  EXPECT_TRUE(conflict.starts_with(R"(Both "A" and "B" have streams)")) << conflict;
  EXPECT_EQ(a.Take(), (Lines{"[ERR] " + conflict, "#1 withhold", "engine hears 0 links"}));
  EXPECT_EQ(a.HearAndTake(1, kNone),
            (Lines{"[INF] The servers agree about JetStream again", "#1 pass on", "engine"}));
}

TEST(StreamHost, AServerWithoutJetStreamIgnoresTwoThatHaveStreams) {
  Script a(Plain());
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Hear(1, kSome);
  AcceptFrom(a, 2, "C", kStoreFields);
  a.Take();
  a.Hear(2, kSome);
  EXPECT_EQ(a.Take(), Lines{});
}

TEST(StreamHost, AStreamThatWasMadeMeanwhileStays) {
  Server a;
  a.Pass(2000);
  AcceptFrom(a, 1, "B", kStoreFields);
  EXPECT_EQ(a.HearAndTake(1, kSome).front(), "streams on B, remembered");
  a.SetStreams(true);
  EXPECT_EQ(a.TakeActions(),
            (Lines{"streams here", "#1 withhold", "engine hears 0 links", "#1 > INFO notice",
                   "#1 > INFO streams=some", "#1 > INFO notice"}));
}

TEST(StreamHost, ItJoinsAMemberOnceThatIsDurable) {
  Server a;
  AcceptFrom(a, 1, "B", kStoreFields);
  EXPECT_EQ(a.HearAndTake(1, OfMember(2, 9)), Lines{"save cluster 9"});
  a.RecordIsSaved();
  EXPECT_EQ(a.TakeActions().front(), "join cluster 9");
  EXPECT_EQ(a.HearAndTake(1, OfFellow(a, 2)).front(), "engine #1 to 2");
  EXPECT_TRUE(a.mesh().stream_host().member);
  a.Closed(1, proto::CloseReason::kClientClosed);
  EXPECT_EQ(a.TakeActions().front(), "engine");
}

TEST(StreamHost, FramesAvoidASystemRouteThatBothHaveDialledAtOnce) {
  for (const bool at_once : {true, false}) {
    Settings settings = Pooled();
    settings.streams = With({.store = {.store = 1, .cluster = 9}}).streams;
    settings.system_account = "$SYS";
    Script a(settings);
    a.Start();
    a.Pass(OwnerCheck::kAloneMs);
    const auto engine = [&] {
      Lines actions = a.TakeActions();
      std::erase_if(actions, [](const std::string& one) { return !one.starts_with("engine"); });
      return actions;
    };
    const std::string pooled = std::string(kPool) + "," + kStoreFields;
    const std::string dedicated = pooled + R"(,"route_account":"$SYS")";
    AcceptFrom(a, 1, "B", pooled);
    a.Hear(1, OfFellow(a));
    a.Take();
    AcceptFrom(a, 2, "B", dedicated);
    EXPECT_EQ(engine(), Lines{"engine #2 to 2"});
    a.Pass(at_once ? 10 : 900);
    AcceptFrom(a, 3, "B", dedicated);
    EXPECT_EQ(engine(), at_once ? Lines{"engine #1 to 2"} : Lines{});
    a.Hear(2, "PONG");
    EXPECT_EQ(engine(), at_once ? Lines{"engine #2 to 2"} : Lines{});
  }
}

TEST(StreamHost, MembersHearOnlyEachOtherBesideAnotherCluster) {
  Server a({.store = {.store = 1, .cluster = 9}});
  a.Pass(OwnerCheck::kAloneMs);
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Hear(1, OfFellow(a));
  AcceptFrom(a, 2, "C", kStoreFields);
  a.Take();
  a.Hear(2, OfMember(3, 8));
  EXPECT_EQ(a.TakeActions(), (Lines{"#2 withhold", "engine #1 to 2 hears 1 links"}));
  EXPECT_TRUE(a.mesh().stream_host().conflict.starts_with(R"("A" and "C" are members of diff)"));
}

TEST(StreamHost, AMemberMakesABuildWithoutReplicationStandAside) {
  Server a({.store = {.store = 1, .cluster = 9}});
  a.Pass(OwnerCheck::kAloneMs);
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Hear(1, NoticeOf({.sequence = 1, .store = 2}));
  EXPECT_EQ(OfStreams(a.Take()), Lines{"#1 > INFO streams=ready"});
  EXPECT_EQ(a.mesh().stream_host().conflict, "");
  a.Hear(1, kSome);
  EXPECT_TRUE(a.mesh().stream_host().conflict.starts_with(R"("B" runs a JetStream of its own)"));
}

TEST(StreamHost, AMemberBeforeThePreviousReleaseIsRefusedUntilItsUpgrade) {
  Server a({.store = {.store = 1, .cluster = 9}});
  a.Pass(OwnerCheck::kAloneMs);
  a.Take();
  AcceptFrom(a, 1, "B",
             R"("martlet_checks":1,"martlet_store":"present","martlet_version":"0.3.0")");
  a.Hear(1, OfFellow(a));
  EXPECT_EQ(a.mesh().stream_host().conflict,
            R"(JetStream does not work with "B", which runs Martlet 0.3.0. Upgrade all servers to )"
            "0.4.0 first, and then to this release");
  const Lines refused = a.Take();
  for (const char* const line : {"#1 withhold", "engine hears 0 links"})
    EXPECT_EQ(std::ranges::count(refused, line), 1) << line;
  for (const char* const line : {"engine #1 to 2", "#1 > INFO notice"})
    EXPECT_EQ(std::ranges::count(refused, line), 0) << line;

  const Lines admitted = a.HearAndTake(
      1, R"(INFO {"martlet_members":2,"martlet_sum":"00","martlet_version":"0.4.0"})");
  EXPECT_EQ(a.mesh().stream_host().conflict, "");
  for (const char* const line : {"#1 pass on", "engine #1 to 2", "#1 > INFO notice"})
    EXPECT_EQ(std::ranges::count(admitted, line), 1) << line;
}

TEST(StreamHost, ANewClusterNamesWhomItWaitsFor) {
  Script a(WithRoute(With({})));
  a.Start();
  a.Take();
  a.Pass(60'000);
  EXPECT_EQ(
      OfStreams(a.Take()),
      (Lines{
          "[WRN] JetStream waits for its cluster: no answer from 127.0.0.1:21102. A new "
          "cluster needs all servers in its routes, since one of them may have streams. To go on "
          "without them, remove them from the routes of each server and reload",
          "stream requests fail: this server waits for the other servers of its cluster"}));
  EXPECT_FALSE(a.mesh().stream_host().decided);
}

/// Member 2, which has recorded that incarnation of store 1.
std::string OfWitness(uint64_t sequence, std::optional<Incarnation> recorded) {
  StoreNotice notice = {.sequence = sequence, .store = 2, .cluster = 9, .replicates = true};
  notice.copies = {.phase = StorePhase::kServing,
                   .lineage = 2,
                   .history = {{.number = 1, .token = 7}},
                   .testimony = {{"ID_A", Testimony::kClear}}};
  if (recorded) notice.copies.recorded[1] = *recorded;
  return NoticeOf(notice);
}

bool Contains(const Lines& lines, const std::string& line) {
  return std::ranges::count(lines, line) > 0;
}

TEST(StreamHost, AMemberServesOnceItsIncarnationIsRecordedAndStopsAtALaterOne) {
  Server a({.store = {.store = 1, .cluster = 9}});
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Hear(1, OfWitness(1, {}));
  a.Pass(1000);
  EXPECT_FALSE(a.mesh().stream_host().member);
  ASSERT_EQ(a.incarnations().history.size(), 1U);
  EXPECT_TRUE(
      Contains(a.HearAndTake(1, OfWitness(2, a.incarnations().history[0])), "engine #1 to 2"));
  EXPECT_TRUE(Contains(a.HearAndTake(1, OfWitness(3, Incarnation{.number = 2})), "streams stop"));
  EXPECT_TRUE(a.incarnations().outdated);
  EXPECT_TRUE(a.mesh().stream_host().conflict.starts_with("This store is not served"));
}

TEST(StreamHost, AWitnessThatCannotRecordGetsNoFramesAndDelaysAStartOnlyBriefly) {
  Server a({.store = {.store = 1, .cluster = 9}});
  AcceptFrom(a, 1, "B", kStoreFields);
  a.Hear(1, OfWitness(1, {}));
  a.Pass(1000 + OwnerCheck::kAnswerMs);
  EXPECT_TRUE(a.mesh().stream_host().member);
  EXPECT_FALSE(Contains(a.Take(), "engine #1 to 2"));
}

TEST(StreamHost, ItRemembersWhoHasThem) {
  Server a({.elsewhere = "B"});
  a.Pass(1000);
  EXPECT_EQ(
      a.Take(),
      Lines{"[WRN] JetStream waits for server B, which has the streams of this cluster. If it "
            "is gone for good, run 'confirm /js --without-missing' and restart this server: "
            "the cluster then begins without streams"});
  AcceptFrom(a, 1, "C", kStoreFields);
  EXPECT_EQ(a.HearAndTake(1, kReady), Lines{});  // who has not heard of them
  AcceptFrom(a, 2, "B", kStoreFields);
  EXPECT_EQ(a.HearAndTake(2, kSome), Lines{});
  EXPECT_EQ(a.mesh().stream_host().waiting, "");
  EXPECT_EQ(a.HearAndTake(2, kNone), Lines{});
}

}  // namespace
}  // namespace martlet::cluster
