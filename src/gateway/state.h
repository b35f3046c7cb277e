// The parts of Gateways, and the order in which they handle events.
#pragma once

#include <cstdint>
#include <utility>

#include "gateway/core.h"
#include "gateway/dialer.h"
#include "gateway/gateways.h"
#include "gateway/gossip.h"
#include "gateway/handshake.h"
#include "gateway/own_info.h"
#include "gateway/stream_sharing.h"

namespace martlet::gateway {

class Gateways::State {
 public:
  State(Settings settings, uint64_t seed) : core_(std::move(settings)), dialer_(core_, seed) {}

  /// Each call of Gateways starts with Begin() and ends with End(). 0: the previous call's time.
  void Begin(uint64_t now_ms, Actions& out);
  void End();
  const Core& core() const { return core_; }
  const Dialer& dialer() const { return dialer_; }

  void Start();
  void OnTimer();
  uint64_t NextTimer() const;
  void Reload(Settings settings);
  void StartOver();
  void Stop();
  void Suspend();
  void Export(uint64_t now_ms, handover::Writer& out) const;
  void Import(uint64_t now_ms, handover::Reader& in);

  void On(const cluster::Resolved& event) { dialer_.OnResolved(event); }
  void On(const cluster::DialFailed& event) { dialer_.OnDialFailed(event); }
  void On(const cluster::Dialed& event);
  void On(const cluster::Accepted& event);
  void On(const cluster::PasswordChecked& event) { handshake_.OnChecked(event); }
  void On(const cluster::Neighbourhood& event);
  void On(const cluster::GatewayNews& event);
  void On(const LinkEvent& event);
  void On(const cluster::ConnectCame& event);
  void On(const cluster::InfoCame& event);
  void On(const cluster::ErrorCame& event);
  void On(const SystemApiWanted& event);
  void On(const LeaderlessMarked& event);
  void On(const cluster::LinkClosed& event);

 private:
  enum class Phase : uint8_t { kNew, kRunning, kSuspended, kStopped };

  void Configure(const GatewayOptions& before);
  void Remove(Remote& remote);

  Core core_;
  OwnInfo own_info_{core_};
  StreamSharing streams_{core_};
  Dialer dialer_;
  Gossip gossip_{core_, dialer_};
  Handshake handshake_{core_, own_info_, streams_, gossip_};
  Phase phase_ = Phase::kNew;
  bool is_imported_ = false;
};

}  // namespace martlet::gateway
