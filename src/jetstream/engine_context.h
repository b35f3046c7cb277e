// The state that the streams of one shard share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/node_hash_map.h>
#include <absl/functional/function_ref.h>

#include "base/fiber.h"
#include "base/random.h"
#include "base/timer_wheel.h"
#include "jetstream/directory.h"
#include "jetstream/host.h"
#include "jetstream/incoming.h"
#include "jetstream/link_turns.h"
#include "jetstream/message_queue.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_cache.h"
#include "jetstream/stream_registry.h"
#include "jetstream/work_list.h"
#include "store/disk.h"
#include "store/journal.h"
#include "subject/filter_tree.h"

namespace martlet::jetstream {

class Account;
class Cluster;
class Consumer;
struct Context;
class EngineHandover;
class ExternalOrigin;
class JournalKeeper;
class KeptMemory;
class ShardOffload;
class SharedSubjects;
class Strand;
class Strands;
class Stream;
class StreamLoader;
class StreamMove;
class StreamWriter;
class Supercluster;

/// Whatever is in here may change whenever a fiber waits.
///
/// Thread: that of the engine.
struct EngineContext {
  struct Receiver {
    Handler handler;
    Context* context;           // null: the API, whose subjects say which stream is meant
    bool is_publish = false;    // one of the subjects of a stream
    bool is_shared = false;     // see Host::SubscribeInGroup()
    bool is_client = false;     // takes responses and deliveries; see Host::SubscribeAsClient()
    bool is_whole_api = false;  // see AccountApi
    bool is_immediate = false;  // its handler runs as the message arrives, outside of any turn
  };

  EngineContext(Host& its_host, base::TimerWheel& its_timers, store::Disk* its_disk, uint64_t seed,
                Settings its_settings, Directory& its_directory, unsigned its_shard);

  Host& host;
  Interest& interest = host.interest();
  store::Disk* const disk;  // null: all streams are in memory
  base::TimerWheel& timers;
  Directory& directory;
  const unsigned shard;  // among the stream shards
  base::Random random;
  Settings settings;
  StreamCache cache;
  const std::shared_ptr<store::SubjectPool::Discarded> discarded =
      std::make_shared<store::SubjectPool::Discarded>();
  std::optional<store::Journal> journal;  // with a disk
  std::string disk_failure;               // why the disk refuses writes; empty: it takes them

  std::shared_ptr<ShardOffload> offload;  // never null

  // Parts of the engine, which sets them.
  Strands* strands = nullptr;
  JournalKeeper* keeper = nullptr;
  StreamLoader* loader = nullptr;
  EngineHandover* handover = nullptr;
  KeptMemory* kept = nullptr;            // across an upgrade; null: the host has none
  Cluster* cluster = nullptr;            // null: streams are not replicated
  Supercluster* supercluster = nullptr;  // on the first shard, with that scope
  const StreamRegistry* registry = &LocalRegistry();
  std::function<Account*(std::string_view name)> find_account;    // also one without JetStream
  std::function<std::vector<const Account*>()> enabled_accounts;  // by name
  /// A stream of this server has come, changed or gone.
  void (*on_stream_changed)(const Account& account, const std::string& name) = nullptr;
  /// Null unless its configuration says that the stream is on its way to or from another cluster.
  std::unique_ptr<StreamMove> (*make_move)(Stream& stream, StreamWriter& writer) = nullptr;

  absl::flat_hash_map<uint64_t, Receiver> receivers;  // by subscription
  // By their deliver subjects.
  absl::node_hash_map<AccountId, subject::FilterTree<Consumer*>> push_consumers;
  // By the subjects of their requests.
  absl::node_hash_map<AccountId, subject::FilterTree<ExternalOrigin*>> external_origins;
  // By Interest::LinkTo(), the consumers that wait for an answer to flow control.
  absl::flat_hash_map<uint64_t, uint64_t> flows_on_links;
  LinkTurns link_turns{interest, timers};
  std::vector<std::string> cut_off;                 // see Engine::SetCutOff()
  std::shared_ptr<SharedSubjects> shared_subjects;  // null until the first diagnosis
  WorkList<Context> runnable;
  base::FiberQueue awaiting;  // see Await()
  bool closes = false;        // the engine takes no more work
  bool is_held = false;       // see EngineHandover
  bool is_loading = false;    // in Engine::Load(), which may wait on a fiber
  MessageBuffers spare_buffers;
  // How many deletions of streams have failed at their sync, and how many of those a later sync has
  // made durable.
  uint64_t unsynced_deletions = 0;
  uint64_t synced_deletions = 0;
  bool has_changes_format = false;     // the store is known to have format 2
  bool sends_to_clients_only = false;  // streams must ignore the message that is being published
  size_t backup_bytes = 0;             // of removed messages that running backups keep
  uint64_t feeds_made = 0;
  uint64_t short_surveys_until_ms = 0;
  /// Counts the messages and consumers that were visited. Long jobs divide their work by it.
  uint64_t steps = 0;

  /// Calls `call` on a stream shard, between the turns of its streams. It must not wait.
  void Post(unsigned to, Directory::Call call);
  /// Calls `call` in a turn of the stream with that name, on whichever shard, and also if there is
  /// no such stream. Calls from one shard keep their order.
  void PostTo(const std::string& account, const std::string& stream,
              std::function<void(Strand&)> call);

  /// A client has subscribed to this filter, or unsubscribed.
  void OnInterestChanged(AccountId account, std::string_view filter);

  /// Suspends the fiber until `is_done()`, the timeout, or the end of the engine. Whoever may have
  /// made it true wakes `awaiting`.
  void Await(uint64_t timeout_ms, absl::FunctionRef<bool()> is_done);

  /// Within a turn, the time of the last ReadClock(): a delivery would read it five times.
  int64_t now() { return in_turn_ ? now_ns_ : host.Now(); }
  int64_t ReadClock() { return now_ns_ = host.Now(); }
  void BeginTurn() {
    in_turn_ = true;
    memory_level_ = host.Memory().level();
    ReadClock();
  }
  void EndTurn() { in_turn_ = false; }
  /// As of the beginning of the turn.
  base::MemoryLevel memory_level() const { return memory_level_; }
  /// What loading a log may take beside the log, so that a start fits the limit of the last run.
  size_t LoadScratchBytes() const;
  /// False when the disk is so full that only deletions are allowed. `bytes` are about to be
  /// written.
  bool HasDiskRoom(uint64_t bytes = 0);
  /// What that has found last.
  bool had_disk_room() const { return has_room_; }
  /// The bytes that publishers could still use then.
  int64_t disk_room() const;
  /// Before a QueueRecord is stored. Also for one in memory, which an upgrade in place must not
  /// pass to an earlier release. False: the disk says why.
  bool RaiseQueueFormat();

 private:
  bool in_turn_ = false;
  base::MemoryLevel memory_level_ = base::MemoryLevel::kEnough;
  int64_t now_ns_ = 0;
  int64_t room_checked_ns_ = 0;
  uint64_t unchecked_bytes_ = 0;
  uint64_t free_bytes_ = 0;
  bool has_room_ = true;
  bool checks_room_ = false;
  bool has_queue_format_ = false;
};

}  // namespace martlet::jetstream
