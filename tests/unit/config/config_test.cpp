#include "config/config.h"

#include <string>

#include <gtest/gtest.h>

#include "auth/jwt.h"
#include "config/given.h"
#include "config/validate.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

ReadResult ReadText(const std::string& text) {
  FakeEnvironment environment(text);
  absl::StatusOr<ReadResult> result = ReadConfig("main.conf", environment);
  EXPECT_TRUE(result.ok()) << result.status();
  return result.ok() ? *std::move(result) : ReadResult();
}
std::string LinesOf(const std::string& text) { return ReadText(text).problems.lines(); }

TEST(ReadConfig, ReadsTheEncryptionKeysUnderAllTheirNames) {
  for (const std::string name : {"key", "ek", "encryption_key"}) {
    const Config config =
        ReadText("jetstream { " + name + ": a, prev_" + name + ": b, cipher: AES }").config;
    EXPECT_EQ(config.options.jetstream.key, "a");
    EXPECT_EQ(config.options.jetstream.previous_key, "b");
    EXPECT_EQ(config.options.jetstream.cipher, StoreCipher::kAes);
    EXPECT_EQ(Validate(config) + MissingFeatures(config), "");
    EXPECT_TRUE(config.ignored.empty());
  }
}

TEST(ReadConfig, ParallelWritesAreTurnedOffOnlyByTheSetting) {
  EXPECT_FALSE(ReadText("jetstream {}").config.options.jetstream.serial_writes);
  EXPECT_TRUE(
      ReadText("jetstream { parallel_writes: false }").config.options.jetstream.serial_writes);
}

TEST(ReadConfig, TakesParallelWritesOnASingleServer) {
  EXPECT_EQ(Validate(ReadText("jetstream { parallel_writes: true }").config), "");
}

TEST(ReadConfig, RefusesAPreviousKeyWithoutAKeyAndATpm) {
  EXPECT_EQ(Validate(ReadText("jetstream { prev_key: a }").config),
            "jetstream prev_key requires key: name the key that replaces it");
  EXPECT_NE(MissingFeatures(ReadText("jetstream { tpm { keys_file: a } }").config), "");
}

TEST(ReadConfig, QuotesNoLineWithAnEncryptionKey) {
  for (const std::string name : {"key", "ek", "prev_ek"}) {
    const std::string text = ReadText("jetstream { " + name + ": canary, x: 1 }").problems.text();
    EXPECT_NE(text, "");
    EXPECT_EQ(text.find("canary"), text.npos) << text;
  }
}

TEST(ReadConfig, TakesOneToSixteenStreamShards) {
  Config config = ReadText("jetstream { shards: 16 }").config;
  EXPECT_EQ(config.options.jetstream.shards, 16U);
  for (const std::string count : {"0", "17", "-1", "4294967297"}) {
    EXPECT_TRUE(LinesOf("jetstream { shards: " + count + " }").ends_with("must be 1 to 16\n"));
  }
  config.options.jetstream.shards = 0;  // as a program that embeds the server can
  EXPECT_EQ(Validate(config), "jetstream shards must be 1 to 16");
}

TEST(ReadConfig, TakesTheOptionsOfReplication) {
  Config config = ReadText(R"(
cluster { port: 6222 }
jetstream { unique_tag: " AZ:", replica_reads: true, limits { max_ha_assets: 5 } })")
                      .config;
  EXPECT_EQ(config.options.jetstream.unique_tag, "az:");
  EXPECT_TRUE(config.options.jetstream.replica_reads);
  EXPECT_EQ(config.options.jetstream.max_ha_assets, 5);
  EXPECT_EQ(Validate(config), "");
  config.options.jetstream.shards = 2;
  EXPECT_EQ(Validate(config), "");
}

TEST(ReadConfig, FillsTheOptions) {
  const Options options = ReadText(R"(
listen: "127.0.0.1:4333"
server_name: a
max_payload: 2MB
max_connections: 10
ping_interval: "5s"
ping_max: 3
no_header_support: true
no_fast_producer_stall: true
log_file: x.log
server_tags: [ A, b, a ]
http: 8222
profile: latency
max_pending_total: 1GB
shards: 3
)")
                              .config.options;
  EXPECT_EQ(options.host, "127.0.0.1");
  EXPECT_EQ(options.port, 4333);
  EXPECT_EQ(options.server_name, "a");
  EXPECT_EQ(options.max_payload_bytes, 2 << 20);
  EXPECT_EQ(options.max_connections, 10);
  EXPECT_EQ(options.ping_interval, std::chrono::seconds(5));
  EXPECT_EQ(options.ping_max, 3);
  EXPECT_FALSE(options.headers);
  EXPECT_FALSE(options.stall_fast_producers);
  EXPECT_EQ(options.log_file, "x.log");
  EXPECT_EQ(options.server_tags, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(options.http_port, 8222);
  EXPECT_EQ(options.profile, Profile::kLatency);
  EXPECT_EQ(options.max_pending_total_bytes, 1 << 30);
  EXPECT_EQ(options.shards, 3);
}

TEST(ReadConfig, ZeroMeansTheDefaultButForConnections) {
  const Options defaults;
  const Options options =
      ReadText("max_payload: 0\nport: 0\nping_max: 0\nmax_connections: 0\n").config.options;
  EXPECT_EQ(options.max_payload_bytes, defaults.max_payload_bytes);
  EXPECT_EQ(options.port, defaults.port);
  EXPECT_EQ(options.ping_max, defaults.ping_max);
  EXPECT_EQ(options.max_connections, -1);
}

TEST(ReadConfig, TellsOfAllErrorsAtOnce) {
  EXPECT_EQ(LinesOf("prot: 1\nport: x\nmax_payload: 3GB\ncluster { nam: c, port: y }\n"),
            "main.conf:1:0: unknown field \"prot\"\n"
            "main.conf:2:1: interface conversion: interface {} is string, not int64\n"
            "main.conf:3:1: max_payload value is too big\n"
            "main.conf:4:11: unknown field \"nam\"\n"
            "main.conf:4:19: interface conversion: interface {} is string, not int64\n");
}

TEST(ReadConfig, ShowsThePlaceAndGuesses) {
  EXPECT_EQ(ReadText("port: 1\n  prot: 4222\n").problems.text(),
            "main.conf:2:3: unknown field \"prot\"\n"
            "      prot: 4222\n"
            "      ^ did you mean \"port\"?\n");
}

TEST(ReadConfig, ShowsNoSecrets) {
  for (const char* text :
       {"authorization { user: a, password: 12345678 }\n",
        "authorization: { token: [ 12345678 ] }\n", "cluster { routes: [ \"12345678@x:y\" ] }\n",
        "leaf { remotes: [ { url: \"nats-leaf://h:1\", nkey: 12345678x } ] }\n"}) {
    const Problems problems = ReadText(text).problems;
    EXPECT_FALSE(problems.none()) << text;
    EXPECT_EQ(problems.text().find("12345678"), std::string::npos) << problems.text();
  }
}

TEST(ReadConfig, NamesWhatIsNotThereYet) {
  const auto features = [](const std::string& text) {
    std::string out;
    for (const Need& need : ReadText(text).config.needs) out += need.key + ":" + need.feature + " ";
    return out;
  };
  EXPECT_EQ(features("port: 1\ndebug: true\njetstream: false\nproxy_protocol: false\n"), "");
  EXPECT_EQ(features("tls { cert_file: cert.pem, key_file: key.pem }\n"), "");
  EXPECT_EQ(features("tls { cert_file: cert.pem, key_file: key.pem, connection_rate_limit: 5 }\n"),
            "");
  EXPECT_EQ(features("authorization { token: x }\nno_auth_user: a\n"), "");
  EXPECT_EQ(features("authorization { users: [ { user: a, proxy_required: true } ] }\n"), "");
  EXPECT_EQ(features("jetstream: enabled\n"), "");
  EXPECT_EQ(features("cluster { name: x }\n"), "");
  EXPECT_EQ(features("cluster { port: 6222 }\n"), "");
  EXPECT_EQ(features("cluster { port: 6222, tls { cert_file: cert.pem, key_file: key.pem } }\n"),
            "");
  EXPECT_EQ(features("cluster { port: 6222, tls { verify_and_map: true } }\n"), "");
  EXPECT_EQ(features("ocsp_cache { local_store: a }\n"), "");
  EXPECT_EQ(features("ocsp_cache { local_store: a }\ntls { verify: true, ocsp_peer: true }\n"),
            "local_store:an OCSP cache on disk ");
}

TEST(ReadConfig, OcspPeerIsRefusedWhereItCannotCheck) {
  const auto fault = [](const std::string& text) { return Validate(ReadText(text).config); };
  EXPECT_EQ(fault("tls { verify: true, ocsp_peer: true }"), "");
  EXPECT_NE(fault("tls { verify: optional, ocsp_peer: true }").find("mTLS"), std::string::npos);
  EXPECT_EQ(fault("cluster { port: 1, tls { insecure: true, ocsp_peer: true } }"),
            "ocsp_peer cannot be combined with insecure");
  EXPECT_EQ(fault("resolver: \"URL(https://a/)\"\nresolver_tls { ocsp_peer: true }"),
            "ocsp_peer is not supported in resolver_tls");
}

// That is how a file looks whose users are commented out.
TEST(ReadConfig, WhatAsksForNothingIsNotMissed) {
  for (const char* text : {"authorization { timeout: 5 }\n",
                           "authorization { default_permissions {} }\n",
                           "accounts {}\n",
                           "accounts [A, B]\n",
                           "accounts { A {}, $SYS {} }\n",
                           "jetstream: false\n",
                           "jetstream: disabled\n",
                           "jetstream { enabled: false, store_dir: x }\n",
                           "websocket { no_tls: true, tls { ocsp_peer: true } }\n",
                           "leafnodes { remotes: [] }\n",
                           "leafnodes { remotes: [{}], tls { ocsp_peer: true } }\n",
                           "gateway {}\n",
                           "gateway { gateways: [ { name: b, url: \"nats://h:1\" } ] }\n",
                           "mqtt { tls { ocsp_peer: true } }\n",
                           "mappings {}\n",
                           "no_auth_user: \"\"\n",
                           "system_account: \"$SYS\"\n",
                           "accounts { A { mappings { a: b } }, B { users: [ { user: a } ] } }\n",
                           "accounts { SYS { users: [ { user: a } ] } }\nsystem_account: SYS\n",
                           "default_sentinel: \"\"\n",
                           "resolver: MEMORY\n",
                           "resolver_preload {}\n",
                           "resolver_tls {}\n",
                           "resolver_tls { ocsp_peer: true }\n",
                           "proxies { trusted: [] }\n",
                           "ocsp: true\n",
                           "ocsp { mode: never }\n",
                           "https_port: 0\n",
                           "prof_port: 0\n"}) {
    const ReadResult read = ReadText(text);
    EXPECT_EQ(MissingFeatures(read.config), "") << text;
    EXPECT_EQ(read.problems.lines(), "") << text;
  }
}

// The reference takes some of these and does nothing about them. Here nobody is to believe that a
// password is asked for.
TEST(ReadConfig, WhatIsToProtectIsMissed) {
  for (const char* text : {"authorization { password: x }\n",
                           "authorization { default_permissions { publish { deny: \">\" } } }\n",
                           "accounts: \"{ A { users: [ { user: a, password: b } ] } }\"\n"}) {
    EXPECT_NE(MissingFeatures(ReadText(text).config), "") << text;
  }
}

TEST(ReadConfig, SharingReachesTheOptions) {
  const ReadResult read = ReadText(R"(
    mappings { "g.{{account-hash()}}": h }
    accounts {
      A { exports: [ { stream: "s.>", accounts: [B] }, { stream: "s.>", accounts: [A] },
                     { service: q, response_type: chunked, threshold: "1s", allow_trace: true } ] }
      B { imports: [ { stream: { account: A, subject: "s.>" }, prefix: "p." },
                     { service: { account: A, subject: q }, to: "r.{{account-hash-import()}}", share: true } ]
          msg_trace: t }
    })");
  ASSERT_EQ(read.problems.lines(), "");
  const AccessOptions& access = read.config.options.access;
  EXPECT_EQ(access.mappings,
            (std::vector<MappingOptions>{{"g." + auth::ShortHash("$G"), {{.subject = "h"}}}}));
  EXPECT_EQ(access.accounts[0].exports,
            (std::vector<ExportOptions>{{.subject = "s.>", .accounts = {"B", "A"}},
                                        {.subject = "q",
                                         .is_service = true,
                                         .response = ExportOptions::Response::kChunked,
                                         .response_threshold = std::chrono::seconds(1),
                                         .allow_trace = true}}));
  EXPECT_EQ(access.accounts[1].imports,
            (std::vector<ImportOptions>{{.account = "A", .subject = "s.>", .to = "p.s.>"},
                                        {.account = "A",
                                         .subject = "q",
                                         .is_service = true,
                                         .to = "r." + auth::ShortHash("A"),
                                         .share = true}}));
  EXPECT_EQ(access.accounts[1].trace_destination, "t");
  EXPECT_EQ(access.accounts[1].trace_sampling, 100);
}

TEST(FinishGiven, TreatsOptionsLikeAFile) {
  Config config;
  config.options.access.accounts = {
      {.name = "A", .exports = {{.subject = "{{account-hash()}}"}}},
      {.name = "B", .imports = {{.account = "A", .subject = "{{account-hash-import()}}"}}}};
  Config denied = config;
  denied.options.access.accounts[0].exports[0].accounts = {"A"};
  EXPECT_TRUE(FinishGiven(denied).ends_with("stream import not authorized"));
  Config unmapped = config;
  unmapped.options.access.mappings = {{"a", {{.subject = "$1"}}}};
  EXPECT_TRUE(FinishGiven(unmapped).starts_with("Error adding mapping for \"a\""));
  EXPECT_EQ(FinishGiven(config), "");
  EXPECT_EQ(config.options.access.accounts[1].imports[0].subject, auth::ShortHash("A"));
}

TEST(FinishGiven, TakesAnOperatorFromItsJwt) {
  const auth::Nkey seed = auth::NewSeed(auth::NkeyKind::kOperator);
  const std::string key = auth::EncodePublicKey(auth::PublicKeyOf(seed));
  const std::string system =
      auth::EncodePublicKey(auth::PublicKeyOf(auth::NewSeed(auth::NkeyKind::kAccount)));
  const std::string claims =
      R"({"iss":")" + key + R"(","sub":")" + key +
      R"(","nats":{"type":"operator","version":2,"account_server_url":"http://h/v1","system_account":")" +
      system + R"("}})";
  Config config;
  config.options.access.operators = {{.jwt = auth::EncodeJwt(claims, seed)}};
  EXPECT_EQ(FinishGiven(config), "");
  EXPECT_EQ(Validate(config), "");
  EXPECT_EQ(config.options.access.operators[0].key, key);
  EXPECT_EQ(config.options.system_account, system);
  EXPECT_EQ(config.options.resolver.url, "http://h/v1/accounts/");
}

TEST(ReadConfig, AllThatIsMissedIsNamedInOrder) {
  const std::string text =
      "port: 4222\ndebug: true\n"
      "jetstream {\n  max_file: 1G\n  tpm {}\n}\n"
      "prof_port: 1\n";
  EXPECT_EQ(MissingFeatures(ReadText(text).config),
            "main.conf:5:3: \"tpm\" asks for encryption keys in a TPM: not supported yet\n"
            "main.conf:7:1: \"prof_port\" asks for a profiling port: not supported yet\n");
  EXPECT_EQ(MissingFeatures(ReadText("jetstream: true\ncluster { port: 6222 }\n").config), "");
}

// A variable cannot be given quotes where it is used.
TEST(ReadConfig, VariablesOfTheEnvironmentAreTextWhereTextIsWanted) {
  const auto name = [](const std::string& value, const std::string& text = "server_name: $N\n") {
    FakeEnvironment environment(text);
    environment.variables["N"] = value;
    const absl::StatusOr<ReadResult> read = ReadConfig("main.conf", environment);
    if (!read.ok()) return std::string(read.status().message());
    return read->problems.errors().empty() ? read->config.options.server_name
                                           : read->problems.lines();
  };
  for (const char* value : {"12", "007", "1k", "true", "1.5", "2024-01-01T00:00:00Z", "-x", "a,b",
                            "a\\b", "a'b", "99999999999999999999", "12e5"}) {
    EXPECT_EQ(name(value), value);
  }
  EXPECT_EQ(name("\"12\""), "12");
  EXPECT_EQ(name("007", "A: $N\nserver_name: $A\n"), "007");
  EXPECT_EQ(name("007", "server_name: $N-0.x\n"), "007-0.x");
  EXPECT_NE(name("[1").find("could not be parsed"), std::string::npos);
  // In the file it can have quotes.
  EXPECT_NE(name("", "server_name: 12\n").find("int64, not string"), std::string::npos);

  FakeEnvironment environment("port: $P\nping_interval: $I\nserver_tags: [ $P ]\n");
  environment.variables = {{"P", "5222"}, {"I", "7"}};
  const absl::StatusOr<ReadResult> read = ReadConfig("main.conf", environment);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read->config.options.port, 5222);
  EXPECT_EQ(read->config.options.ping_interval, std::chrono::seconds(7));
  EXPECT_EQ(read->config.options.server_tags, std::vector<std::string>{"5222"});
  EXPECT_EQ(read->problems.notes(),
            "    main.conf:3:17: nats-server takes a variable for the text of \"server_tags\" "
            "only with quotes in its value\n");
}

TEST(ReadConfig, RoutesNeedNoScheme) {
  const ReadResult read = ReadText("cluster { port: 1, routes: [127.0.0.1:6222, a:1, b] }\n");
  EXPECT_EQ(read.problems.lines(), "");
  EXPECT_EQ(read.config.options.cluster.routes,
            (std::vector<std::string>{"nats://127.0.0.1:6222", "nats://a:1", "nats://b"}));
  EXPECT_NE(read.problems.notes(), "");
}

TEST(ReadConfig, TheClusterBlockBecomesOptions) {
  const ClusterOptions silent = ReadText("cluster { port: 6222 }\n").config.options.cluster;
  EXPECT_EQ(silent.host, "0.0.0.0");
  EXPECT_EQ(silent.port, 6222);
  EXPECT_EQ(silent.pool_size, 3);
  EXPECT_EQ(silent.compression, "accept");
  EXPECT_FALSE(silent.import.given);

  const ClusterOptions full = ReadText(R"(cluster {
    name: C1, listen: "127.0.0.1:-1", routes: ["nats-route://a:p%40w@h:1", "nats://h2:2"]
    authorization { user: u, password: p, timeout: 0.5 }
    permissions { import { allow: ["a.>"], deny: "a.b" }, export: "x" }
    pool_size: 5, accounts: [ACC], compression: { mode: s2_auto, rtt_thresholds: [1ms, 2ms] }
    no_advertise: true, connect_retries: 3, connect_backoff: true, ping_interval: "5s", ping_max: 4
  })")
                                  .config.options.cluster;
  EXPECT_EQ(full.name, "C1");
  EXPECT_EQ(full.host, "127.0.0.1");
  EXPECT_EQ(full.port, -1);
  EXPECT_EQ(full.routes, (std::vector<std::string>{"nats-route://a:p%40w@h:1", "nats://h2:2"}));
  EXPECT_EQ(full.user + "/" + full.password, "u/p");
  EXPECT_EQ(full.auth_timeout, std::chrono::milliseconds(500));
  EXPECT_EQ(full.import.allow, std::vector<std::string>{"a.>"});
  EXPECT_EQ(full.import.deny, std::vector<std::string>{"a.b"});
  EXPECT_EQ(full.exports.allow, std::vector<std::string>{"x"});
  EXPECT_EQ(full.pool_size, 5);
  EXPECT_EQ(full.pinned_accounts, std::vector<std::string>{"ACC"});
  EXPECT_EQ(full.compression, "s2_auto");
  EXPECT_EQ(full.rtt_thresholds.size(), 2U);
  EXPECT_TRUE(full.no_advertise && full.connect_backoff);
  EXPECT_EQ(full.connect_retries, 3);
  EXPECT_EQ(full.ping_interval, std::chrono::seconds(5));
  EXPECT_EQ(full.ping_max, 4);
}

TEST(ReadConfig, TheAuthorizationBlockBecomesOptions) {
  const AccessOptions one =
      ReadText("authorization { user: a, password: b }\n").config.options.access;
  EXPECT_EQ(one, (AccessOptions{.user = "a", .password = "b"}));
  EXPECT_EQ(ReadText("authorization { token: t }\n").config.options.access.token, "t");

  const AccessOptions many = ReadText(R"(authorization {
    default_permissions { publish: "d" }
    users: [
      { user: a, password: b, allowed_connection_types: [standard] }
      { user: c, permissions { publish { allow: [], deny: x }, subscribe: ["y q"], allow_responses: { max: 5 } } }
    ]
  }
  no_auth_user: c
)")
                                 .config.options.access;
  ASSERT_EQ(many.users.size(), 2U);
  EXPECT_EQ(many.users[0].password, "b");
  EXPECT_EQ(many.users[0].connection_types, std::vector<std::string>{"STANDARD"});
  EXPECT_EQ(many.users[0].permissions.publish.allow, std::vector<std::string>{"d"});
  const PermissionRules& rules = many.users[1].permissions;
  EXPECT_TRUE(rules.publish.allow.empty());
  EXPECT_EQ(rules.publish.deny, std::vector<std::string>{"x"});
  EXPECT_EQ(rules.subscribe.allow, std::vector<std::string>{"y q"});
  ASSERT_TRUE(rules.replies);
  EXPECT_EQ(rules.replies->messages_max, 5);
  EXPECT_EQ(rules.replies->expires, std::chrono::minutes(2));
  EXPECT_EQ(many.no_auth_user, "c");
}

// The reference ignores them; a start with a warning tells so.
TEST(ReadConfig, PermissionsOfASingleUserAreWarnedOf) {
  const ReadResult read =
      ReadText("authorization { user: a, password: b, permissions { publish: x } }\n");
  EXPECT_EQ(MissingFeatures(read.config), "");
  EXPECT_NE(read.problems.lines().find("apply only to users in the list"), std::string::npos);
}

TEST(Validate, PlaintextPasswordsAreNoticed) {
  const auto plain = [](const std::string& users) {
    return HasPlaintextPasswords(
        ReadText("authorization { " + users + " }\n").config.options.access);
  };
  EXPECT_TRUE(plain("user: a, password: b") && plain("users: [ { user: a, password: b } ]"));
  EXPECT_FALSE(plain("token: t") || plain("user: a, password: \"$2a$11$x\""));
}

TEST(Validate, TellsWhatDoesNotFitTogether) {
  const auto wrong = [](const std::string& text) { return Validate(ReadText(text).config); };
  EXPECT_EQ(wrong("port: 1\n"), "");
  EXPECT_EQ(wrong("max_payload: 8MB\nmax_pending: 1MB\n"),
            "max_payload (8388608) cannot be higher than max_pending (1048576)");
  EXPECT_EQ(wrong("max_pending: 8MB\nmax_pending_total: 1MB\n"),
            "max_pending (8388608) cannot be higher than max_pending_total (1048576)");
  EXPECT_EQ(wrong("lame_duck_duration: \"30s\"\nlame_duck_grace_period: \"30s\"\n"),
            "lame duck grace period (30s) should be strictly lower than lame duck duration (30s)");
  EXPECT_EQ(wrong("no_auth_user: a\n"),
            "no_auth_user: \"a\" present, but users/nkeys are not defined");
  EXPECT_EQ(wrong("client_advertise: \"a:1\"\ncluster { port: -1, advertise: b }\n"), "");
  EXPECT_EQ(
      wrong("client_advertise: \"nats://a:1\"\n"),
      "invalid ClientAdvertise value of nats://a:1, err=address nats://a:1: too many colons in "
      "address; write a:1");
  EXPECT_EQ(wrong("cluster { port: -1, advertise: \"::1\" }\n"),
            "invalid Cluster.Advertise value of ::1, err=address ::1: too many colons in address; "
            "write [::1]");
}

TEST(AllKeys, AreKnownToTheReader) {
  const std::vector<KeyInfo> keys = AllKeys();
  EXPECT_GT(keys.size(), 150u);
  for (const KeyInfo& key : keys) {
    EXPECT_FALSE(key.help.empty()) << key.block << " " << key.names.front();
    EXPECT_FALSE(key.type.empty()) << key.block << " " << key.names.front();
    if (!key.block.empty()) continue;
    for (const std::string& name : key.names) {
      // Of a type that no key takes: what is said must not be that nobody knows it.
      const std::string lines = LinesOf(name + ": 2020-01-02T03:04:05Z\n");
      EXPECT_EQ(lines.find("unknown field"), std::string::npos) << name << ": " << lines;
    }
  }
}

}  // namespace
}  // namespace martlet::config
