// A mesh that is exported, and imported by a new one.
#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "handover/fields.h"
#include "script.h"

namespace martlet::cluster {
namespace {

constexpr char kToB[] = "connect 127.0.0.1:21102";
constexpr char kOfAAndB[] = "clients 127.0.0.1:21001 127.0.0.1:21002";
constexpr char kVersionToB[] = "#1 > INFO members=2";
constexpr char kHasStore[] =
    R"("martlet_checks":1,"martlet_store":"present","martlet_version":"0.4.0")";
constexpr auto kForUpgrade = proto::CloseReason::kServerShutdown;

bool Has(const Lines& lines, const std::string& line) {
  return std::ranges::count(lines, line) > 0;
}

/// Returns what the new mesh does first.
Lines Upgrade(Script& script, const Settings& settings) {
  script.Suspend();
  script.Take();
  script.Resume(settings);
  return script.Take();
}

void DialB(Script& script, LinkId link) {
  script.Dialed(link);
  script.Hear(link, InfoOf("B"));
}

Lines LinksOf(const Mesh& mesh) {
  Lines lines;
  for (const LinkView& view : mesh.Registered()) {
    lines.push_back(std::to_string(view.link) + " " + std::string(view.peer_id) + " " +
                    std::string(view.peer_name) + " " + std::string(view.account) + " " +
                    std::string(view.compression) + (view.solicited ? " solicited" : "") +
                    (view.configured ? " configured" : "") +
                    testing::PrintToString(view.exports.allow));
  }
  return lines;
}

Settings WithStore(const StreamsAtStart& streams) {
  Settings settings = Plain();
  settings.streams = streams;
  settings.streams.enabled = settings.streams.replicates = true;
  return settings;
}

std::string NoticeLine(const StoreNotice& notice) {
  std::string line;
  proto::WriteStoreNotice(EncodeStoreNotice(notice), line);
  return line.substr(0, line.size() - 2);
}

TEST(MeshHandover, RoutesStayAndNobodyIsDialled) {
  Script a(WithRoute(Plain()));
  a.Start();
  DialB(a, 1);
  AcceptFrom(a, 2, "C", R"("export":{"allow":["x.>"]})");
  const Lines before = LinksOf(a.mesh());
  ASSERT_EQ(before.size(), 2U);
  for (int upgrades = 0; upgrades < 2; ++upgrades) {
    EXPECT_EQ(Upgrade(a, WithRoute(Plain())), Lines{kOfAAndB + std::string(" 127.0.0.1:21003")});
    EXPECT_EQ(LinksOf(a.mesh()), before);
  }
  a.Reload(WithRoute(Plain()));
  a.Pass(120'000);
  EXPECT_EQ(a.Take(), Lines{});
}

TEST(MeshHandover, KeptMartletsHearTheVersionAtOnce) {
  Script a(Plain());
  a.Start();
  AcceptFrom(a, 1, "B", R"("martlet_checks":1)");
  AcceptFrom(a, 2, "C");
  const Lines first = Upgrade(a, Plain());
  EXPECT_TRUE(Has(first, "#1 > INFO members=3"));
  EXPECT_FALSE(Has(first, "#2 > INFO members=3"));
  EXPECT_NE(a.last_sent().find(R"("martlet_version":")"), std::string::npos);
  a.Pass(10'000);
  EXPECT_EQ(a.Take(), Lines{"#1 > INFO members=3"});
}

TEST(MeshHandover, AServerThatWasAlwaysAloneAnnouncesNothing) {
  Script a(Plain());
  a.Start();
  EXPECT_EQ(Upgrade(a, Plain()), Lines{});
}

TEST(MeshHandover, AKeptRouteIsDialledAgainAfterItsLoss) {
  Script a(WithRoute(Plain()));
  a.Start();
  DialB(a, 1);
  Upgrade(a, WithRoute(Plain()));
  a.Closed(1, proto::CloseReason::kReadError);
  a.Pass(100);
  EXPECT_EQ(a.TakeActions(), (Lines{"clients 127.0.0.1:21001", kToB}));
}

TEST(MeshHandover, KeptPeersHearOfANewcomer) {
  Script a(Plain());
  a.Start();
  AcceptFrom(a, 1, "B");
  Upgrade(a, Plain());
  AcceptFrom(a, 2, "C");
  EXPECT_TRUE(Has(a.Take(), "#1 > INFO of ID_C gossip=1"));
}

TEST(MeshHandover, APoolThatWasGrowingIsCompleted) {
  Script a(WithRoute(Pooled()));
  a.Start();
  a.Dialed(1);
  a.Hear(1, InfoOf("B", kPool));
  a.Dialed(2);
  a.Hear(2, InfoOf("B", kPool));
  EXPECT_EQ(Upgrade(a, WithRoute(Pooled())), Lines{kOfAAndB});
  a.Hear(1, "PONG");
  EXPECT_EQ(a.TakeActions(), Lines{kToB});
  a.Dialed(3);
  a.Hear(3, InfoOf("B", kPool));
  EXPECT_TRUE(Has(a.Take(), "#3 register ID_B slot 1/3 without $SYS"));
}

TEST(MeshHandover, AClosedRouteIsDialledAtOnceAndClientsKeepItsServer) {
  Script a(WithRoute(Plain()));
  a.Start();
  DialB(a, 1);
  a.Take();
  a.Suspend();
  a.Closed(1, kForUpgrade);
  a.Pass(3000);
  EXPECT_EQ(a.TakeActions(), Lines{});
  a.Resume(WithRoute(Plain()));
  EXPECT_EQ(a.TakeActions(), (Lines{kToB, kOfAAndB}));
  DialB(a, 2);
  a.Pass(60'000);
  for (const std::string& line : a.Take()) EXPECT_FALSE(line.starts_with("clients")) << line;
  a.Hear(2, "[FIN]");
  EXPECT_EQ(a.TakeActions(), Lines{"clients 127.0.0.1:21001"});
}

TEST(MeshHandover, AServerThatDoesNotReturnIsSoughtAndThenForgottenByClients) {
  Script a(Plain());
  a.Start();
  AcceptFrom(a, 1, "B");
  a.Suspend();
  a.Closed(1, kForUpgrade);
  a.Take();
  a.Resume(Plain());
  EXPECT_EQ(a.Take(), Lines{kOfAAndB});
  EXPECT_EQ(Upgrade(a, Plain()), Lines{kOfAAndB});
  a.Pass(2900);
  EXPECT_EQ(a.TakeActions(), Lines{});
  a.Pass(2100);
  EXPECT_EQ(a.TakeActions(), (Lines{kToB, "clients 127.0.0.1:21001"}));
}

TEST(MeshHandover, AnAttemptIsAbandonedAndMadeAgain) {
  Script a(WithRoute(Plain()));
  a.Start();
  a.DialFails();
  a.Pass(1000);
  a.Take();
  a.Suspend();
  EXPECT_EQ(a.Take(), Lines{"abandon"});
  a.Resume(WithRoute(Plain()));
  EXPECT_EQ(a.TakeActions(), Lines{kToB});
  ASSERT_EQ(a.mesh().Members(a.now_ms()).size(), 1U);
  EXPECT_EQ(a.mesh().Members(a.now_ms())[0].failing_ms, 1000U);
  a.DialFails();
  EXPECT_TRUE(a.TakeLog().at(0).starts_with("[DBG] Error trying to connect to route (attempt 2)"));
}

TEST(MeshHandover, AHandshakeWhoseEndWasNotReportedIsMadeAgain) {
  Script a(WithRoute(Plain()));
  a.Start();
  a.Dialed(1);
  EXPECT_TRUE(Has(Upgrade(a, WithRoute(Plain())), kToB));
}

TEST(MeshHandover, GossipThatComesMeanwhileIsFollowedAfterwards) {
  Script a(Plain());
  a.Start();
  AcceptFrom(a, 1, "C");
  a.Suspend();
  a.Take();
  a.Hear(1, InfoOf("B", R"("ip":"nats-route://127.0.0.1:21102/")"));
  EXPECT_EQ(a.Take(), Lines{});
  EXPECT_TRUE(a.proceeded(1));
  a.Resume(Plain());
  EXPECT_TRUE(Has(a.Take(), kToB));
}

TEST(MeshHandover, TheAgreedNameStays) {
  Settings settings = Plain();
  settings.name = "generated";
  settings.name_dynamic = true;
  Script a(settings);
  a.Start();
  AcceptFrom(a, 1, "B");
  settings.name = "generated again";
  Upgrade(a, settings);
  a.Reload(settings);
  EXPECT_EQ(a.mesh().cluster_name(), "C1");
  EXPECT_EQ(a.Take(), Lines{});
}

TEST(MeshHandover, AReloadChecksThePasswordOfAKeptRoute) {
  Settings settings = Plain();
  settings.user = "u";
  settings.password = "old";
  Script a(settings);
  a.Start();
  a.Accept(1);
  a.Hear(1, ConnectOf("B", R"("user":"u","pass":"old")"));
  a.Hear(1, InfoOf("B"));
  Upgrade(a, settings);
  settings.password = "new";
  a.Reload(settings);
  EXPECT_TRUE(Has(a.Take(), "#1 close Authentication Failure"));
}

TEST(MeshHandover, ClientsWaitForTheMeshOnlyIfTheyDidBefore) {
  Settings settings = WithRoute(Plain());
  settings.awaits_mesh = true;
  Script a(settings);
  a.Start();
  DialB(a, 1);
  EXPECT_FALSE(Has(Upgrade(a, settings), "mesh stands"));
  a.Hear(1, "PONG");
  EXPECT_TRUE(Has(a.Take(), "mesh stands"));
  EXPECT_TRUE(Has(Upgrade(a, settings), "mesh stands"));
}

TEST(MeshHandover, AHolderOfMemoryStreamsServesAtOnce) {
  Script a(WithStore({}));
  a.Start();
  a.Pass(2000);
  a.SetStreams(true);
  AcceptFrom(a, 1, "B", kHasStore);
  const Lines first = Upgrade(a, WithStore({}));
  EXPECT_TRUE(Has(first, "streams here") && Has(first, "engine"));
  AcceptFrom(a, 2, "C", kHasStore);
  EXPECT_TRUE(Has(a.Take(), "#2 > INFO streams=some"));
}

TEST(MeshHandover, AServerThatStoodAsideStillDoes) {
  Script a(WithStore({}));
  a.Start();
  AcceptFrom(a, 1, "B", R"("jetstream":true)");
  EXPECT_EQ(Upgrade(a, WithStore({.elsewhere = "B"})),
            (Lines{"stream requests go to nats-servers", "streams on B, remembered", kOfAAndB}));
  EXPECT_EQ(a.mesh().stream_host().elsewhere, "B");
}

TEST(MeshHandover, AMemberTellsItsEngineTheRoutesAgain) {
  const Settings settings = WithStore({.store = {.store = 7, .cluster = 5}});
  Script a(settings);
  a.Start();
  a.Pass(OwnerCheck::kAloneMs);
  AcceptFrom(a, 1, "B", kHasStore);
  a.Hear(1, NoticeLine({.sequence = 1, .store = 8, .cluster = 5, .replicates = true}));
  const auto sequence = [&] {
    return std::stoull(a.last_sent().substr(a.last_sent().find("sequence=") + 9));
  };
  const uint64_t before = sequence();
  EXPECT_EQ(Upgrade(a, settings), (Lines{kVersionToB, "join cluster 5", "engine #1 to 8",
                                         "#1 > INFO notice", kOfAAndB, "#1 > INFO notice"}));
  EXPECT_GT(sequence(), before) << "or B would ignore it";
}

TEST(MeshHandover, ARecordThatWasBeingSavedIsSavedAgainUnlessItMadeAMember) {
  for (const bool was_written : {false, true}) {
    Script a(WithStore({.store = {.store = 7}}));
    a.Start();
    AcceptFrom(a, 1, "B", kHasStore);
    a.Hear(1, NoticeLine({.sequence = 1, .store = 8, .cluster = 5, .replicates = true}));
    ASSERT_TRUE(Has(a.Take(), "save cluster 5"));
    const Lines first =
        Upgrade(a, WithStore({.store = {.store = 7, .cluster = was_written ? 5U : 0U}}));
    EXPECT_EQ(Has(first, "save cluster 5"), !was_written);
    was_written ? a.Pass(OwnerCheck::kAloneMs + 2 * OwnerCheck::kAnswerMs) : a.RecordIsSaved();
    EXPECT_TRUE(Has(a.Take(), "join cluster 5"));
    EXPECT_TRUE(a.mesh().stream_host().member);
  }
}

TEST(MeshHandover, ARecordThatIsCutOffOrOfOtherSettingsIsRefused) {
  Script a(Plain());
  a.Start();
  AcceptFrom(a, 1, "B");
  a.Suspend();
  handover::Writer record;
  a.mesh().Export(a.now_ms(), record);
  const auto imports = [](const Settings& settings, std::string_view bytes) {
    handover::Failure failure;
    handover::Reader reader(bytes, failure);
    Mesh(settings, 1).Import(0, reader);
    return reader.ok();
  };
  EXPECT_TRUE(imports(Plain(), record.bytes()));
  EXPECT_FALSE(imports(WithStore({}), record.bytes()));
  for (size_t size = 0; size < record.bytes().size(); ++size) {
    EXPECT_FALSE(imports(Plain(), std::string_view(record.bytes()).substr(0, size))) << size;
  }
}

}  // namespace
}  // namespace martlet::cluster
