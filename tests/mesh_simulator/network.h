// A simulated network with faults.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "time_line.h"

namespace martlet::sim {

using WireId = uint64_t;

/// The unit of transmission.
struct Packet {
  enum class Kind : uint8_t { kLine, kFin, kReset };
  Kind kind = Kind::kLine;
  std::string line;
  bool compressed = false;
};

/// Counters of sent lines.
struct Traffic {
  uint64_t interest = 0;
  uint64_t messages = 0;  // all others
  uint64_t bytes = 0;     // of those
};

/// Connections between numbered hosts. As with TCP, bytes in each direction stay in order, are
/// delayed, wait while the path is blocked, and are never lost while the connection exists.
class Network {
 public:
  /// The events of a host. `side` is 0 for the host that connected.
  struct Host {
    virtual ~Host() = default;
    virtual bool IsListening() const = 0;
    /// Whether the machine is running. If only the process has ended, packets are refused; without
    /// a machine there is no answer.
    virtual bool IsPowered() const = 0;
    virtual void OnAccepted(WireId wire, int from) = 0;
    virtual void OnPacket(WireId wire, int side, Packet packet) = 0;
  };
  enum class DialResult : uint8_t { kConnected, kRefused, kTimedOut };

  Network(TimeLine& time, base::Random& random) : time_(time), random_(random) {}

  void Add(Host& host) { hosts_.push_back(&host); }

  /// Calls `done` once, within a second.
  void Dial(int from, int to, const std::function<void(DialResult, WireId)>& done);
  void Send(WireId wire, int side, Packet packet);
  /// Closes one side. The other side is notified if `fin` is set.
  void Close(WireId wire, int side, bool fin);

  // Faults.
  void Block(int from, int to) { ++blocked_[{from, to}]; }
  void Unblock(int from, int to);
  void SetExtraDelay(int a, int b, uint64_t ms) { extra_ms_[std::minmax(a, b)] = ms; }
  void SetDelay(uint64_t max_ms) { delay_max_ms_ = max_ms; }
  /// Stops all traffic on this wire without notifying the hosts.
  void Sever(WireId wire) { wires_.at(wire).severed = true; }
  /// Ends all faults, except for severed wires.
  void Heal();
  /// After Heal(), name look-ups succeed as well. Two failed look-ups would take longer than any
  /// bound.
  bool healed() const { return healed_; }

  struct Wire {
    int host[2] = {};
    bool open[2] = {};
    bool severed = false;
    uint64_t last_ms[2] = {};  // arrival of the last packet from this side
    std::deque<Packet> held[2];
  };
  const Wire& wire(WireId id) const { return wires_.at(id); }
  /// Returns the wires with two open sides, in the order of their creation.
  std::vector<WireId> OpenWires() const;
  /// Whether a packet sent now would arrive and be answered.
  bool IsWell(WireId id) const;
  const Traffic& traffic() const { return traffic_; }
  bool IsBlocked(int from, int to) const { return blocked_.contains({from, to}); }

 private:
  uint64_t Delay(int a, int b);
  void Count(const Packet& packet);
  void Arrive(WireId id, int from_side, Packet packet);
  void Deliver(WireId id, int from_side, Packet packet);
  void Release(Wire& wire, WireId id, int from_side);

  TimeLine& time_;
  base::Random& random_;
  std::vector<Host*> hosts_;
  std::map<WireId, Wire> wires_;
  WireId last_wire_ = 0;
  std::map<std::pair<int, int>, int> blocked_;
  std::map<std::pair<int, int>, uint64_t> extra_ms_;
  uint64_t delay_max_ms_ = 3;
  bool healed_ = false;
  Traffic traffic_;
};

}  // namespace martlet::sim
