#include "cluster/mesh.h"

#include <utility>
#include <variant>

#include "cluster/mesh_state.h"

namespace martlet::cluster {

Mesh::Mesh(Settings settings, uint64_t seed)
    : state_(std::make_unique<State>(std::move(settings), seed)) {}

Mesh::~Mesh() = default;

void Mesh::Start(uint64_t now_ms, Actions& out) {
  state_->core().Begin(now_ms, out);
  state_->Start();
  state_->End();
}

void Mesh::OnEvent(const Event& event, uint64_t now_ms, Actions& out) {
  state_->core().Begin(now_ms, out);
  std::visit([&](const auto& one) { state_->On(one); }, event);
  state_->End();
}

void Mesh::OnTimer(uint64_t now_ms, Actions& out) {
  state_->core().Begin(now_ms, out);
  state_->OnTimer();
  state_->End();
}

uint64_t Mesh::NextTimer() const { return state_->NextTimer(); }

void Mesh::Reload(Settings settings, uint64_t now_ms, Actions& out) {
  state_->core().Begin(now_ms, out);
  state_->Reload(std::move(settings));
  state_->End();
}

void Mesh::EnterLameDuck(Actions& out) {
  state_->core().Begin(0, out);
  state_->EnterLameDuck();
  state_->End();
}

void Mesh::Stop(Actions& out) {
  state_->core().Begin(0, out);
  state_->Stop();
  state_->End();
}

void Mesh::Suspend(uint64_t now_ms, Actions& out) {
  state_->core().Begin(now_ms, out);
  state_->core().dialer().Suspend(state_->core().now_ms(), out);
}

void Mesh::Export(uint64_t now_ms, handover::Writer& out) const { state_->Export(now_ms, out); }

void Mesh::Import(uint64_t now_ms, handover::Reader& in) {
  state_->core().set_now_ms(now_ms);
  state_->Import(in);
}

void Mesh::Resume(uint64_t now_ms, Actions& out) {
  state_->core().Begin(now_ms, out);
  state_->Resume();
  state_->End();
}

Guests Mesh::guests() const { return state_->introductions().guests(); }
std::vector<std::string> Mesh::TakeDoubtful() { return state_->introductions().TakeDoubtful(); }

void Mesh::Expel(const std::string& address, const std::string& why, uint64_t now_ms,
                 Actions& out) {
  state_->core().Begin(now_ms, out);
  state_->introductions().Expel(address, why);
  state_->ForgetHearsay();
  state_->End();
}

Neighbourhood Mesh::neighbourhood() const {
  Neighbourhood all = {.members = {}, .relays_streams = state_->stream_host().relays()};
  for (const auto& [id, peer] : state_->core().peers().all()) {
    if (!peer.known()) continue;
    all.members.push_back({.route = peer.AnyLink(),
                           .name = peer.info.server_name,
                           .gateway_url = peer.info.gateway_url,
                           .has_store = peer.info.martlet_store == proto::kStorePresent,
                           .shares_streams = peer.info.martlet_supercluster});
  }
  return all;
}

std::vector<GatewayNews> Mesh::TakeGatewayNews() { return state_->TakeGatewayNews(); }

const std::string& Mesh::cluster_name() const { return state_->core().settings().name; }
size_t Mesh::links() const { return state_->core().peers().links(); }
size_t Mesh::remotes() const { return state_->core().peers().known(); }
uint64_t Mesh::member_differences() const { return state_->audit().differences(); }

StreamHostView Mesh::stream_host() const { return state_->stream_host().view(); }

bool Mesh::IsOwnRoute(const base::Url& route) const {
  return state_->core().dialer().IsOwnRoute(route);
}

std::vector<MemberView> Mesh::Members(uint64_t now_ms) const {
  return state_->failures().Members(now_ms);
}

std::vector<LinkView> Mesh::Registered() const {
  MeshCore& core = state_->core();
  std::vector<LinkView> views;
  const auto add = [&](LinkId id) {
    const Link& link = core.links().at(id);
    views.push_back({.link = id,
                     .peer_id = link.peer_id,
                     .peer_name = link.peer_name,
                     .solicited = link.solicited,
                     .configured = link.configured,
                     .account = link.account,
                     .compression = Name(link.compression),
                     .import = link.info.import,
                     .exports = link.info.exports});
  };
  for (const auto& [id, peer] : core.peers().all()) {
    for (const auto& [slot, link] : peer.slots) add(link);
  }
  for (const auto& [id, peer] : core.peers().all()) {
    for (const auto& [account, link] : peer.dedicated) add(link);
  }
  return views;
}

}  // namespace martlet::cluster
