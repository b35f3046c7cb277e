// JetStream: streams and consumers of all accounts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/account.h"
#include "jetstream/committer.h"
#include "jetstream/context.h"
#include "jetstream/host.h"
#include "jetstream/housekeeper.h"
#include "jetstream/message_queue.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_loader.h"
#include "json/writer.h"

namespace martlet::jetstream {

/// The figures for the monitor. Filled by the engine's thread.
struct Statistics {
  Usage usage;
  size_t accounts = 0;
  size_t streams = 0;
  size_t consumers = 0;
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t requests = 0;
  uint64_t errors = 0;
};

/// The level of detail for accounts. If no account is named, all are included.
struct Details {
  std::string_view account;
  bool streams = false;
  bool consumers = false;
  bool config = false;
};

struct AccountSettings {
  AccountId id = subject::kGlobalAccount;
  std::string name;
  const AccountLimits* limits = nullptr;  // borrowed for the call; null: it has no JetStream
};

/// Incoming messages are kept until Work(), which handles them in order, sends the answers, and
/// then lets the consumers deliver. So nothing is answered, and no consumer sees a message, before
/// it is stored.
///
/// No socket, no thread, no clock of its own: those are the host's.
///
/// Thread: one.
class Engine {
 public:
  /// `seed` is for random numbers. The host, the timers and the disk outlive it. Without a disk all
  /// streams are in memory. REQUIRES: store::Journal::Recover() has succeeded on the disk.
  Engine(Host& host, base::TimerWheel& timers, store::Disk* disk, uint64_t seed, Settings settings);
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  /// Sets all accounts, at the start and after a reload. One that loses JetStream, or is not listed
  /// any more, keeps its files; one that gains JetStream gets the streams that Load() has found.
  void SetAccounts(const std::vector<AccountSettings>& accounts);
  /// After a reload. The directory, the domain and the sync interval must not have changed.
  void SetSettings(Settings settings) { context_.settings = std::move(settings); }
  const Settings& settings() const { return context_.settings; }
  /// Takes the streams from the disk. Once, after the first SetAccounts().
  void Load();
  /// A message for a subscription that the host was asked for.
  void Take(uint64_t subscription, const Incoming& message);
  /// A client has subscribed to this filter, or unsubscribed.
  void OnInterestChanged(AccountId account, std::string_view filter);
  /// The same for any number of unknown filters.
  void OnInterestChanged() {
    interest_changed_ = true;
    context_.host.WantWork();
  }
  /// Handles the messages that have arrived. Asks the host for another turn if work remains.
  void Work();
  /// Sends a final status to the clients that wait for messages.
  void Stop();
  /// Syncs everything and removes the journal. Stop() does so too.
  void Flush();

  bool has_streams() const { return context_.streams > 0 || loader_.has_unloaded(); }
  size_t offline_streams() const { return context_.offline.size(); }
  bool disk_fails() const { return !context_.disk_failure.empty(); }
  Statistics Count() const;
  /// See Context::steps.
  uint64_t steps() const { return context_.steps; }
  /// Null unless it has JetStream.
  Account* FindAccount(std::string_view name) const;
  /// An array with the details of each account for /jsz.
  void Write(const Details& details, json::Writer& json) const;
  /// The offline streams that these names may refer to. Empty names select all.
  std::vector<OfflineStream> FindOffline(const std::string& account,
                                         const std::string& stream) const;
  /// Returns the error for /healthz, or an empty text if all exist. Empty names are not checked.
  std::string FindMissing(const std::string& account, const std::string& stream,
                          const std::string& consumer) const;

 private:
  class AccountApi;
  struct Destination {
    uint64_t subscription;
    AccountId account;
  };

  template <class Each>
  void ForEachStream(Each&& each) const;
  void Disable(Account& account);
  void HandleMessages();
  void DeleteInactive();
  std::string StoreFailure() const;
  void CheckInterest();
  void Deliver();
  void ContinueJobs();
  bool ContinueTasks();
  void CopySources();

  Context context_;
  Committer committer_{context_};
  Housekeeper housekeeper_{context_};
  std::map<std::string, std::unique_ptr<AccountApi>, std::less<>> accounts_;
  StreamLoader loader_{context_, [this](std::string_view name) { return FindAccount(name); }};
  MessageQueue<Destination, 4> input_;  // subject, reply, headers and body
  bool interest_changed_ = false;
  base::Timer retry_timer_ = base::Timer::Bind<&Engine::OnRetry>(this);

  void OnRetry() { context_.host.WantWork(); }
};

}  // namespace martlet::jetstream
