// What the clients and the faults of a run have in common.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "deployment.h"
#include "excuses.h"

namespace martlet::simulator {

enum class Faults : uint8_t {
  kNone,
  kPlanned,  // which clients must not notice
  kOne,      // failure at a time, of one member of three or more: the others must cope at once
  kAll,
};

inline constexpr auto kFaultNames = std::to_array<const char*>({"none", "planned", "one", "all"});

enum class Failure : uint8_t { kAny, kOutage, kCutLink, kSlowLinks };

inline constexpr Time kClockJumpMax = 10 * kSecond;

struct World {
  struct Stream {
    std::string name;
    std::string fields;  // of its configuration
    Time created_at = 0;

    std::string Config(int replicas) const {
      return R"({"name":")" + name + R"(","num_replicas":)" + std::to_string(replicas) + "," +
             fields + "}";
    }
  };

  World(Chance chance, Faults its_faults, bool uses_jwts, Shape its_shape, int stores_min)
      : deployment(chance.Fork(), uses_jwts, its_shape, stores_min),
        shape(its_shape),
        faults(its_faults) {
    if (faults == Faults::kPlanned && deployment.all == deployment.home &&
        deployment.home.size() > 1 && chance.OneIn(3))
      without_clients = chance.Pick(deployment.home);
    if (faults != Faults::kOne) return;
    victim = chance.Pick(deployment.home);
    failure = chance.Pick({Failure::kOutage, Failure::kOutage, Failure::kOutage, Failure::kCutLink,
                           Failure::kSlowLinks});
  }

  bool has_failures() const { return faults >= Faults::kOne; }
  /// docs/failures.md: after a power cut, "the sequences of messages that were not acknowledged may
  /// stay unused". Replicas take theirs from the Raft log.
  bool MayHaveGaps() const {
    return deployment.home.size() == 1 &&
           (HasOccurred(Cause::kPowerCut) || HasOccurred(Cause::kTornCommit));
  }
  /// docs/guarantees.md: "A delivery that needs an ack is replicated before it is sent". A single
  /// server does not sync it, and a leaf node that reconnects can get it again.
  bool MayRepeatCounts() const {
    return has_failures() && (deployment.home.size() == 1 || !deployment.leaves.empty());
  }
  /// Whether it is a member that only ever loses one other. Other regions may answer through that.
  bool IsSpared(const Node& node) const {
    return failure == Failure::kOutage && deployment.regions.empty() && &node != victim &&
           std::ranges::count(deployment.home, &node) > 0;
  }

  /// Whether no failure can have touched what began at that time. All guarantees then hold.
  bool IsCalmSince(Time time) const { return time >= calm_from; }
  /// The same for something that was over within a few seconds.
  bool WasCalmAt(Time time) const {
    return IsCalmSince(time) || time + 3 * kSecond < first_failure;
  }
  bool is_busy() const { return (Now() >= busy_from && Now() < busy_until) || Now() < hurry_until; }
  bool is_running() const { return Now() < ends_at; }

  /// Clients are also busy from now on for so long, once their present pauses are over.
  void StayBusy(Time time) { hurry_until = std::max(hurry_until, Now() + time); }

  /// Between two steps of a client. Most steps come around a fault, where they find the most.
  Time ThinkTime(Chance& chance) const {
    if (is_busy()) return chance.Spread(50 * kMicrosecond, 30 * kMillisecond);
    const Time time = chance.Between(kMillisecond, kSecond);
    return Now() < busy_from ? std::min(time, busy_from - Now()) : time;
  }

  int PickReplicas(Chance& chance) const {
    const int wanted = without_clients != nullptr || victim != nullptr
                           ? chance.Pick({3, 5})
                           : chance.Pick({1, 2, 3, 3, 3, 5});
    return std::min(wanted, static_cast<int>(deployment.home.size()));
  }
  const char* PickStorage(Chance& chance) const {
    // docs/guarantees.md: a memory stream lasts "while a majority stays up".
    return chance.OneIn(4) && faults != Faults::kAll ? R"("storage":"memory")"
                                                     : R"("storage":"file")";
  }
  Node& PickNode(Chance& chance, const std::vector<Node*>& nodes) const {
    for (;;) {
      if (Node* const node = chance.Pick(nodes); node != without_clients && !node->is_gone)
        return *node;
    }
  }

  Deployment deployment;
  const Shape shape;
  const Faults faults;
  /// For Faults::kOne.
  Node* victim = nullptr;
  Failure failure = Failure::kAny;
  /// Since when it has that failure now.
  Time failing_since = kNever;
  /// The leader that was last cut off, while it is.
  const Host* chased = nullptr;
  bool is_upgrading = false;
  bool uses_bucket = false;
  bool runs_unsynced = false;  // see RunUnsynced()
  /// Workloads also do what is known to lose or double messages.
  /// Between regions. Each ends the waiting pull requests of its stream.
  std::set<std::string, std::less<>> moved_streams;
  /// Its restarts count as planned.
  Node* without_clients = nullptr;
  /// For the operator's step-downs and scaling.
  std::vector<Stream> streams;
  int64_t short_lived_streams = 0;
  /// Clients Wake() these at each answer, and at each that confirms a change by the API.
  char answered = 0;
  char changed = 0;
  int64_t requests = 0;
  int64_t excusable_requests = 0;
  Time first_failure = kNever;
  Time last_failure = 0;  // of the victim
  Time killed_at = kNever;
  Time frozen_since = kNever;
  Time calm_from = 0;
  Time busy_from = 0;
  Time busy_until = 0;
  Time hurry_until = 0;
  Time ends_at = kNever;
};

/// Threads for clients. Each gets its own choices.
class Tasks {
 public:
  explicit Tasks(Chance& chance) : chance_(chance.Fork()) {}

  void Start(std::function<void(Chance&)> run) {
    threads_.push_back(StartThread(
        nullptr, [body = std::move(run), own = chance_.Fork()]() mutable { body(own); }));
  }
  void JoinAll() {
    for (Thread* const thread : std::exchange(threads_, {})) Join(thread);
  }

 private:
  Chance chance_;
  std::vector<Thread*> threads_;
};

}  // namespace martlet::simulator
