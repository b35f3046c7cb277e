#include "gateway/gateways.h"

#include <utility>
#include <variant>

#include "gateway/state.h"

namespace martlet::gateway {

Gateways::Gateways(Settings settings, uint64_t seed)
    : state_(std::make_unique<State>(std::move(settings), seed)) {}

Gateways::~Gateways() = default;

void Gateways::Start(uint64_t now_ms, Actions& out) {
  state_->Begin(now_ms, out);
  state_->Start();
  state_->End();
}

void Gateways::OnEvent(const Event& event, uint64_t now_ms, Actions& out) {
  state_->Begin(now_ms, out);
  std::visit([&](const auto& one) { state_->On(one); }, event);
  state_->End();
}

void Gateways::OnTimer(uint64_t now_ms, Actions& out) {
  state_->Begin(now_ms, out);
  state_->OnTimer();
  state_->End();
}

uint64_t Gateways::NextTimer() const { return state_->NextTimer(); }

std::optional<Gateways::Destination> Gateways::DestinationOf(cluster::DialId dial) const {
  const Remote* const remote = state_->dialer().OfDial(dial);
  if (remote == nullptr) return std::nullopt;
  return Destination{remote->name, remote->TlsHosts()};
}

void Gateways::Reload(Settings settings, uint64_t now_ms, Actions& out) {
  state_->Begin(now_ms, out);
  state_->Reload(std::move(settings));
  state_->End();
}

void Gateways::StartOver(uint64_t now_ms, Actions& out) {
  state_->Begin(now_ms, out);
  state_->StartOver();
  state_->End();
}

void Gateways::Stop(Actions& out) {
  state_->Begin(0, out);
  state_->Stop();
}

void Gateways::Suspend(Actions& out) {
  state_->Begin(0, out);
  state_->Suspend();
}

void Gateways::Export(uint64_t now_ms, handover::Writer& out) const { state_->Export(now_ms, out); }
void Gateways::Import(uint64_t now_ms, handover::Reader& in) { state_->Import(now_ms, in); }

const Settings& Gateways::settings() const { return state_->core().settings; }
std::string Gateways::url() const { return OwnUrl(settings()); }

cluster::Guests Gateways::guests() const {
  cluster::Guests guests;
  for (const auto& [name, remote] : state_->core().remotes) {
    for (const base::Url& url : remote.configured_urls) guests.listed.push_back(url.hostname());
    for (const std::string& address : remote.discovered) {
      if (const auto url = UrlOfAddress(address)) guests.announced[""].push_back(url->hostname());
    }
  }
  return guests;
}

std::vector<RemoteView> Gateways::Remotes(uint64_t now_ms) const {
  std::vector<RemoteView> views;
  for (const auto& [name, remote] : state_->core().remotes) {
    if (remote.is_dormant && !remote.is_up) continue;
    views.push_back({.name = name,
                     .is_configured = remote.is_configured,
                     .urls = remote.Addresses(),
                     .outbound = remote.is_up ? remote.outbound : 0,
                     .inbound = {remote.inbound.begin(), remote.inbound.end()},
                     .down_ms = remote.is_up ? 0 : now_ms - remote.down_since_ms,
                     .error = remote.is_up ? "" : remote.error});
  }
  return views;
}

std::vector<LinkId> Gateways::Registered() const {
  std::vector<LinkId> ids;
  for (const auto& [id, link] : state_->core().links) {
    if (link.up()) ids.push_back(id);
  }
  return ids;
}

}  // namespace martlet::gateway
