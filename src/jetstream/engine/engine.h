// JetStream on one shard: its share of the streams of all accounts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/account.h"
#include "jetstream/api/monitor_report.h"
#include "jetstream/directory.h"
#include "jetstream/engine/account_api.h"
#include "jetstream/engine/input_router.h"
#include "jetstream/engine/stream_loader.h"
#include "jetstream/engine_context.h"
#include "jetstream/host.h"
#include "jetstream/journal_keeper.h"
#include "jetstream/settings.h"
#include "jetstream/strands.h"
#include "jetstream/upgrade/engine_handover.h"

namespace martlet::jetstream {

/// Owns the accounts and streams of one shard from their loading to their closing, and gives the
/// streams their turns in Work(). No function waits for the disk, except Load().
///
/// No socket, no thread, no clock of its own: those are the host's.
///
/// Thread: one.
class Engine {
 public:
  /// `seed` is for random numbers. The host, the timers, the disk and the directory outlive it.
  /// Without a disk all streams are in memory. REQUIRES: store::Journal::Recover() has succeeded.
  Engine(Host& host, base::TimerWheel& timers, store::Disk* disk, uint64_t seed, Settings settings,
         Directory& directory, unsigned shard);
  /// REQUIRES: no stream waits for the disk.
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  /// Sets all accounts, and removes those that are not listed.
  void SetAccounts(const std::vector<AccountSettings>& accounts);
  /// Adds or changes one, at a cost that follows its own streams. One that loses JetStream keeps
  /// its files; one that gains JetStream gets the streams that Load() has found.
  void SetAccount(const AccountSettings& settings);
  /// It loses JetStream and its API. One from a JWT may come back, so it is asked for again if it
  /// has streams, and keeps those in memory too.
  void RemoveAccount(AccountId id);
  /// After a reload. The directory, the domain and the sync interval must not have changed.
  void SetSettings(Settings settings);
  const Settings& settings() const { return context_.settings; }
  /// It changes when another cluster turns out to have the same one.
  void set_ack_mark(uint32_t mark) { context_.settings.ack_mark = mark; }
  /// Takes its streams from the disk. Once, after the first SetAccounts(). If it runs on a fiber,
  /// Work(), SetServers() and OnFrame() must wait for its end.
  void Load();

  /// From now on the cluster places and replicates the streams, also those that are here already.
  /// Once: before Load() if the store is a member's, else at any time. On each shard.
  /// REQUIRES: raft::IsAvailable().
  void Join(const Membership& membership);
  /// The other members that there is a route to.
  void SetServers(const std::vector<uint64_t>& servers);
  /// What another server has given to Host::SendFrame(). The bytes are not trusted.
  void OnFrame(std::string_view frame);
  /// See raft::Node.
  void OnCongested(uint64_t server);
  /// For lame duck mode: lets other servers lead from now on.
  void HandOver();
  /// Whether a stream is on its way to or from this server.
  bool has_transfers() const;
  /// See Host::HasPassed().
  void OnFencePassed();
  /// The accounts, sorted, that have lost their hub on this server and ask for
  /// `jetstream_cluster_migrate`. Their leaders move to members that have not, if there are any.
  void SetCutOff(std::vector<std::string> accounts) { context_.cut_off = std::move(accounts); }

  /// A message for a subscription that the host was asked for. If its stream is far behind, the
  /// sender is paused. Returns false if it is dropped instead: see Sender::may_be_dropped.
  bool Take(uint64_t subscription, const Incoming& message, const Sender& sender = {}) {
    return input_.Take(subscription, message, sender);
  }
  /// For a trace: calls `done` in a later Work() with what Take() would do with the message now.
  /// False: the subscription is not that of a stream.
  bool TryPublish(uint64_t subscription, const Incoming& message, Strand::OnTrial done) {
    return input_.TryPublish(subscription, message, std::move(done));
  }
  /// So much is queued that the host should bring no more, unless the disk hangs.
  bool is_full() const { return strands_.is_full(); }
  /// A client has subscribed to this filter, or unsubscribed.
  void OnInterestChanged(AccountId account, std::string_view filter) {
    context_.OnInterestChanged(account, filter);
  }
  /// The same for a subscription of this engine, which the engines of all shards hear of.
  void ShareInterestChange(AccountId account, const std::string& filter);
  /// The same for any number of unknown filters.
  void OnInterestChanged();
  /// What other shards have posted. Work() does it too, but messages may rely on it earlier.
  void TakeCalls();
  /// Asks the host for another call if work remains.
  void Work();

  /// Sends a final status to the clients that wait for messages.
  void Stop();
  /// Whether the streams have done what SetAccounts() and Stop() have asked of them.
  bool is_settled() const;
  /// Ends all work: syncs everything and removes the journal. Call Work() until is_closed().
  void Close();
  bool is_closed() const;

  EngineHandover& handover() { return handover_; }

  /// Calls `done` in a later Work().
  void MakeReport(ReportRequest request, std::function<void(Report)> done);
  /// See EngineContext::steps.
  uint64_t steps() const { return context_.steps; }
  /// Null unless it has JetStream.
  Account* FindAccount(std::string_view name) const;

 private:
  /// So many accounts never idle: their memory does not matter.
  static constexpr size_t kAwakeAccountsMin = 64;
  static constexpr uint64_t kWakingMs = 2000;

  void OnFullLink(const Incoming& message);
  void Subscribe(AccountApi& api);
  void Wake();
  void OnWoken();
  void Disable(Account& account, bool keeps_memory);
  void CloseStream(Strand& strand);
  void CloseJournal();
  void WantReplicas();

  EngineContext context_;
  Strands strands_{context_};
  JournalKeeper keeper_{context_};
  WorkList<AccountApi> to_wake_;
  WorkList<AccountApi> waking_;        // since the timer was armed
  WorkList<AccountApi> waking_first_;  // from before that
  base::Timer waking_timer_ = base::Timer::Bind<&Engine::OnWoken>(this);
  std::map<std::string_view, std::unique_ptr<AccountApi>> accounts_;  // by their own names
  AccountsById accounts_by_id_;
  InputRouter input_{context_, strands_, accounts_by_id_, to_wake_};
  size_t enabled_ = 0;
  StreamLoader loader_{context_};
  EngineHandover handover_{context_};
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<Supercluster> supercluster_;
  std::optional<Inlet> full_links_;
  base::Timer replicas_timer_ = base::Timer::Bind<&Engine::WantReplicas>(this);
  bool is_loaded_ = false;
  bool stops_ = false;
  size_t unsettled_ = 0;  // streams that have not followed SetAccounts() or Stop() yet
  size_t unclosed_ = 0;
  bool closed_ = false;
};

}  // namespace martlet::jetstream
