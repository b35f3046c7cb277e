// Streams leave as backups, and come back from them.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "archive/archive_writer.h"
#include "base/random.h"
#include "golden.h"
#include "jetstream/backup/stream_backup.h"
#include "jetstream/backup/stream_restore.h"
#include "s2/writer.h"
#include "store/store_format.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kOrdersConfig =
    R"({"config":{"name":"ORDERS","subjects":["orders.>"]}})";

bool Has(std::string_view text, std::string_view part) { return text.find(part) != text.npos; }

struct Backup {
  std::string bytes;
  std::string end;  // headers of the last message
  size_t chunks = 0;
  size_t in_flight_max = 0;
};

// Takes a backup as a client does. Each answer is sent when no more chunks come, after `meanwhile`.
Backup BackUp(World& world, const std::string& stream, const std::string& more = "",
              const std::function<void()>& meanwhile = nullptr) {
  const std::string answer =
      world.Ask("$JS.API.STREAM.SNAPSHOT." + stream, R"({"deliver_subject":"chunks")" + more + "}");
  EXPECT_TRUE(Has(answer, R"(stream_snapshot_response","config":{"name":")" + stream)) << answer;
  Backup backup;
  for (;;) {
    const auto sent = world.TakeSent("chunks");
    backup.in_flight_max = std::max(backup.in_flight_max, sent.size());
    if (meanwhile) meanwhile();
    for (const World::Sent& one : sent) {
      if (one.body.empty()) {
        backup.end = one.headers;
        return backup;
      }
      backup.bytes += one.body;
      ++backup.chunks;
      if (!one.reply.empty()) world.Publish(one.reply, "");
    }
    if (sent.empty()) return backup;
    world.Work();
  }
}

std::string Begin(World& world, const std::string& stream, std::string_view request) {
  const std::string answer = world.Ask("$JS.API.STREAM.RESTORE." + stream, request);
  constexpr std::string_view kMember = R"("deliver_subject":")";
  const size_t at = answer.find(kMember);
  EXPECT_TRUE(at != answer.npos) << answer;
  const std::string rest = answer.substr(at + kMember.size());
  return rest.substr(0, rest.find('"'));
}

// Returns the last answer.
std::string Restore(World& world, std::string_view bytes, size_t chunk_bytes = 1000,
                    std::string_view request = kOrdersConfig) {
  const std::string subject = Begin(world, "ORDERS", request);
  for (; !bytes.empty(); bytes.remove_prefix(std::min(chunk_bytes, bytes.size()))) {
    std::string answer = world.Ask(subject, bytes.substr(0, chunk_bytes));
    if (!answer.empty()) return answer;
  }
  return world.Ask(subject, "");
}

std::string Packed(std::string_view plain) {
  std::string packed;
  const iovec piece = {const_cast<char*>(plain.data()), plain.size()};
  s2::Writer().Flush(s2::Level::kFast, {&piece, 1},
                     [&](std::string_view bytes) { packed.append(bytes); });
  return packed;
}

std::string Entry(std::string_view name, uint64_t sequence, std::string_view body,
                  int64_t time_ns = 1) {
  std::string entry;
  archive::AppendEntry(
      {.name = name, .time_ns = time_ns, .sequence = sequence, .headers = {}, .body = body}, entry);
  return entry;
}

const std::string kMagic(archive::kArchiveMagic);
const std::string kEnd = Entry("", 0, "", 0);

void ExpectOrders(World& world) {
  const std::string info = world.Ask("$JS.API.STREAM.INFO.ORDERS", R"({"deleted_details":true})");
  EXPECT_TRUE(Has(info, R"("messages":36,"bytes":2391,"first_seq":1)")) << info;
  EXPECT_TRUE(Has(info, R"("deleted":[5,6,7,40])")) << info;
  const std::string message = world.Ask("$JS.API.STREAM.MSG.GET.ORDERS", R"({"seq":4})");
  EXPECT_TRUE(Has(message, R"("hdrs":"TkFUUy8xLjANClgtSWQ6IDQNCg0K","data":"b3JkZXIgNA==")"))
      << message;
  const std::string consumer = world.Ask("$JS.API.CONSUMER.INFO.ORDERS.pull", "");
  EXPECT_TRUE(Has(consumer, R"("delivered":{"consumer_seq":6,"stream_seq":9})")) << consumer;
  EXPECT_TRUE(Has(consumer, R"("num_ack_pending":4)")) << consumer;
}

TEST(Backup, LeavesOutWhatExpiresBeforeItsTurn) {
  const std::string config = R"({"name":"ORDERS","subjects":["orders.>"],"allow_msg_ttl":true})";
  store::SimulatedDisk disk(1);
  World world(&disk);
  world.Ask("$JS.API.STREAM.CREATE.ORDERS", config);
  base::Random random(1);
  std::string noise(300'000, 0);  // fills the first part of the archive
  for (char& one : noise) one = static_cast<char>(random.Below(256));
  world.Ask("orders.first", noise);
  for (const std::string ttl : {"1", "2", "2", "never"})
    world.Ask("orders.later", ttl, "NATS/1.0\r\nNats-TTL: " + ttl + "\r\n\r\n");
  // One is removed when it expires, one before that, and one not yet.
  const auto expire = [&, is_first = true]() mutable {
    if (!std::exchange(is_first, false)) return;
    world.Ask("$JS.API.STREAM.MSG.DELETE.ORDERS", R"({"seq":3})");
    world.Pass(kSecondNs + 100 * kMillisecondNs);
    world.now_ns += kSecondNs - 100 * kMillisecondNs;
  };
  const Backup backup = BackUp(world, "ORDERS", R"(,"chunk_size":2048,"window_size":1024)", expire);
  store::SimulatedDisk other(2);
  World second(&other);  // whose clock says that nothing has expired
  const std::string answer = Restore(second, backup.bytes, 1000, R"({"config":)" + config + "}");
  EXPECT_TRUE(Has(answer, R"("messages":2,)") && Has(answer, R"("last_seq":5,)")) << answer;
}

TEST(Backup, OfNatsServerIsRestored) {
  for (const char* const name : {"backup-2.15.1.s2", "backup-2.10.27.s2"}) {
    for (const size_t chunk_bytes : {1U, 7U, 1000U, 100000U}) {
      store::SimulatedDisk disk(1);
      World world(&disk);
      const std::string answer = Restore(world, ReadGolden(name), chunk_bytes);
      EXPECT_TRUE(Has(answer, R"(stream_create_response","config":{"name":"ORDERS")")) << answer;
      ExpectOrders(world);
      disk.Crash();
      world.Start();
      ExpectOrders(world);
      EXPECT_EQ(world.Ask("orders.new", "x"), R"({"stream":"ORDERS","seq":41})");
    }
  }
}

TEST(Backup, ComesBackAsItWas) {
  for (const char* const storage : {"file", "memory"}) {
    store::SimulatedDisk disk(1);
    World first(&disk);
    Restore(first, ReadGolden("backup-2.15.1.s2"));
    const Backup backup = BackUp(first, "ORDERS");
    EXPECT_EQ(backup.end, "");  // there was no full chunk
    store::SimulatedDisk other(2);
    World second(&other);
    const std::string request =
        R"({"config":{"name":"ORDERS","subjects":["orders.>"],"storage":")" + std::string(storage) +
        R"("},"state":{"messages":36}})";
    Restore(second, backup.bytes, 1000, request);
    store::SimulatedDisk third_disk(3);
    World third(&third_disk);
    Restore(third, BackUp(second, "ORDERS").bytes);
    ExpectOrders(third);
  }
}

// Messages that no compression makes shorter.
void FillWithNoise(World& world, int messages) {
  world.Ask("$JS.API.STREAM.CREATE.ORDERS", R"({"name":"ORDERS","subjects":["orders.>"]})");
  base::Random random(1);
  for (int i = 0; i < messages; ++i) {
    std::string body(1000, 0);
    for (char& c : body) c = static_cast<char>(random.Next());
    world.Ask("orders.a", body);
  }
}

TEST(Backup, KeepsToItsWindow) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  FillWithNoise(world, 300);
  const Backup backup = BackUp(world, "ORDERS", R"(,"chunk_size":2048,"window_size":10000)");
  EXPECT_EQ(backup.in_flight_max, 4U);
  EXPECT_GT(backup.chunks, 140U);
  EXPECT_EQ(backup.end, "NATS/1.0 204\r\n\r\n");
  store::SimulatedDisk other(2);
  World second(&other);
  EXPECT_TRUE(Has(Restore(second, backup.bytes, 4096), R"("messages":300)"));
}

TEST(Backup, EndsWhenNobodyAnswers) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  FillWithNoise(world, 9);
  world.Ask("$JS.API.STREAM.SNAPSHOT.ORDERS",
            R"({"deliver_subject":"chunks","chunk_size":1024,"window_size":1024})");
  EXPECT_EQ(world.TakeSent("chunks").size(), 1U);
  world.Pass(6 * kSecondNs);
  const auto sent = world.TakeSent("chunks");
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].headers, "NATS/1.0 408 No Flow Response\r\n\r\n");
}

// A value of a bucket is removed when a newer one comes, which is behind the end of the backup.
TEST(Backup, HasWhatIsReplacedMeanwhile) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  world.Ask("$JS.API.STREAM.CREATE.ORDERS",
            R"({"name":"ORDERS","subjects":["orders.>"],"max_msgs_per_subject":1})");
  const auto put = [&](int generation) {
    for (int key = 0; key < 100; ++key) {
      // The next chunk has no room for it.
      std::string body(6000, 0);
      base::Random random(static_cast<uint64_t>(key + 1));
      for (char& c : body) c = static_cast<char>(random.Next());
      world.Ask("orders." + std::to_string(key), body + std::to_string(generation));
    }
  };
  put(1);
  world.Ask("$JS.API.STREAM.SNAPSHOT.ORDERS",
            R"({"deliver_subject":"chunks","chunk_size":1024,"window_size":1024})");
  put(2);
  std::string bytes;
  for (;;) {
    const auto sent = world.TakeSent("chunks");
    ASSERT_EQ(sent.empty(), false);
    for (const World::Sent& one : sent) {
      bytes += one.body;
      if (!one.reply.empty()) world.Publish(one.reply, "");
    }
    if (sent.back().body.empty()) break;
    world.Work();
  }
  store::SimulatedDisk other(2);
  World second(&other);
  EXPECT_TRUE(Has(
      Restore(second, bytes, 100'000, R"({"config":{"name":"ORDERS","subjects":["orders.>"]}})"),
      R"("messages":100,)"));
  const std::string last = second.Ask("$JS.API.STREAM.MSG.GET.ORDERS", R"({"seq":100})");
  EXPECT_TRUE(Has(last, R"("subject":"orders.99")")) << last.substr(0, 100);
}

std::string ContentOf(World& world) {
  const Stream* const stream = world.Find("ORDERS");
  std::string text;
  store::StoredMessage message;
  for (uint64_t at = 1; stream != nullptr && at <= stream->log().state().last_sequence; ++at) {
    if (!stream->log().Read(at, message)) continue;
    text.append(std::to_string(at)).append(message.subject).append(message.payload());
  }
  return text;
}

TEST(Backup, IsTheStateAtItsStart) {
  constexpr uint32_t kMessages = 80;
  constexpr uint64_t kKinds = 10;
  for (uint64_t seed = 0; seed < 2 * kKinds; ++seed) {
    base::Random random(seed + 1);
    store::SimulatedDisk disk(1);
    World world(&disk);
    const std::string config =
        R"({"name":"ORDERS","subjects":["orders.>"],"allow_rollup_hdrs":true,"retention":"interest","storage":)" +
        std::string(seed < kKinds ? R"("file")" : R"("memory")");
    const auto ask = [&](const std::string& verb, const std::string& body) {
      world.Ask("$JS.API.STREAM." + verb + ".ORDERS", body);
    };
    const auto key = [&] { return "orders." + std::to_string(random.Below(5)); };
    ask("CREATE", config + "}");
    world.Ask("$JS.API.CONSUMER.CREATE.ORDERS.c",
              R"({"stream_name":"ORDERS","config":{"durable_name":"c","ack_policy":"none"}})");
    std::string body(6000, 0);  // half of the messages are not in the first part of the archive
    for (char& c : body) c = static_cast<char>(random.Next());
    for (uint32_t i = 0; i < kMessages; ++i) world.Ask(key(), body + std::to_string(i));
    const std::string before = ContentOf(world);
    uint64_t kind = seed % kKinds;
    const auto remove = [&] {
      const std::string late = std::to_string(kMessages - random.Below(20));
      switch (std::exchange(kind, random.Below(kKinds))) {
        case 0:
          return ask("PURGE", "");
        case 1:
          return ask("PURGE", R"({"filter":")" + key() + R"(","keep":1})");
        case 2:
          return ask("PURGE", R"({"seq":)" + late + "}");
        case 3:
          return ask("MSG.DELETE", R"({"seq":)" + late + "}");
        case 4:
          return ask("UPDATE", config + R"(,"max_msgs":9,"max_msgs_per_subject":3})");
        case 5:
          ask("UPDATE", config + R"(,"max_age":1000000000})");
          return world.Pass(2 * kSecondNs);
        case 6:
          return (void)world.Ask(key(), "", "NATS/1.0\r\nNats-Rollup: sub\r\n\r\n");
        case 7:
          return (void)world.Ask(key(), "", "NATS/1.0\r\nNats-Rollup: all\r\n\r\n");
        case 8:
          return (void)world.Ask("$JS.API.CONSUMER.MSG.NEXT.ORDERS.c", late);
        default:
          return (void)world.Ask("$JS.API.CONSUMER.DELETE.ORDERS.c", "");
      }
    };
    const Backup backup =
        BackUp(world, "ORDERS", R"(,"chunk_size":2048,"window_size":1024)", remove);
    EXPECT_FALSE(ContentOf(world).starts_with(before)) << seed;
    store::SimulatedDisk other(2);
    World second(&other);
    EXPECT_TRUE(Has(Restore(second, backup.bytes), R"("consumer_count":1)")) << seed;
    EXPECT_TRUE(ContentOf(second) == before) << seed;
  }
}

TEST(Backup, FailsRatherThanLeaveAGap) {
  for (const bool unreadable : {false, true}) {
    store::SimulatedDisk disk(1);
    World world(&disk);
    FillWithNoise(world, 300);
    for (int i = 0; i < 10; ++i) world.Ask("orders.a", std::string(1'000'000, 'x'));
    world.Start();  // empties the cache
    size_t& kept = world.engine().FindAccount("$G")->engine().backup_bytes;
    const size_t by_others = StreamBackup::kAllKeptBytesMax - 10'000;
    kept = by_others;
    const Backup backup = BackUp(world, "ORDERS", R"(,"chunk_size":65536,"window_size":1024)", [&] {
      if (unreadable) return disk.set_opens(false);
      world.Ask("$JS.API.STREAM.PURGE.ORDERS", "");
    });
    EXPECT_TRUE(Has(backup.end, unreadable ? "500 cannot read message" : "500 too many messages"))
        << backup.end;
    EXPECT_EQ(kept, by_others);
    store::SimulatedDisk other(2);
    World second(&other);
    EXPECT_TRUE(Has(Restore(second, backup.bytes, 100'000), "10062"));
  }
}

TEST(Backup, GoesToNoReservedSubject) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  FillWithNoise(world, 1);
  for (const std::string subject :
       {"$JS.API.STREAM.PURGE.ORDERS", "$JS.ACK.a", "a b", "a\\r\\nb"}) {
    EXPECT_TRUE(Has(
        world.Ask("$JS.API.STREAM.SNAPSHOT.ORDERS", R"({"deliver_subject":")" + subject + "\"}"),
        "10015"))
        << subject;
  }
}

TEST(Backup, WithFewerMessagesNeedsAReason) {
  const std::string bytes =
      Packed(kMagic + Entry("state.json", 0, R"({"messages":2,"first_seq":1,"last_seq":2})") +
             Entry("orders.\x01", 1, "x") + kEnd);
  const auto restore = [&](const std::string& rest) {
    store::SimulatedDisk disk(1);
    World world(&disk);
    return Restore(world, bytes, 1000, R"({"config":{"name":"ORDERS")" + rest);
  };
  EXPECT_TRUE(Has(restore(R"(},"state":{"messages":2}})"), "has 1 messages, but its stream had 2"));
  EXPECT_TRUE(Has(restore(R"(},"state":{"messages":1}})"), R"("messages":1,)"));
  EXPECT_TRUE(Has(restore(R"(,"retention":"workqueue"}})"), R"("messages":1,)"));
  EXPECT_TRUE(Has(restore(R"(,"retention":"interest"}})"), R"("messages":0,)"));
}

TEST(Backup, EndsWithItsStream) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  FillWithNoise(world, 9);
  world.Ask("$JS.API.STREAM.SNAPSHOT.ORDERS",
            R"({"deliver_subject":"chunks","chunk_size":1024,"window_size":1024})");
  world.TakeSent("chunks");
  world.Ask("$JS.API.STREAM.DELETE.ORDERS", "");
  const auto sent = world.TakeSent("chunks");
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].headers, "NATS/1.0 500 stream closed\r\n\r\n");
}

TEST(Backup, ThatIsWrongIsRefusedAndLeavesNothing) {
  const std::string state = R"({"first_seq":1,"last_seq":2,"consumer_count":0})";
  const std::string good = kMagic + Entry("state.json", 0, state) + Entry("orders.a", 1, "x");
  const std::string with_consumer =
      kMagic + Entry("state.json", 0, R"({"first_seq":1,"last_seq":2,"consumer_count":1})");
  const struct {
    std::string plain;
    std::string error;
  } cases[] = {
      {good, "backup was truncated"},
      {good + Entry("orders.a", 1, "x") + kEnd, "message sequence 1 out of order"},
      {good + Entry("orders.a", uint64_t{1} << 63U, "x") + kEnd, "out of order"},
      {good + Entry("a\r\nMSG b 1 0", 2, "x") + kEnd, "message sequence 2 has an invalid subject"},
      {good + Entry("orders.a", 2, std::string(2 << 20, 'x')) + kEnd,
       "message sequence 2 exceeds maximum payload size"},
      {good + Entry("x", 0, "x") + kEnd, "expected message sequence"},
      {kMagic + Entry("meta.inf", 0, "{}"), "expected state.json first"},
      {kMagic + Entry("state.json", 0, "{"), "error in state.json"},
      {with_consumer + Entry("orders.a", 1, "x"), "expected consumer, found"},
      {with_consumer + Entry("consumers/a", 0, "{}"), "is missing config"},
      {with_consumer + Entry("consumers/a", 0, R"({"config":{}})"), "is missing state"},
      {with_consumer + Entry("consumers/../a", 0, R"({"config":{},"state":{}})"), "invalid name"},
      {kMagic + std::string(20, '\xff'), "invalid archive stream"},
      {std::string(1024, 'x'), "invalid tar header"},
  };
  for (const auto& one : cases) {
    store::SimulatedDisk disk(1);
    World world(&disk);
    const std::string answer = Restore(world, Packed(one.plain), 100'000);
    EXPECT_TRUE(Has(answer, R"("err_code":10062,"description":"restore failed: )")) << answer;
    EXPECT_TRUE(Has(answer, one.error)) << answer;
    EXPECT_EQ(world.directory().Count().streams, 0U);
    EXPECT_EQ(world.directory().Count().usage.store, 0);
    EXPECT_EQ(disk.Files().size(), 0U);
  }
}

TEST(Backup, ThatStopsLeavesNothing) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  const std::string subject = Begin(world, "ORDERS", kOrdersConfig);
  const std::string bytes = ReadGolden("backup-2.10.27.s2");
  world.Ask(subject, bytes);
  EXPECT_GT(disk.Files().size(), 0U);
  EXPECT_EQ(world.directory().Count().streams, 0U);
  world.Pass(6 * kSecondNs);
  EXPECT_EQ(disk.Files().size(), 0U);
  EXPECT_EQ(world.Ask(subject, ""), "");
  // Nor does one that the server did not outlive.
  world.Ask(Begin(world, "ORDERS", kOrdersConfig), bytes);
  disk.Crash();
  world.Start();
  EXPECT_EQ(world.directory().Count().streams, 0U);
  EXPECT_EQ(disk.Files().size(), 0U);
  EXPECT_TRUE(Has(Restore(world, bytes), R"("messages":36)"));
}

TEST(Backup, ThatIsDamagedOnItsWayIsRefused) {
  const std::string whole = ReadGolden("backup-2.15.1.s2");
  for (size_t at = 0; at < whole.size(); at += 13) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 4);
    store::SimulatedDisk disk(1);
    World world(&disk);
    EXPECT_TRUE(Has(Restore(world, damaged), "10062")) << at;
    EXPECT_TRUE(Has(Restore(world, whole.substr(0, at)), "10062")) << at;
    EXPECT_EQ(disk.Files().size(), 0U);
  }
}

TEST(Backup, FitsTheAccountOrNot) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  world.Ask("$JS.API.STREAM.CREATE.OTHER", R"({"name":"OTHER","subjects":["orders.new"]})");
  EXPECT_TRUE(Has(Restore(world, ReadGolden("backup-2.15.1.s2")), "10065"));
  EXPECT_TRUE(Has(world.Ask("$JS.API.STREAM.RESTORE.OTHER", R"({"config":{"name":"OTHER"}})"),
                  R"("err_code":10130)"));
}

TEST(Backup, HasHeldAndDyingMessages) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  world.loops_back = true;
  world.Ask("$JS.API.STREAM.CREATE.ORDERS",
            R"({"name":"ORDERS","subjects":["orders.>"],"retention":"workqueue"})");
  world.Ask("$JS.API.CONSUMER.CREATE.ORDERS.c",
            R"({"stream_name":"ORDERS","config":{"durable_name":"c","ack_policy":"explicit",)"
            R"("metadata":{"martlet.order_by":"subject","martlet.dead_letter":"term"}}})");
  for (const std::string key : {"a", "a", "b", "b"}) world.Ask("orders." + key, key);
  const auto pull = [&] {
    world.Publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.c", "9", "in");
    world.Pass(2 * kMillisecondNs);
    return world.TakeSent("in");
  };
  world.Ask(pull().at(1).reply, "+TERM why");

  // What nats-server reads: it goes on at message 2, which is held.
  std::string entry;
  json::Writer json(entry);
  world.Find("ORDERS")->consumers().Find("c")->WriteBackup(json);
  EXPECT_TRUE(Has(entry, R"("state":{"delivered":{"consumer_seq":2,"stream_seq":1})")) << entry;
  EXPECT_TRUE(Has(entry, R"("pending":{"1":{"Sequence":1,)") && !Has(entry, R"("3":{)")) << entry;

  const Backup backup = BackUp(world, "ORDERS");
  store::SimulatedDisk other(2);
  World restored(&other);
  restored.loops_back = true;
  restored.Ask("$JS.API.STREAM.CREATE.DEAD", R"({"name":"DEAD","subjects":["$DLQ.>"]})");
  Restore(restored, backup.bytes, 1000,
          R"({"config":{"name":"ORDERS","subjects":["orders.>"],"retention":"workqueue"}})");
  EXPECT_EQ(store::ReadFormat(other), store::Format::kQueues);
  restored.Start();
  restored.Publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.c", "9", "in");
  restored.Pass(2 * kMillisecondNs);
  const auto sent = restored.TakeSent("in");
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_TRUE(sent[0].reply.starts_with("$JS.ACK.ORDERS.c.1.4.3.")) << sent[0].reply;
  EXPECT_EQ(restored.Find("DEAD")->log().state().messages, 1U);
  EXPECT_EQ(restored.Find("ORDERS")->log().state().messages, 3U);
}

}  // namespace
}  // namespace martlet::jetstream
