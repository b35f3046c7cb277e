// The state that the parts of one stream share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/simulator_hooks.h"
#include "jetstream/commit_pace.h"
#include "jetstream/deadline.h"
#include "jetstream/engine_context.h"
#include "jetstream/host.h"
#include "jetstream/incoming.h"
#include "jetstream/outbox.h"
#include "jetstream/settings.h"
#include "jetstream/timer.h"
#include "jetstream/work_list.h"
#include "store/disk.h"

namespace martlet::jetstream {

class CommitPath;
class Consumer;
class GroupMember;
class Inlet;
class RecentIds;
struct SharedReads;
class Stream;
class StreamOffload;

/// Work for many turns, of which it does a piece in each.
class Task {
 public:
  enum class Progress : uint8_t { kMore, kWaits, kDone };

  virtual ~Task() = default;
  /// After kWaits it calls Context::WantWork() when it can continue.
  virtual Progress Continue() = 0;
  /// Whether an upgrade in place waits for it, and fails if it goes on.
  virtual bool delays_upgrade() const { return true; }
  /// An upgrade is about to end it. One more Continue() follows, which can tell its client.
  virtual void Interrupt() {}
  /// The stream's leader has resigned, and has dropped the messages that its outbox held.
  virtual void OnResigned() {}
};

/// How soon a message is read again after the disk has refused it.
inline constexpr int64_t kReadRetryNs = kSecondNs;

/// How many steps (see EngineContext::steps) one kind of work may take before the others have a
/// turn: a few milliseconds.
inline constexpr uint64_t kSliceSteps = 8192;
/// For paging a block in.
inline constexpr uint64_t kLoadSteps = kSliceSteps / 2;

/// It belongs to a name in an account, so it is there before the stream is created and after it is
/// deleted. All that works with it runs in its turn (see Strand), and may wait for the disk there.
///
/// Thread: that of the engine.
struct Context {
  Context(EngineContext& its_engine, std::string its_account, std::string its_name);
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  const std::string account_name;
  const std::string name;

  // Shared with the other streams of the shard.
  EngineContext& engine;
  Host& host = engine.host;
  Interest& interest = engine.interest;
  store::Disk* const disk = engine.disk;
  base::Random& random = engine.random;
  const Settings& settings = engine.settings;
  uint64_t& steps = engine.steps;

  Timers timers{*this, engine.timers};
  Outbox outbox{*this};
  CommitPath* commits = nullptr;  // never null in a strand
  Stream* stream = nullptr;
  GroupMember* member = nullptr;  // in a cluster; the stream is there while this leads
  std::vector<std::unique_ptr<Task>> tasks;
  std::shared_ptr<StreamOffload> offload;  // null unless it uses a bucket

  WorkList<Consumer> ready;                // that may have something to deliver
  WorkList<Consumer> idle_consumers;       // whose inactive threshold may have passed
  WorkList<Consumer> unchecked_consumers;  // whose subscribers may have changed
  // With changes that are not in a file yet.
  WorkList<Consumer> urgent_consumers;   // a client waits until they are stored
  WorkList<Consumer> changed_consumers;  // the others
  WorkList<Consumer> logged_consumers;   // whose checkpoints end with changes
  /// Of the messages that earlier leaders have stored, from that sequence on. Null: there are none.
  const RecentIds* earlier_ids = nullptr;
  uint64_t earlier_ids_from = UINT64_MAX;
  /// The highest among the servers with its other replicas.
  base::MemoryLevel peer_memory_level = base::MemoryLevel::kEnough;
  /// Its replicas with disk space are no majority, because of others that are nearly full.
  bool peers_lack_disk = false;
  /// Whether waiting pull requests go into the entries of its group, for the next leader.
  bool records_pulls = false;
  WorkList<Consumer> changed_pulls;  // consumers whose requests have changed, and nothing else
  uint64_t changed_pulls_since = 0;  // on the clock of the timers
  /// Subscriptions that were made for a stream that is about to begin, by subject. A new Inlet
  /// takes one over, with the messages that are on their way to it.
  std::map<std::string, Inlet, std::less<>>* prepared_inlets = nullptr;
  /// The stream or its consumers have changed in a way that those who copy it must look at.
  bool followers_outdated = false;
  CommitPace pace;
  /// See ConsumerCheckpoint::SaveBeforeDeliveries().
  bool holds_deliveries = false;
  /// A survey waits until the stream knows the time of its first message.
  bool wants_first_time = false;

  /// The stream is on its way here, and takes only messages that are tagged for this cluster.
  bool awaits_move_tags = false;
  /// That tag; empty until it is needed. See subject/move_mark.h.
  std::string move_tag;
  uint64_t move_tag_number = 0;  // the StreamConfig::moves() for which it was made

  /// Of the pull request that has just got a message, and so is known to have a subscriber.
  std::string served_reply;
  /// Null until somebody needs it, and again whenever the strand takes more input.
  std::shared_ptr<SharedReads> shared_reads;
  /// Reused for the acks that are composed for each message.
  std::string text_buffer;

  /// Asks for a turn.
  void WantWork() {
    wants_work_ = true;
    if (!in_turn_ && engine.runnable.Add(runnable_)) host.WantWork();
  }
  /// Whether its turn has begun and waits, as seen from another fiber. Its stream may then be read
  /// without the disk, and nothing else.
  bool is_suspended() const { return (in_turn_ || engine.is_loading) && !is_current(); }
  /// Whether this is its turn.
  bool is_current() const;

  int64_t now() { return engine.now(); }
  /// For a time that is stored or shown.
  int64_t ReadClock() { return engine.ReadClock(); }
  /// Arms a timer for a time on the clock of now(). Timers have another clock, which stands still
  /// during a turn, so it may fire early: its handler must check the time.
  void ArmAt(Timer& timer, int64_t at_ns);
  /// 22 characters that no other call returns.
  std::string NewId();

  /// A link knows nothing of the messages that wait for a commit, so those are limited too.
  bool is_ahead_of_links() const {
    return std::cmp_greater(outbox.unsent_bytes(),
                            std::min(int64_t{4} << 20, settings.max_pending_bytes / 4));
  }
  /// False: AwaitsLink() is false for all subjects.
  bool MayAwaitLink() const { return is_ahead_of_links() || engine.link_turns.is_needed(); }
  /// Whether a message to this subject must wait for the route, gateway or leaf link that it takes.
  /// `wake` then fires when the sender should try again.
  bool AwaitsLink(std::shared_ptr<LinkSender>& sender, Timer& wake, AccountId account,
                  std::string_view subject, int64_t bytes);

  /// Sends a response. For the last argument see Outgoing.
  void Send(AccountId account, std::string_view subject, std::string_view headers,
            std::string_view body, bool may_precede_commit = false) {
    outbox.Send({.account = account,
                 .subject = subject,
                 .headers = headers,
                 .body = body,
                 .may_precede_commit = may_precede_commit});
  }

 protected:
  ~Context() = default;

  WorkList<Context>::Entry runnable_{*this};
  bool in_turn_ = false;
  bool wants_work_ = false;
};

/// A share of the turn, which begins with the construction.
class Slice {
 public:
  explicit Slice(const uint64_t& steps) : steps_(steps), end_(steps + Length()) {}
  explicit Slice(const Context& context) : Slice(context.steps) {}

  bool has_room() const { return steps_ < end_; }
  /// For work that must be done in one piece: if the slice is used up, other streams get a turn
  /// and a new slice begins.
  void YieldIfUsed() {
    if (has_room()) return;
    base::Fiber::Yield();
    end_ = steps_ + Length();
  }

 private:
  static uint64_t Length() { return base::SizeOf(base::Size::kSlice, kSliceSteps); }

  const uint64_t& steps_;
  uint64_t end_;
};

/// The steps that it takes to read or copy a message.
constexpr uint64_t StepsFor(size_t bytes) { return 1 + bytes / 512; }

/// A subscription of JetStream's own, for as long as this lives.
class Inlet {
 public:
  Inlet(Context& context, AccountId account, std::string_view subject, Handler handler)
      : Inlet(context.engine, account, subject, {handler, &context}) {}
  Inlet(EngineContext& engine, AccountId account, std::string_view subject,
        EngineContext::Receiver receiver);
  ~Inlet();
  Inlet(const Inlet&) = delete;
  Inlet& operator=(const Inlet&) = delete;

  /// Also for the messages that are queued.
  void Redirect(Handler handler);

 private:
  EngineContext& engine_;
  uint64_t subscription_ = 0;  // 0: none
};

}  // namespace martlet::jetstream
