// The data shards of a server on a kernel of the test's: real shards, connections and listeners.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/log.h"
#include "delivery/interconnect.h"
#include "delivery/shard_outbox.h"
#include "fake_kernel.h"
#include "log_directory.h"
#include "protocol_text.h"
#include "shard/shard.h"

namespace martlet::shard {

using session::Count;
using session::Pub;

/// What a subscriber with the sid 1 gets.
inline std::string MsgOf(std::string_view subject, std::string_view payload) {
  return session::Msg(subject, "1", payload);
}

/// Bytes of which a missing or a doubled one shows.
inline std::string Numbers(size_t bytes) {
  std::string text;
  for (size_t i = 0; text.size() < bytes; ++i) text += std::to_string(i) + ",";
  text.resize(bytes);
  return text;
}

/// The shards for JetStream, behind the others.
struct StreamShards {
  unsigned count = 0;
  OpenDisk open_disk;
};

/// What a server has beside its control shard. Its threads are those of the kernel, by their
/// numbers as members.
class FakeServer {
 public:
  explicit FakeServer(unsigned open, const Options& options = {}, const StreamShards& streams = {})
      : log_(OpenLog(options)),
        index(open + streams.count),
        interconnect(open + streams.count, size_t{1} << 20),
        placement(open + streams.count, open),
        settings(WithLog(options), Info()),
        shared{index,
               interconnect,
               placement,
               *log_,
               settings,
               {.why = {},
                .batching = {},
                .budget = {.completions = 64, .received_bytes = size_t{256} << 10},
                .send_bytes_max = size_t{256} << 10},
               kernel.now_ns(),
               {},
               {}},
        shards(open + streams.count),
        listener(io::FakeKernel::Listen()),
        listen_fd(listener.get()) {
    const unsigned count = open + streams.count;
    if (streams.count > 0) shared.streams = std::make_unique<jetstream::Directory>(streams.count);
    shared.open_disk = streams.open_disk;
    shared.catalog.Configure(settings.options);
    shared.first_accounts = shared.catalog.TakeChanges(0);
    shared.stats.resize(count);
    for (unsigned id = 0; id < count; ++id) {
      shared.wakers.push_back({.ring_fd = -1, .event_fd = static_cast<int>(id)});
      kernel.Start([this, id](std::unique_ptr<io::Loop> loop) { Run(id, std::move(loop)); });
    }
    shared.wakers.push_back({.ring_fd = -1, .event_fd = static_cast<int>(count)});
  }
  FakeServer(const FakeServer&) = delete;
  FakeServer& operator=(const FakeServer&) = delete;

  /// A client that has its INFO and has said nothing yet.
  io::FakePeer& Accept() {
    io::FakePeer& client = kernel.Connect(listen_fd);
    kernel.Settle();
    EXPECT_TRUE(client.Take().starts_with("INFO {"));
    return client;
  }
  /// ... and one that is connected, with these lines sent.
  io::FakePeer& Connect(std::string_view lines = {}) {
    io::FakePeer& client = Accept();
    client.Send("CONNECT {\"verbose\":false,\"pedantic\":false,\"protocol\":1}\r\nPING\r\n" +
                std::string(lines));
    kernel.Settle();
    // Behind the first PONG there is an INFO, in a cluster or not.
    EXPECT_TRUE(client.Take().starts_with("PONG\r\n"));
    return client;
  }

  io::FakeLoop& loop(unsigned id = 0) { return kernel.loop(id); }
  const delivery::ShardStats& stats(unsigned id = 0) const { return *shared.stats[id]; }
  std::string log_file() const { return directory_ / "log"; }
  std::string LogText() {
    log_->Flush();
    return base::ReadFile(log_file());
  }

 private:
  static proto::ServerInfo Info() {
    proto::ServerInfo info;
    info.server_id = "NTEST";
    info.server_name = "test";
    info.host = "0.0.0.0";
    return info;
  }
  Options WithLog(Options options) const {
    options.log_file = log_file();
    return options;
  }
  std::unique_ptr<base::Log> OpenLog(const Options& options) {
    auto log = base::Log::Open({.file = log_file(), .debug = options.debug});
    EXPECT_TRUE(log.ok());
    return *std::move(log);
  }
  void Run(unsigned id, std::unique_ptr<io::Loop> loop) {
    Shard shard(id, {.cpu = 0, .allowed = {0}}, shared);
    shard.Open(std::move(loop));
    shared.stats[id] = &shard.context().stats;
    shards[id] = &shard;
    shard.Run();
    shards[id] = nullptr;
    shared.stats[id] = nullptr;
  }

  base::LogDirectory directory_;
  std::unique_ptr<base::Log> log_;

 public:
  subject::SubjectIndex index;
  delivery::Interconnect interconnect;
  Placement placement;
  const session::ServerSettings settings;
  io::FakeKernel kernel;  // before what takes its time
  Shared shared;
  std::vector<Shard*> shards;  // null: has not begun, or has ended
  base::UniqueFd listener;     // of clients; may go to a control shard
  const int listen_fd;
};

/// The same, where the test plays the control shard.
class Shards : public FakeServer {
 public:
  explicit Shards(unsigned count, const Options& options = {}, const StreamShards& streams = {})
      : FakeServer(count, options, streams), outbox_(interconnect, interconnect.control()) {
    for (unsigned id = 0; id < count; ++id)
      Tell(id, ListenRecord{delivery::RecordKind::kListen, listen_fd});
    kernel.Settle();
  }
  ~Shards() {
    Stop();
    kernel.Advance(10'000);
    EXPECT_TRUE(ended());
  }

  template <class Record>
  void Tell(unsigned id, const Record& record) {
    outbox_.SendPlain(id, record);
    outbox_.Publish([this](unsigned member) { kernel.Wake(member); });
  }
  template <class Record>
  void TellAll(const Record& record) {
    for (unsigned id = 0; id < interconnect.shards(); ++id) {
      if (!kernel.HasEnded(id)) Tell(id, record);
    }
  }
  /// What the shards have told since the last time.
  std::vector<delivery::RecordKind> Told() {
    std::vector<delivery::RecordKind> kinds;
    outbox_.Drain(SIZE_MAX,
                  [&](std::span<const char> record) { kinds.push_back(delivery::KindOf(record)); });
    return kinds;
  }
  void Stop() {
    TellAll(NoticeRecord{delivery::RecordKind::kStop, 0});
    TellAll(NoticeRecord{delivery::RecordKind::kStopRoutes, 0});
  }
  bool ended() const {
    for (unsigned id = 0; id < interconnect.shards(); ++id) {
      if (!kernel.HasEnded(id)) return false;
    }
    return true;
  }

 private:
  delivery::ShardOutbox outbox_;
};

}  // namespace martlet::shard
