// The state that the parts of JetStream share.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/random.h"
#include "base/timer_wheel.h"
#include "jetstream/host.h"
#include "jetstream/settings.h"
#include "store/disk.h"
#include "store/journal.h"

namespace martlet::jetstream {

class Consumer;
class StreamSources;
class StreamStorage;

/// Work for many turns, of which it does a piece in each.
class Task {
 public:
  enum class Progress : uint8_t { kMore, kWaits, kDone };

  virtual ~Task() = default;
  /// Its messages are sent at once. After kWaits it calls Host::WantWork() when it can continue.
  virtual Progress Continue() = 0;
};

/// A published message. The views are valid during the call.
struct Incoming {
  AccountId account = subject::kGlobalAccount;
  std::string_view subject;
  std::string_view reply;
  std::string_view headers;
  std::string_view body;
};

/// A method that takes messages.
class Handler {
 public:
  template <auto Method, class Owner>
  static Handler Bind(Owner* owner) {
    return {owner, [](void* self, const Incoming& message) {
              (static_cast<Owner*>(self)->*Method)(message);
            }};
  }
  void operator()(const Incoming& message) const { call_(owner_, message); }

 private:
  using Call = void (*)(void* owner, const Incoming& message);
  Handler(void* owner, Call call) : owner_(owner), call_(call) {}
  void* owner_;
  Call call_;
};

/// Answers and other messages in the order in which they were made. They leave when all that they
/// speak of is stored.
class Outbox {
 public:
  explicit Outbox(Host& host) : host_(host) {}

  void Send(const Outgoing& message);
  /// Sends the collected messages; until Close(), further ones are sent at once. If there is a
  /// refusal, waiting clients get it instead of their answers.
  void Open(std::string_view refusal = {});
  void Close() { open_ = false; }

 private:
  struct Item {
    AccountId account;
    bool is_copy;
    uint32_t sizes[5];  // of subject, shown subject, reply, headers and body
  };

  Host& host_;
  bool open_ = false;
  std::vector<Item> items_;
  std::string text_;
};

/// Bytes that streams take, and that they have reserved with max_bytes.
struct Usage {
  int64_t memory = 0;
  int64_t store = 0;
  int64_t reserved_memory = 0;
  int64_t reserved_store = 0;
};

/// Thread: that of the engine.
struct Context {
  Context(Host& its_host, base::TimerWheel& its_timers, store::Disk* its_disk, uint64_t seed,
          Settings its_settings)
      : host(its_host),
        disk(its_disk),
        timers(its_timers),
        random(seed),
        settings(std::move(its_settings)),
        outbox(its_host) {
    if (disk != nullptr) journal.emplace(*disk, random.Next(), settings.journal_file_bytes);
  }

  Host& host;
  store::Disk* const disk;  // null: all streams are in memory
  base::TimerWheel& timers;
  base::Random random;
  Settings settings;
  Outbox outbox;
  std::optional<store::Journal> journal;  // with a disk
  std::string disk_failure;               // why the disk refuses writes; empty: it takes them
  absl::flat_hash_map<uint64_t, Handler> handlers;  // by subscription
  std::vector<Consumer*> ready;                     // that may have something to deliver
  // With changes that are not in a file yet.
  std::vector<StreamStorage*> changed_streams;
  std::vector<StreamStorage*> failed_streams;  // the disk has refused them
  std::vector<Consumer*> changed_consumers;
  std::vector<std::unique_ptr<Task>> tasks;
  std::vector<StreamSources*> copying_streams;  // mirrors, and those with sources
  Usage usage;                                  // of all accounts
  size_t streams = 0;                           // of all accounts

  int64_t now() { return host.Now(); }
  /// False when the disk is so full that only deletions are allowed. `bytes` are about to be
  /// written.
  bool HasDiskRoom(uint64_t bytes = 0);
  /// Arms a timer for a time on the clock of now().
  void ArmAt(base::Timer& timer, int64_t at_ns);
  /// 22 characters that no other call returns.
  std::string NewId();

  void Send(AccountId account, std::string_view subject, std::string_view headers,
            std::string_view body) {
    outbox.Send({.account = account, .subject = subject, .headers = headers, .body = body});
  }

 private:
  int64_t room_checked_ns_ = 0;
  uint64_t unchecked_bytes_ = 0;
  bool has_room_ = true;
};

/// A subscription of JetStream's own, for as long as this lives.
class Inlet {
 public:
  Inlet(Context& context, AccountId account, std::string_view subject, Handler handler);
  ~Inlet();
  Inlet(const Inlet&) = delete;
  Inlet& operator=(const Inlet&) = delete;

 private:
  Context& context_;
  const uint64_t subscription_;
};

}  // namespace martlet::jetstream
