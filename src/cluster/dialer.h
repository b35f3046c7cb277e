// Attempts to reach other servers: name look-ups, choice of addresses, delays after failures.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/url.h"
#include "cluster/alarms.h"
#include "cluster/events.h"
#include "cluster/exported_values.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// A server to be reached, and the reason.
struct Target {
  base::Url url;
  bool configured = false;  // an explicit route, tried as long as it is configured
  std::string account;      // for a connection dedicated to this account
  int64_t gossip_mode = proto::kGossipDefault;
  bool first = true;        // false: again, after a connection was lost
  bool quiet = false;       // log failures only at debug level
  bool left = false;        // the peer closed the last connection itself
  uint64_t early_ends = 0;  // consecutive connections that ended at once
  std::string sought;       // server id, if known
  std::string told_by;      // server id of the peer whose gossip named this server
};

void ExportTarget(const Target& target, handover::Writer& out);
Target ImportTarget(handover::Reader& in);

/// Returns a target for the known server `id`. Both sides may have learnt of other servers
/// meanwhile, and no third server announces the new connection, so it takes part in all gossip.
inline Target SeekAgain(base::Url url, std::string id) {
  return {.url = std::move(url),
          .account = {},
          .gossip_mode = proto::kGossipOverride,
          .quiet = true,
          .sought = std::move(id)};
}

/// Runs one loop of attempts for each address and account. A second loop would only create
/// duplicate connections. Every attempt of a loop has its own id.
///
/// Source:     docs/internals/spec/cluster-behaviour.md section 2; reference connectToRoute,
/// getRandomIP.
class Dialer {
 public:
  using Actions = std::vector<Action>;
  struct Reached {
    Target target;
    Endpoint remote;
  };

  /// All arguments are borrowed. `dedicated` are the accounts that may have their own connections.
  Dialer(const Settings& settings, const std::set<std::string>& dedicated, base::Random& random)
      : settings_(settings), dedicated_(dedicated), random_(random) {}

  /// Returns false if there is already a loop for this target. That loop then makes its next
  /// attempt within `delay_ms`, and counts as configured if `target` does.
  bool Start(Target target, uint64_t delay_ms, uint64_t now_ms, Actions& out);
  void OnResolved(const Resolved& event, uint64_t now_ms, Actions& out);
  /// Returns nothing if the attempt was abandoned.
  std::optional<Reached> OnDialed(DialId dial);
  void OnDialFailed(const DialFailed& event, uint64_t now_ms, Actions& out);
  void OnTimer(uint64_t now_ms, Actions& out);
  uint64_t NextTimer() const { return waiting_.next(); }
  /// Ends all loops except those for configured routes.
  void ForgetGossip(Actions& out);
  void Stop(Actions& out);

  /// Abandons the attempts, and begins no more. Their loops, and all that start from now on, are
  /// due at once after Resume().
  void Suspend(uint64_t now_ms, Actions& out);
  void Resume() { suspended_ = false; }
  bool suspended() const { return suspended_; }
  void Export(handover::Writer& out) const;
  /// Leaves it suspended.
  void Import(handover::Reader& in, const TimeShift& times);
  void ExportAddresses(handover::Writer& out) const;
  void ImportAddresses(handover::Reader& in);

  bool IsConfigured(const base::Url& url) const;
  /// Whether the host of a configured route is `ip`, or had that address at its last look-up.
  bool HasAddress(const base::Url& url, const std::string& ip) const;
  /// Whether the last look-up of a configured route found only addresses of this server.
  bool LeadsHere(const base::Url& url) const;
  /// The same, or it has such an address instead of a name.
  bool IsOwnRoute(const base::Url& url) const;
  bool IsOwn(const Endpoint& address) const;
  bool IsDialing(const base::Url& url, const std::string& account) const {
    return loops_.contains(Key(url, account));
  }
  /// A target that is no longer tried, and the duration of the last attempt.
  struct GivenUp {
    Target target;
    uint64_t took_ms;
  };
  /// Removes the targets that were given up and returns them.
  std::vector<GivenUp> TakeGivenUp() { return std::exchange(given_up_, {}); }
  struct Failure {
    Target target;
    std::string error;
  };
  /// The same for all attempts that have failed.
  std::vector<Failure> TakeFailures() { return std::exchange(failures_, {}); }

 private:
  struct Loop {
    Target target;
    uint64_t failures = 0;
    uint64_t delay_ms = 1000;
    uint64_t due_ms = 0;    // while it is waiting
    uint64_t began_ms = 0;  // start of the last attempt
    bool leads_here = false;
    DialId dial = 0;  // 0: it is waiting
    Endpoint to;      // after the look-up
  };
  using Loops = std::map<std::string, Loop>;

  static std::string Key(const base::Url& url, const std::string& account);
  void Try(Loops::iterator at, uint64_t now_ms, Actions& out);
  void ConnectTo(Loops::iterator at, Endpoint to, Actions& out);
  void Fail(Loops::iterator at, const std::string& error, uint64_t now_ms, Actions& out);
  void Wait(Loops::iterator at, uint64_t delay_ms, uint64_t now_ms);
  void LookAgain(Loops::iterator at, uint64_t now_ms);
  void RememberAddresses(const base::Url& url, const std::vector<Endpoint>& addresses);
  void End(Loops::iterator at);
  bool IsAllowed(const Target& target, Actions& out) const;
  bool ToBeReported(const Loop& loop) const;
  Loops::iterator Find(DialId dial);

  const Settings& settings_;
  const std::set<std::string>& dedicated_;
  base::Random& random_;
  Loops loops_;
  std::map<std::string, std::vector<std::string>> addresses_;  // of configured routes, by host
  std::map<DialId, std::string> dials_;
  Alarms<std::string> waiting_;
  std::vector<GivenUp> given_up_;
  std::vector<Failure> failures_;
  DialId last_dial_ = 0;
  bool suspended_ = false;
};

}  // namespace martlet::cluster
