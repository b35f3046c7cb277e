// One server of a cluster has the streams.
#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "script.h"

namespace martlet::cluster {
namespace {

constexpr char kChecksField[] = R"("martlet_checks":1)";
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
  settings.streams.record = "/js/elsewhere.*";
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
  EXPECT_EQ(a.Take(), Lines{"streams here"});
  EXPECT_TRUE(a.mesh().stream_host().decided);
  AcceptFrom(a, 1, "B", kChecksField);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"#1 > INFO streams=some"});
}

TEST(StreamHost, WithoutStreamsItWaitsWhetherSomebodyHasThem) {
  Server a;
  a.Pass(1999);
  EXPECT_EQ(a.Take(), Lines{});
  EXPECT_FALSE(a.mesh().stream_host().decided);
  a.Pass(1);
  EXPECT_EQ(a.Take(), Lines{"streams here"});
  AcceptFrom(a, 1, "B", kChecksField);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"#1 > INFO streams=ready"});
  a.SetStreams(true);
  EXPECT_EQ(a.Take(), Lines{"#1 > INFO streams=some"});
}

TEST(StreamHost, ItStandsAsideForWhoeverServesAlready) {
  Server a;
  AcceptFrom(a, 1, "B", kChecksField);
  EXPECT_EQ(a.HearAndTake(1, kReady), (Lines{"streams on B", kOnB}));
  EXPECT_EQ(a.HearAndTake(1, kSome), Lines{"streams on B, remembered"});
  EXPECT_EQ(a.mesh().stream_host().elsewhere, "B");
  // They come back with it.
  a.Closed(1, proto::CloseReason::kClientClosed);
  a.Take();
  a.Pass(60'000);
  EXPECT_EQ(OfStreams(a.Take()), Lines{});
}

TEST(StreamHost, ItTakesOverFromAServerThatHadNone) {
  Server a;
  AcceptFrom(a, 1, "B", kChecksField);
  a.Hear(1, kReady);
  a.Closed(1, proto::CloseReason::kClientClosed);
  a.Take();
  a.Pass(2000);
  EXPECT_EQ(OfStreams(a.Take()), Lines{"streams here"});
}

TEST(StreamHost, OfTwoWithoutStreamsTheSecondByItsIdGivesWay) {
  Server a;
  a.Pass(2000);
  AcceptFrom(a, 1, "B", kChecksField);
  EXPECT_EQ(a.HearAndTake(1, kReady), Lines{});  // ID_A is before ID_B
  Settings settings = With({});
  settings.server_id = "ID_C";
  settings.server_name = "C";
  Script c(settings);
  c.Start();
  c.Pass(2000);
  AcceptFrom(c, 1, "B", kChecksField);
  c.Take();
  c.Hear(1, kReady);
  EXPECT_EQ(c.Take(), (Lines{"streams on B", kOnB, "#1 > INFO streams=none"}));
}

TEST(StreamHost, ANatsServerWithJetStreamHasTheStreams) {
  Server a;
  AcceptFrom(a, 1, "B", R"("jetstream":true)");
  EXPECT_EQ(OfStreams(a.Take()),
            (Lines{"stream requests go to nats-servers", "streams on B, remembered", kOnB}));
  AcceptFrom(a, 2, "D", R"("jetstream":true)");  // its cluster replicates them
  EXPECT_EQ(OfStreams(a.Take()), Lines{});
}

TEST(StreamHost, WhereTwoHaveStreamsThereIsNoRoute) {
  Server a({.some = true});
  AcceptFrom(a, 1, "B", kChecksField);
  const std::string text =
      "Both \"A\" and \"B\" have streams, and a cluster can only have them on one server. Move "
      "those "
      "of one to the other (nats stream backup, nats stream restore), and delete them there. "
      "A nats-server cluster with JetStream cannot be replaced one server at a time: see Replacing "
      "a JetStream cluster in the manual";
  EXPECT_EQ(a.HearAndTake(1, kSome),
            (Lines{"#1 > -ERR '" + text + "'", "[ERR] #1 - " + text, "#1 close JetStream Conflict",
                   "clients 127.0.0.1:21001",
                   "[INF] #1 - Router connection closed: JetStream Conflict - Remote: B"}));
  // A nats-server tries again at once. It is told again, the log is not.
  AcceptFrom(a, 2, "B", R"("jetstream":true)");
  Lines lines = a.Take();
  EXPECT_EQ(OfStreams(lines).front(), "#2 > -ERR '" + text + "'");
  EXPECT_EQ(std::count(lines.begin(), lines.end(), "[ERR] #2 - " + text), 0);
}

TEST(StreamHost, AServerWithoutJetStreamJoinsNoTwoThatHaveStreams) {
  Script a(Plain());
  AcceptFrom(a, 1, "B", kChecksField);
  a.Hear(1, kSome);
  AcceptFrom(a, 2, "C", kChecksField);
  a.Take();
  a.Hear(2, kSome);
  EXPECT_EQ(OfStreams(a.TakeActions()).back(), "#2 close JetStream Conflict");
}

TEST(StreamHost, AStreamThatWasMadeMeanwhileStays) {
  Server a;
  a.Pass(2000);
  AcceptFrom(a, 1, "B", kChecksField);
  EXPECT_EQ(a.HearAndTake(1, kSome).front(), "streams on B, remembered");
  a.SetStreams(true);
  const Lines lines = a.TakeActions();
  EXPECT_EQ(lines.front(), "streams here");
  EXPECT_EQ(OfStreams(lines).back(), "#1 close JetStream Conflict");
}

TEST(StreamHost, ItRemembersWhoHasThem) {
  Server a({.elsewhere = "B"});
  EXPECT_EQ(a.Take(),
            Lines{"[WRN] JetStream waits for server B, which has the streams of this "
                  "cluster. If it is gone for good, remove /js/elsewhere.* and start again"});
  AcceptFrom(a, 1, "C", kChecksField);
  EXPECT_EQ(a.HearAndTake(1, kReady), Lines{});  // who has not heard of them
  AcceptFrom(a, 2, "B", kChecksField);
  EXPECT_EQ(a.HearAndTake(2, kSome), Lines{});
  EXPECT_EQ(a.HearAndTake(2, kNone), Lines{});
}

}  // namespace
}  // namespace martlet::cluster
