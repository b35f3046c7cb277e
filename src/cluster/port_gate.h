// Decides by its address whether a server may enter a route or gateway port that has no login.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/events.h"

namespace martlet::cluster {

/// The servers that such a port expects. A host is a name or an address. A value.
struct Guests {
  std::vector<std::string> listed;  // hosts in the configuration
  /// Hosts, by the address of the server that has announced them. They count only while that
  /// address does, so servers cannot vouch for each other in a circle. Those of "" always count.
  std::map<std::string, std::vector<std::string>> announced;
  std::vector<std::string> connected;  // addresses, from which further connections may come
};

/// The form in which addresses are compared: IPv6 in its short form, and as IPv4 if it maps that.
std::string CanonicalAddress(const std::string& address);

/// Admits an address as soon as it is known. It refuses one only after all names have been looked
/// up again, and after an announcement that is on its way has had some time. A server whose
/// announcement takes longer gets in when it dials again.
///
/// Time:       milliseconds of a monotonic clock.
/// Bound:      kWaitingMax new connections; above that the oldest is refused. kNamesMax names, each
///             with one look-up at a time and in kLookUpGapMs, however many strangers come.
class PortGate {
 public:
  using Ticket = uint64_t;
  static constexpr size_t kWaitingMax = 256;
  static constexpr size_t kNamesMax = 1024;
  static constexpr uint64_t kLookUpGapMs = 500;
  /// An older answer admits nobody, since its address may belong to another host by now.
  static constexpr uint64_t kFreshMs = 1000;
  static constexpr uint64_t kHoldMs = 1000;
  /// After that, the last answers count for a name server that is silent.
  static constexpr uint64_t kHoldMaxMs = 3000;
  /// In this time an address is reported once, and at most kReportsMax of them are.
  static constexpr uint64_t kReportMs = 60'000;
  static constexpr size_t kReportsMax = 32;

  struct Verdict {
    Ticket ticket = 0;  // 0: of Review()
    std::string address;
    bool is_admitted = false;
    bool is_reported = false;  // a refusal that belongs in the log
  };
  struct Outcome {
    std::vector<Verdict> verdicts;
    std::vector<Resolve> lookups;  // each is answered with OnResolved()
  };

  void SetGuests(Guests guests);
  /// For a new connection. REQUIRES: `ticket` is not 0.
  void Ask(Ticket ticket, const std::string& address, uint64_t now_ms);
  /// For an address that has connections. That does not speak for it, also not in Ask() meanwhile.
  void Review(const std::string& address, uint64_t now_ms);
  void OnResolved(const Resolved& answer, uint64_t now_ms);
  /// Call it after each of those, and at NextTimer().
  Outcome Decide(uint64_t now_ms);
  /// UINT64_MAX: nobody waits.
  uint64_t NextTimer() const { return next_ms_; }
  bool has_waiting() const { return !waiting_.empty(); }
  /// Forgets those who wait.
  void Clear();

 private:
  struct Waiting {
    Ticket ticket;
    std::string address;  // as it was given
    std::string canonical;
    uint64_t since_ms;
  };
  struct Name {
    std::vector<std::string> addresses;
    DialId lookup = 0;  // that is under way
    bool is_answered = false;
    uint64_t asked_ms = 0;
    uint64_t answered_ms = 0;
    uint64_t answered_for_ms = 0;  // when the last answer was asked for
    bool is_wanted = true;
  };

  std::set<std::string> Expected(uint64_t now_ms, bool takes_stale) const;
  uint64_t LookedUpSince() const;
  void PlanLookUps(uint64_t now_ms, Outcome& outcome);
  bool IsToBeReported(const std::string& address, uint64_t now_ms);

  Guests guests_;  // with canonical addresses
  std::map<std::string, Name> names_;
  std::vector<Waiting> waiting_;  // the oldest first
  std::set<std::string> reviewed_;
  DialId last_lookup_ = 0;
  uint64_t next_ms_ = UINT64_MAX;
  std::set<std::string> reported_;
  uint64_t reports_until_ms_ = 0;
};

}  // namespace martlet::cluster
