// Answers the requests of the system account, and publishes the events about this server.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/status/status.h>

#include "control/monitoring/account_events.h"
#include "control/monitoring/inquiries.h"
#include "handover/fields.h"
#include "ops/upgrade_command.h"
#include "session/system/system_requests.h"

namespace martlet::control {

class Upgrader;

/// Hands them to the endpoints of the monitoring port, which may be closed, and the answers back to
/// the shard that publishes them.
///
/// Thread: the control shard's.
/// Bound:  that of session::SystemRequests, and kReloadsWaitingMax. Any user can ask about its own
///         account, so such requests wait here and leave most of the room in Inquiries to
///         operators.
class SystemDesk {
 public:
  /// `reload` is called for a request to reload the configuration. `upgrader` is borrowed, and may
  /// be set later.
  SystemDesk(Inquiries& inquiries, base::TimerWheel& timers, delivery::ShardOutbox& outbox,
             std::function<void()> reload, const std::unique_ptr<Upgrader>& upgrader);
  ~SystemDesk();

  /// Takes ownership of the request.
  void OnRequest(const session::SystemRequestRecord& record);
  /// A request to reload is answered with the result of the first reload that begins after it.
  void OnReloadBegins();
  void OnReloadEnds(const absl::Status& result);
  void OnLameDuck() { Announce("LAMEDUCK"); }
  /// A nats-server counts the servers whose STATSZ it has seen, and tools expect that many answers.
  /// So for a newcomer the events start again at short intervals, until its routes carry them.
  void OnRemotes(size_t remotes);
  void OnClientsChanged(delivery::Account& account) {
    if (!is_closed_) account_events_.OnChanged(account);
  }
  /// An answer that names this server, with the JSON `value` as its `member`. Its cost does not
  /// depend on the number of accounts.
  std::string Envelope(std::string_view member, std::string_view value);
  /// Before the shards are told to stop.
  void Close();

  /// For an upgrade, of which no event tells: it still answers requests, but begins nothing itself.
  void Suspend();
  /// After a cancellation, or after Import().
  void Resume();
  bool is_idle() const {
    return questions_.empty() && of_accounts_.empty() && account_events_.is_idle();
  }
  /// With the requests that have no answer yet. The next binary performs them from the beginning.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  class Question;
  static constexpr size_t kReloadsWaitingMax = 256;
  static constexpr size_t kOfAccountsMax = 4;
  static constexpr uint64_t kStatszMs = 10'000;
  using Request = std::unique_ptr<session::SystemRequest>;

  void Perform(Request request);
  void PerformOfAccounts();
  void PerformUpgrade(Request request);
  /// One that nobody has sent, with an event's subject as its reply.
  Request Unasked(std::string_view event) const;
  void Announce(std::string_view event);
  void OnNewcomer();
  void OnStatszTimer();
  void StartTimers();
  void PublishConns(const std::string& account, const monitor::Summary& summary,
                    const monitor::ServerSnapshot& server);
  void Answer(Request request, std::string answer);
  void ExportUnanswered(handover::Writer& out) const;

  Inquiries& inquiries_;
  base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  const std::function<void()> reload_;
  const std::unique_ptr<Upgrader>& upgrader_;
  ops::UpgradeReservation reservation_;
  uint64_t sequence_ = 0;
  uint64_t statsz_ms_ = kStatszMs;
  size_t remotes_ = 0;
  absl::flat_hash_map<const Question*, std::unique_ptr<Question>> questions_;
  std::vector<std::unique_ptr<session::SystemRequest>> reloads_waiting_;
  std::vector<std::unique_ptr<session::SystemRequest>> reloads_running_;
  std::deque<Request> of_accounts_;  // that wait
  std::vector<Request> inherited_;   // until Resume()
  size_t of_accounts_running_ = 0;
  bool is_closed_ = false;
  bool is_suspended_ = false;
  bool owes_statsz_ = false;
  AccountEvents account_events_;
  base::Timer of_accounts_timer_ = base::Timer::Bind<&SystemDesk::PerformOfAccounts>(this);
  base::Timer statsz_timer_ = base::Timer::Bind<&SystemDesk::OnStatszTimer>(this);
};

}  // namespace martlet::control
