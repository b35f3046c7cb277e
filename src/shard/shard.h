// One data shard: a thread, a loop, its connections.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_set.h>
#include <absl/status/status.h>

#include "accounts/catalog.h"
#include "base/log.h"
#include "base/running_time.h"
#include "base/unique_fd.h"
#include "delivery/delivery.h"
#include "io/hangup_watch.h"
#include "io/loop.h"
#include "monitor/snapshot.h"
#include "session/departures.h"
#include "session/interest/imports.h"
#include "session/interest/local_interest.h"
#include "session/output_watch.h"
#include "session/shard_context.h"
#include "session/system/barriers.h"
#include "session/system/system_requests.h"
#include "session/trace/tracer.h"
#include "shard/client/admission.h"
#include "shard/client/arrivals.h"
#include "shard/client/clients.h"
#include "shard/client/placement.h"
#include "shard/client/steering.h"
#include "shard/connection.h"
#include "shard/control_messages.h"
#include "shard/peer/api_relay.h"
#include "shard/peer/gateways.h"
#include "shard/peer/routes.h"
#include "shard/policy/affinity.h"
#include "shard/policy/batch_policy.h"
#include "shard/policy/reply_spin_policy.h"
#include "shard/policy/resource_watch.h"
#include "shard/policy/trimmer.h"
#include "shard/policy/tuning.h"
#include "shard/policy/turn_watch.h"
#include "shard/resolver_port.h"
#include "shard/shard_handover.h"
#include "shard/snapshots.h"
#include "shard/stream/account_hints.h"
#include "shard/stream/drop_report.h"
#include "shard/stream/stream_port.h"

namespace martlet::session {
class MqttService;
}  // namespace martlet::session

namespace martlet::shard {

/// The data that all shards of a server share. The server owns it and outlives them.
struct Shared {
  subject::SubjectIndex& index;
  delivery::Interconnect& interconnect;
  Placement& placement;
  base::Log& log;
  const session::ServerSettings& settings;
  const Tuning tuning;
  /// When the server was started, by the monotonic clock: timers and random numbers begin there.
  const uint64_t start_ns;
  std::vector<io::Waker> wakers;  // by member; complete before the first shard runs
  /// By shard; complete before the first one runs, and there until all have ended.
  std::vector<const delivery::ShardStats*> stats;
  /// The limit for all outputs together: max_pending_total.
  uint64_t output_bytes_max = UINT64_MAX;
  OpenDisk open_disk;
  std::unique_ptr<jetstream::Directory> streams;  // null without JetStream
  /// JetStream begins when the cluster has decided that it is to run here.
  bool streams_wait = false;
  cluster::StoreRecord store_record = {};   // at the start
  cluster::Ownership store_ownership = {};  // the same
  /// By stream shard, and then by shard with connections; empty unless JetStream runs in a cluster.
  std::vector<FrameLanes> frame_lanes = {};
  /// Stream shards set it before they send an offer; the control shard reads it for each accept.
  std::atomic<uint64_t> expects_raft_until_ns = 0;

  // Set before the first shard runs, and only if there are tuning options.
  std::unique_ptr<Steering> steering;  // null: connections are placed by load
  std::vector<monitor::TuningOutcome> tuning_outcomes;
  size_t cpus = 0;  // of all threads together, which no single thread's mask shows then

  auth::ServerIdentity identity = {};
  /// When the first binary of this process began to serve: upgrades do not change it.
  uint64_t first_start_ns = start_ns;
  /// Complete before the first shard runs, which begins with them.
  accounts::Changes first_accounts = {};
  /// The control shard's, once the server runs.
  accounts::Catalog catalog{[&names = interconnect.accounts()](std::string_view name) {
    return names.NumberOfDefined(name);
  }};
  /// Null without gateways.
  std::shared_ptr<session::SharedGateways> gateways = Gateways::MakeShared(settings.options);
};

/// Runs one shard. Everything in it belongs to the thread that calls Open() and Run().
///
/// One turn: records of other shards, completions (within the tuning's budget), timers; publish
/// ring tails and wake sleepers; settle every touched connection (one send each); announce
/// quiescence; then spin, or sleep in one enter.
///
/// Order that must hold: ring tails are published before any send of the turn is started, so that a
/// PONG never overtakes the messages it vouches for.
class Shard {
 public:
  /// On the shard's thread, which is pinned to the CPU of `seat`.
  Shard(unsigned id, Seat seat, Shared& shared);
  ~Shard();
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;

  /// Creates the loop, on the shard's thread. Sets the options that depend on the tuning.
  absl::Status Open(io::LoopOptions options, std::string* fallback_reason);
  /// The same with an existing loop.
  void Open(std::unique_ptr<io::Loop> loop) { loop_ = std::move(loop); }
  /// Runs until kStop has arrived and all connections are gone. `begun` is called before the first
  /// turn, as soon as other shards need not wait for this one.
  void Run(const std::function<void()>& begun = {});
  /// For the import of the previous binary's state, between Open() and Run().
  ShardHandover& handover() { return handover_; }

  // For connections and the listeners.
  io::Loop& loop() { return *loop_; }
  session::ShardContext& context() { return context_; }
  uint64_t now_ms() const { return now_ns_ / 1'000'000; }
  void ResumeLater(Connection& connection) { resume_.push_back(&connection); }
  /// Runs the task on another thread, then calls FinishTask() if the connection still exists.
  void Offload(Connection& connection, std::shared_ptr<transport::Layer::Task> task);
  /// Whether so many connections wait that some may need several turns.
  bool ManyAwaitTurns() const { return resume_.size() > 4; }
  /// It has more to send than one turn gives it.
  void SettleLater(Connection& connection) { settle_.push_back(&connection); }
  const Tuning& tuning() const { return shared_.tuning; }
  /// Whether connections are to send with a system call each, rather than with requests of the
  /// loop's: see kOwnSendsMax.
  bool sends_itself() const { return sends_itself_; }
  /// A client closes; it is still in the books.
  void RecordClosed(const session::ClientSession& client) { snapshots_.Remember(client); }
  void RecordClosed(const session::GatewaySession& link) { snapshots_.Remember(link); }
  void ReapLater(Connection& connection) { gone_.push_back(&connection); }
  /// Takes ownership of a new connection of any kind.
  void Own(Connection* connection) { connections_.insert(connection); }
  /// Sends a notice to the control shard.
  void Tell(delivery::RecordKind kind);
  Admission& admission() { return admission_; }
  Routes& routes() { return routes_; }
  Gateways& gateways() { return gateways_; }
  std::array<PeerLinks*, 2> peer_links() { return {&routes_, &gateways_}; }
  ApiRelay& api_relay() { return api_relay_; }
  /// For so long, a connection to the route port may be one for a stream shard.
  void ExpectRaftConnection(std::chrono::nanoseconds time) {
    shared_.expects_raft_until_ns =
        base::MonotonicNanoseconds() + static_cast<uint64_t>(time.count());
  }
  io::HangupWatch& hangups() { return hangups_; }
  Arrivals& arrivals() { return arrivals_; }

  /// Runs a function and measures it. Only for rare work, where reading the clock twice does not
  /// matter: see TurnWatch.
  template <class Act>
  void Measured(delivery::Labour labour, Act&& act) {
    const uint64_t began_ns = loop_->Now();
    act();
    turn_watch_.Add(labour, loop_->Now() - began_ns);
  }

 private:
  friend ShardHandover;

  // The time that clients get at shutdown to read their last bytes.
  static constexpr uint64_t kStopPatienceMs = 800;
  static constexpr uint64_t kNanosecondsPerTick = 1'000'000;  // of the timer wheel

  bool reads_rings() const { return streams_ == nullptr || streams_->takes_input(); }
  bool streams_lag() const { return streams_ != nullptr && streams_->holds_control(); }
  bool StreamsMayStop() const { return streams_ == nullptr || streams_->AgreesToStop(); }
  bool has_frames() const {
    return streams_ != nullptr ? streams_->has_frames() : routes_.has_frames();
  }

  // shard.cpp
  void Begin();
  void Turn();
  void ReadInput();
  void FireTimers();
  void ChooseReceiveCap();
  void PublishAndWake();
  void WakeIfAsleep(unsigned member);
  void ResumePaused();
  void SettleTouched();
  void Reap();

  // shard_wait.cpp
  void Wait();
  bool HasInput() const;
  int64_t TimeUntilDue() const;
  int64_t SpinBudget(bool awaits_reply) const;
  bool Spin(uint64_t idle_since_ns, int64_t patience_ns, uint64_t due_ns);
  void Sleep(int64_t timeout_ns);
  bool PollsCard();
  void PollCard(uint64_t due_ns);
  void MeasureBusy(uint64_t waited_ns);
  void JudgeSpinning();
  void WatchTurn();
  void MeasureTurn();
  TurnWatch::Clocks Clocks() const;
  void ReportTurn(const TurnWatch::LongTurn& turn);

  // shard_records.cpp
  void DrainInbound();
  void DrainControl();
  void OnRecord(std::span<const char> record);
  void Perform(const RouteActionRecord& record);
  void OnTaskDone(const LayerTaskRecord& record);
  void TakeSettings(const SettingsRecord& record);
  void TakeAccounts(const AccountsRecord& record);
  void OnAccountLookedUp(const session::AccountLookupRecord& record);
  void TellSettingsTaken();
  void AnswerSnapshot(const SnapshotRecord& record);
  void BeginStop();
  bool AreClientsGone() const;
  void TellClientsGone();
  void StopRoutes();
  void OnStopPatience();

  const unsigned id_;
  Shared& shared_;
  std::unique_ptr<io::Loop> loop_;  // outlives all holders of its receive buffers
  session::ShardContext context_;
  delivery::Delivery delivery_;
  session::LocalInterest interest_;
  session::Imports imports_{context_};
  session::Barriers barriers_;
  session::Departures departures_;
  session::OutputWatch output_watch_;
  session::Tracer tracer_{context_};
  Clients clients_;
  Routes routes_;
  Gateways gateways_{*this, shared_.gateways.get()};
  Snapshots snapshots_;
  session::SystemRequests system_requests_;
  ResolverPort resolver_port_{context_};
  AccountHints account_hints_{context_, [this](const session::AccountLookup& lookup) {
                                clients_.OnAccountLookedUp(lookup);
                              }};
  ApiRelay api_relay_;
  std::unique_ptr<StreamPort> streams_;         // only on a stream shard
  std::unique_ptr<session::MqttService> mqtt_;  // only with an MQTT port, and not on a stream shard
  DropReport drops_{context_};
  Trimmer trimmer_;
  Arrivals arrivals_;
  io::HangupWatch hangups_;
  ShardHandover handover_{*this};
  absl::flat_hash_set<Connection*> connections_;  // owned
  std::vector<Connection*> resume_;
  std::vector<Connection*> settle_;
  std::vector<delivery::Session*> settling_;              // a member, so that no turn allocates
  absl::flat_hash_map<uint64_t, Connection*> offloaded_;  // that wait for a task, by its number
  uint64_t last_task_ = 0;
  std::vector<Connection*> gone_;
  std::vector<io::Waker> sleepers_;  // of one PublishAndWake()
  bool settings_taken_ = false;      // reported at the end of the turn
  bool has_begun_ = false;
  bool stopping_ = false;
  bool clients_gone_told_ = false;
  bool routes_stop_ = false;
  bool sends_itself_ = true;
  uint64_t settled_bytes_ = 0;  // of the output, when the last turn began to send
  bool draining_ = false;       // guards against draining from within

  uint64_t measured_copies_ = 0;   // of messages, before this turn
  uint64_t forwarded_copies_ = 0;  // in this turn, of messages from other shards
  TurnWatch turn_watch_;
  SpinPolicy spin_policy_;
  BatchPolicy batch_policy_;
  ReplySpinPolicy reply_spin_policy_;
  bool has_woken_shard_ = false;  // since the last wait
  uint64_t busy_poll_ns_ = 0;     // 0: the loop does not poll the card
  ResourceWatch resources_;
  Admission admission_{id_, *this, shared_.placement, resources_};
  uint64_t now_ns_ = 0;  // at the beginning of the turn
  base::RunningTime running_{0};
  uint64_t waited_ns_ = 0;  // since measured_since_ns_
  uint64_t measured_since_ns_ = 0;
  base::Timer stop_timer_ = base::Timer::Bind<&Shard::OnStopPatience>(this);
};

}  // namespace martlet::shard
