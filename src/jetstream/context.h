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
#include <absl/container/node_hash_map.h>

#include "base/random.h"
#include "base/timer_wheel.h"
#include "jetstream/deadline.h"
#include "jetstream/host.h"
#include "jetstream/outbox.h"
#include "jetstream/settings.h"
#include "jetstream/stream/offline_streams.h"
#include "jetstream/stream/stream_cache.h"
#include "jetstream/work_list.h"
#include "store/disk.h"
#include "store/journal.h"
#include "subject/filter_tree.h"

namespace martlet::jetstream {

class Consumer;
class StreamJobs;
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

/// How soon a message is read again after the disk has refused it.
inline constexpr int64_t kReadRetryNs = kSecondNs;

/// How many steps (see Context::steps) one kind of work may take before the others have a turn:
/// a few milliseconds.
inline constexpr uint64_t kSliceSteps = 8192;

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
        outbox(its_host),
        cache(its_timers, settings.cache_bytes) {
    if (disk != nullptr) journal.emplace(*disk, random.Next(), settings.journal_file_bytes);
  }

  Host& host;
  store::Disk* const disk;  // null: all streams are in memory
  base::TimerWheel& timers;
  base::Random random;
  Settings settings;
  Outbox outbox;
  StreamCache cache;
  std::optional<store::Journal> journal;  // with a disk
  std::string disk_failure;               // why the disk refuses writes; empty: it takes them
  absl::flat_hash_map<uint64_t, Handler> handlers;  // by subscription
  WorkList<Consumer> ready;                         // that may have something to deliver
  WorkList<Consumer> idle_consumers;                // whose inactive threshold may have passed
  WorkList<Consumer> unchecked_consumers;           // whose subscribers may have changed
  // By their deliver subjects.
  absl::node_hash_map<AccountId, subject::FilterTree<Consumer*>> push_consumers;
  // With changes that are not in a file yet.
  WorkList<StreamStorage> changed_streams;
  WorkList<StreamStorage> failed_streams;    // the disk has refused them
  WorkList<Consumer> urgent_consumers;       // a client waits until they are stored
  WorkList<Consumer> changed_consumers;      // the others
  WorkList<Consumer> logged_consumers;       // whose checkpoints end with changes
  WorkList<StreamStorage> unsynced_streams;  // written since their last Sync()
  WorkList<StreamStorage> untidy_streams;    // whose files may waste space
  bool has_changes_format = false;           // the store is known to have format 2
  size_t backup_bytes = 0;                   // of removed messages that running backups keep
  std::vector<std::unique_ptr<Task>> tasks;
  WorkList<StreamJobs> busy_streams;        // with unfinished jobs
  WorkList<StreamSources> settled_streams;  // with news for those that copy them
  WorkList<StreamSources> copying_streams;  // whose origins may have news
  /// Counts the messages and consumers that were visited. Long jobs divide their work by it.
  uint64_t steps = 0;
  OfflineStreams offline;
  Usage usage;         // of all accounts
  size_t streams = 0;  // of all accounts
  size_t consumers = 0;
  uint64_t messages = 0;
  size_t atomic_batches = 0;  // open ones, of all streams
  size_t fast_batches = 0;

  /// Reused for the subjects and acks that are composed for each message.
  std::string subject_buffer;
  std::string text_buffer;

  /// Within a turn, the time of the last ReadClock(): a delivery would read it five times.
  int64_t now() { return in_turn_ ? now_ns_ : host.Now(); }
  /// For a time that is stored or shown, and after waiting for the disk.
  int64_t ReadClock() { return now_ns_ = host.Now(); }
  void BeginTurn() {
    in_turn_ = true;
    ReadClock();
  }
  void EndTurn() { in_turn_ = false; }
  /// False when the disk is so full that only deletions are allowed. `bytes` are about to be
  /// written.
  bool HasDiskRoom(uint64_t bytes = 0);
  /// Arms a timer for a time on the clock of now(). Timers have another clock, which stands still
  /// during a turn, so it may fire early: its handler must check the time.
  void ArmAt(base::Timer& timer, int64_t at_ns);
  /// 22 characters that no other call returns.
  std::string NewId();

  /// Sends a response.
  void Send(AccountId account, std::string_view subject, std::string_view headers,
            std::string_view body) {
    outbox.Send({.account = account, .subject = subject, .headers = headers, .body = body});
  }

 private:
  bool in_turn_ = false;
  int64_t now_ns_ = 0;
  int64_t room_checked_ns_ = 0;
  uint64_t unchecked_bytes_ = 0;
  bool has_room_ = true;
};

/// A share of the turn, which begins with the construction.
class Slice {
 public:
  explicit Slice(const Context& context) : steps_(context.steps), end_(steps_ + kSliceSteps) {}
  bool has_room() const { return steps_ < end_; }

 private:
  const uint64_t& steps_;
  const uint64_t end_;
};

/// The steps that it takes to read or copy a message.
constexpr uint64_t StepsFor(size_t bytes) { return 1 + bytes / 512; }

/// A subscription of JetStream's own, for as long as this lives.
class Inlet {
 public:
  Inlet(Context& context, AccountId account, std::string_view subject, Handler handler);
  ~Inlet();
  Inlet(const Inlet&) = delete;
  Inlet& operator=(const Inlet&) = delete;

 private:
  Context& context_;
  uint64_t subscription_ = 0;  // 0: none
};

}  // namespace martlet::jetstream
