// What an embedded server offers.
#include <filesystem>
#include <fstream>
#include <future>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "embedded.h"

namespace martlet {
namespace {

using testing::HasSubstr;
using testing::Not;
using Code = Error::Code;

struct ScratchPath {
  ~ScratchPath() { std::filesystem::remove_all(path); }
  const std::string path = testing::TempDir() + "martlet-embedded-" + std::to_string(::getpid());
};

TEST(EmbeddedServer, ClientWithoutAPortMayFallBehindOnBothBackends) {
  for (const IoBackend backend : {IoBackend::kAuto, IoBackend::kEpoll}) {
    Options options = OnLoopback();
    options.io_backend = backend;
    options.shards = 1;
    Server server;
    ASSERT_EQ(StartAndWait(server, options), "");
    const Talker inside(server);
    const Talker outside(server.ports().client);
    inside.Say("SUB a 1\r\n");
    const std::string message = "1000000\r\n" + std::string(1'000'000, 'x') + "\r\n";
    EXPECT_THAT(outside.Say("PUB a " + message), HasSubstr("PONG"));
    EXPECT_THAT(outside.Say(), HasSubstr("PONG"));
    EXPECT_NE(inside.Say().find("MSG a 1 " + message), std::string::npos);
  }
}

TEST(EmbeddedServer, ServesAUnixSocketWithoutAClientPort) {
  const ScratchPath socket;
  Options options = OnLoopback();
  options.unix_socket.path = socket.path;
  Server server({.listen = false});
  ASSERT_EQ(StartAndWait(server, options), "");
  EXPECT_THAT(Talker(socket.path).Say("SUB a 1\r\nPUB a 0\r\n\r\n"), HasSubstr("MSG a 1 0"));
  Server second;
  EXPECT_THAT(StartAndWait(second, options), HasSubstr("another process is using this socket"));
  options.unix_socket.path.clear();
  EXPECT_EQ(server.Reload(options).code, Code::kConfiguration);
  EXPECT_FALSE(server.Stop(kWait));
  EXPECT_FALSE(std::filesystem::exists(socket.path));
}

TEST(EmbeddedServer, RefusesAnUpgradeFromTheSystemAccount) {
  const ScratchPath file;
  std::ofstream(file.path) << "listen: 127.0.0.1:-1\naccounts { SYS { users: [{user: sys}] } }\n"
                              "system_account: SYS\nno_auth_user: sys\n";
  Server server;
  ASSERT_EQ(server.StartFromFile(file.path).message, "");
  ASSERT_EQ(server.WaitUntilReady(kWait).message, "");
  const Talker client(server);
  const std::string info = client.Say("CONNECT {}\r\nSUB answer 1\r\n");
  constexpr std::string_view kKey = R"("server_id":")";
  const size_t id = info.find(kKey) + kKey.size();
  const std::string body = R"({"action":"upgrade","holder":"h","id":1})";
  std::string answer =
      client.Say("PUB $SYS.REQ.SERVER." + info.substr(id, info.find('"', id) - id) +
                 ".UPGRADE answer " + std::to_string(body.size()) + "\r\n" + body + "\r\n");
  if (answer.find("MSG answer") == answer.npos) answer = client.ReadUntil("}}\r\n");
  EXPECT_THAT(answer, HasSubstr("an embedded server cannot be upgraded in place"));
}

TEST(EmbeddedServer, NoticesAClientThatEndsRightBehindItsLastBytes) {
  Server server;
  ASSERT_EQ(StartAndWait(server), "");
  for (int round = 0; round < 50; ++round) {
    const Talker client(server);
    client.SayLast("PUB a 0\r\n\r\n");
    ASSERT_THAT(client.ReadUntil("never"), HasSubstr("(closed)"));
  }
}

TEST(EmbeddedServer, TwoServersAreIndependent) {
  Server first;
  Server second({.listen = false});
  ASSERT_EQ(StartAndWait(first), "");
  ASSERT_EQ(StartAndWait(second), "");
  EXPECT_EQ(second.ports().client, 0);
  const Talker one(first);
  const Talker two(second);
  two.Say("SUB a 1\r\n");
  one.Say("PUB a 0\r\n\r\n");
  EXPECT_THAT(two.Say(), Not(HasSubstr("MSG")));
  EXPECT_FALSE(first.Stop(kWait));
  EXPECT_THAT(one.Say(), HasSubstr("(closed)"));
  EXPECT_THAT(two.Say("PUB a 0\r\n\r\n"), HasSubstr("MSG a 1 0"));
}

TEST(EmbeddedServer, TwoServersFormACluster) {
  Options options = OnLoopback();
  options.cluster.name = "C";
  options.cluster.port = -1;
  Server first;
  ASSERT_EQ(StartAndWait(first, options), "");
  options.cluster.routes = {"nats://127.0.0.1:" + std::to_string(first.ports().cluster)};
  Server second;
  ASSERT_EQ(StartAndWait(second, options), "");
  const Talker one(first);
  const Talker two(second);
  one.Say("SUB a 1\r\n");
  EXPECT_TRUE(Eventually([&] {
    two.Say("PUB a 0\r\n\r\n");
    return one.Say().find("MSG a 1 0") != std::string::npos;
  }));
}

TEST(EmbeddedServer, AReloadMakesItTheLeafOfAnother) {
  Options options = OnLoopback();
  Server leaf;
  ASSERT_EQ(StartAndWait(leaf, options), "");
  Options of_hub = options;
  of_hub.leafnodes.host = "127.0.0.1";
  of_hub.leafnodes.port = -1;
  Server hub;
  ASSERT_EQ(StartAndWait(hub, of_hub), "");
  LeafRemoteOptions& remote = options.leafnodes.remotes.emplace_back();
  EXPECT_EQ(leaf.Reload(options).message, "a remote of leafnodes needs a URL");
  remote.urls = {"nats-leaf://127.0.0.1:" + std::to_string(hub.ports().leafnodes)};
  ASSERT_EQ(leaf.Reload(options).message, "");
  const Talker one(hub);
  const Talker two(leaf);
  one.Say("SUB a 1\r\n");
  EXPECT_TRUE(Eventually([&] {
    two.Say("PUB a 0\r\n\r\n");
    return one.Say().find("MSG a 1 0") != std::string::npos;
  }));
}

TEST(EmbeddedServer, IsNotReadyWhileItWaitsForRoutes) {
  Options options = OnLoopback();
  options.cluster.port = -1;
  options.cluster.routes = {"nats://127.0.0.1:1"};
  options.cluster.accept_after_mesh = std::chrono::hours(1);
  Server server;
  ASSERT_EQ(server.Start(options).message, "");
  EXPECT_EQ(server.WaitUntilReady(std::chrono::milliseconds(20)).code, Code::kTimeout);
  int fd = 0;
  EXPECT_EQ(server.Connect(fd).code, Code::kState);
  EXPECT_EQ(fd, -1);
}

TEST(EmbeddedServer, StreamsSurviveARestartInTheSameProcess) {
  const ScratchPath store;
  Options options = OnLoopback();
  options.jetstream = {.enabled = true, .store_dir = store.path};
  for (const char* request : {"CREATE.S r 12\r\n{\"name\":\"S\"}\r\n", "INFO.S r 0\r\n\r\n"}) {
    Server server;
    ASSERT_EQ(StartAndWait(server, options), "");
    const Talker reader(server);
    reader.Say("SUB r 1\r\n");
    const Talker writer(server);
    writer.Say(std::string("PUB $JS.API.STREAM.") + request);
    EXPECT_THAT(reader.ReadUntil("}\r\n"), HasSubstr("\"name\":\"S\""));
  }
}

TEST(EmbeddedServer, ReturnsWhyItCannotStart) {
  Server first;
  ASSERT_EQ(StartAndWait(first), "");
  EXPECT_EQ(first.Start(OnLoopback()).code, Code::kState);
  Options options = OnLoopback();
  options.port = first.ports().client;
  Server second;
  EXPECT_THAT(second.Start(options).message, HasSubstr("address already in use"));
  EXPECT_EQ(second.state(), Server::State::kFailed);
  EXPECT_EQ(second.WaitUntilReady(kWait).code, Code::kSystem);
  options.log_file = "/nonexistent/log";
  EXPECT_THAT(Server().Start(options).message, HasSubstr("error opening file"));
  EXPECT_EQ(Server().StartFromFile("/nonexistent/conf").code, Code::kConfiguration);
}

TEST(EmbeddedServer, RefusesMistakesInOptions) {
  const std::pair<const char*, void (*)(Options&)> mistakes[] = {
      {"ping_interval", [](Options& o) { o.ping_interval = {}; }},
      {"max_pending", [](Options& o) { o.max_pending_bytes = 1; }},
      {"needs access.user", [](Options& o) { o.access.password = "p"; }},
      {"only one", [](Options& o) { o.access.user = o.access.token = "t"; }},
      {"access.accounts", [](Options& o) { o.access.users = {{.name = "u", .account = "A"}}; }},
      {"no_auth_user", [](Options& o) { o.access.no_auth_user = "u"; }},
      {"websocket: a password needs a user",
       [](Options& o) { o.websocket = {.host = o.host, .port = -1, .password = "p"}; }},
      {"no_auth_user",
       [](Options& o) { o.websocket = {.host = o.host, .port = -1, .no_auth_user = "u"}; }},
      {"mqtt requires JetStream", [](Options& o) { o.mqtt.port = -1; }},
      {"mqtt: max_ack_pending",
       [](Options& o) {
         o.leafnodes.port = o.mqtt.port = -1;
         o.mqtt.max_ack_pending = 65536;
       }},
      {"cluster: a password needs a user",
       [](Options& o) { o.cluster = {.host = o.host, .port = -1, .password = "p"}; }},
      {"proxy_required", [](Options& o) { o.access.proxy_required = true; }},
      {"cluster.port", [](Options& o) { o.cluster.routes = {"nats://127.0.0.1:1"}; }},
      {"compression", [](Options& o) { o.cluster.compression = "zip"; }},
      {"stream import not authorized",
       [](Options& o) {
         o.access.accounts = {{.name = "A"},
                              {.name = "B", .imports = {{.account = "A", .subject = "a"}}}};
       }},
      {"token_required",
       [](Options& o) {
         o.access.accounts = {{.name = "A", .exports = {{.subject = "a", .token_required = true}}}};
       }},
      {"auth_callout.issuer", [](Options& o) { o.access.auth_callout = {.issuer = "x"}; }},
      {"operator JWT", [](Options& o) { o.access.operators = {{.jwt = "x"}}; }},
      {"operator nkey", [](Options& o) { o.access.operators = {{.key = "x"}}; }},
      {"resolver.directory", [](Options& o) { o.resolver.kind = ResolverOptions::Kind::kFull; }},
  };
  for (const auto& [text, make] : mistakes) {
    Options options = OnLoopback();
    make(options);
    EXPECT_THAT(Server().Start(options).message, HasSubstr(text));
  }
}

TEST(EmbeddedServer, AppliesAndRemovesMappings) {
  Options options = OnLoopback();
  options.access.mappings = {{"a.*", {{.subject = "b.$1"}}}};
  Server server;
  ASSERT_EQ(StartAndWait(server, options), "");
  const Talker client(server);
  EXPECT_THAT(client.Say("CONNECT {\"verbose\":false}\r\nSUB > 1\r\nPUB a.x 0\r\n\r\n"),
              HasSubstr("MSG b.x "));
  ASSERT_EQ(server.Reload(OnLoopback()).message, "");
  EXPECT_THAT(client.Say("PUB a.x 0\r\n\r\n"), HasSubstr("MSG a.x "));
}

TEST(EmbeddedServer, ReloadsItsFileOrKeepsItsSettings) {
  const ScratchPath file;
  const auto write = [&](const char* text) {
    std::ofstream(file.path) << "host: 127.0.0.1\nport: -1\nshards: 2\n" << text << "\n";
  };
  write("max_payload: 100");
  Server server;
  ASSERT_EQ(server.StartFromFile(file.path).message, "");
  write("max_payload: 222");
  EXPECT_EQ(server.Reload().message, "");
  write("max_payload: 333\nnonsense: 1");
  EXPECT_THAT(server.Reload().message, HasSubstr("nonsense"));
  EXPECT_THAT(Talker(server).Say(), HasSubstr("\"max_payload\":222"));
}

TEST(EmbeddedServer, ReloadedCredentialsApplyToClientsWithoutAPort) {
  Options options = OnLoopback();
  options.auth_timeout = kWait;
  Server server;
  ASSERT_EQ(StartAndWait(server, options), "");
  options.access.token = "secret";
  EXPECT_EQ(server.Reload(options).message, "");
  EXPECT_THAT(Talker(server).Say("CONNECT {}\r\n"), HasSubstr("Authorization Violation"));
  EXPECT_THAT(Talker(server).Say("CONNECT {\"auth_token\":\"secret\"}\r\n"), HasSubstr("PONG"));
  options.shards = 1;
  EXPECT_EQ(server.Reload(options).code, Code::kConfiguration);
}

TEST(EmbeddedServer, CredentialsCloseAnOpenGlobalAccount) {
  for (const AccessOptions& access :
       {AccessOptions{.user = "u", .password = "p", .global_is_open = true},
        AccessOptions{.token = "t", .global_is_open = true}}) {
    for (const bool by_reload : {false, true}) {
      Options options = OnLoopback();
      options.auth_timeout = kWait;
      options.access = access;
      Server server;
      ASSERT_EQ(StartAndWait(server, by_reload ? OnLoopback() : options), "");
      ASSERT_EQ(by_reload ? server.Reload(options).message : "", "");
      EXPECT_THAT(Talker(server).Say("CONNECT {}\r\n"), HasSubstr("Authorization Violation"));
      EXPECT_THAT(Talker(server.ports().client).Say(), HasSubstr("Authorization Violation"));
      EXPECT_THAT(Talker(server).Say(R"(CONNECT {"user":"u","pass":"p","auth_token":"t"})"
                                     "\r\n"),
                  HasSubstr("PONG"));
    }
  }
}

TEST(EmbeddedServer, CallsThatRaceWithAStopReturn) {
  Server server;
  ASSERT_EQ(StartAndWait(server), "");
  [[maybe_unused]] auto reloads = std::async(std::launch::async, [&] {
    for (Options options = OnLoopback(); !server.Reload(options);) ++options.max_connections;
  });
  [[maybe_unused]] auto connects = std::async(std::launch::async, [&] {
    for (int fd = -1, left = 200; left > 0 && !server.Connect(fd); --left) ::close(fd);
  });
  EXPECT_FALSE(server.Reload(OnLoopback()));
  EXPECT_FALSE(server.Stop(kWait));
  EXPECT_EQ(server.Reload().code, Code::kState);
}

TEST(EmbeddedServer, BlockedLogCallbackDelaysOnlyTheEndOfAStop) {
  std::promise<void> release;
  const std::future<void> released = release.get_future();
  std::vector<std::pair<LogSeverity, std::string>> lines;
  Server server({.log = [&](LogSeverity severity, std::string_view text) {
    released.wait();
    lines.emplace_back(severity, text);
  }});
  EXPECT_EQ(StartAndWait(server), "");
  EXPECT_THAT(Talker(server).Say(), HasSubstr("PONG"));
  EXPECT_EQ(server.Stop(std::chrono::milliseconds(20)).code, Code::kTimeout);
  EXPECT_EQ(server.state(), Server::State::kStopping);
  release.set_value();
  EXPECT_FALSE(server.Stop(kWait));
  EXPECT_EQ(server.state(), Server::State::kStopped);
  EXPECT_THAT(lines, testing::Contains(testing::Pair(LogSeverity::kInfo, "Server is ready")));
}

}  // namespace
}  // namespace martlet
