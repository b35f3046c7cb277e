#include "control/peer/gateway_port.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <sys/socket.h>
#include <utility>
#include <variant>

#include "base/go_text.h"
#include "base/net_address.h"
#include "control/peer/mesh_settings.h"

namespace martlet::control {
namespace {

// So that one silent name server does not hold up all clusters.
constexpr size_t kLookUpsForGateways = 4;
constexpr uint64_t kGatewayAcceptPauseMs = 10;

}  // namespace

GatewayPort::GatewayPort(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
                         delivery::ShardOutbox& outbox, base::UniqueFd listen_fd, uint16_t port,
                         const session::ServerSettings& settings, ClusterPort* cluster)
    : shared_(shared),
      loop_(loop),
      timers_(timers),
      outbox_(outbox),
      listen_fd_(std::move(listen_fd)),
      port_(port),
      cluster_(cluster),
      gateways_(GatewaySettingsOf(settings, port), loop.Now()),
      connector_(loop, timers, kLookUpsForGateways,
                 {.resolved = [this](const cluster::Resolved& answer) { Handle(answer); },
                  .connected = [this](const cluster::Connect& action,
                                      base::UniqueFd fd) { OnConnected(action, std::move(fd)); },
                  .failed = [this](const cluster::DialFailed& failure) { Handle(failure); }}),
      links_(shared.placement.open_shards()),
      doorman_(config::ServerPort::kGateways, gateways_.settings().is_guarded, loop, timers,
               shared.log,
               {.guests = [this] { return gateways_.guests(); },
                .admit = [this](base::UniqueFd fd) { Admit(std::move(fd)); },
                .expel = {}}),
      acceptor_(kGatewayAcceptPauseMs,
                {.accepted = [this](base::UniqueFd fd) { OnAccepted(std::move(fd)); },
                 .failed =
                     [this](int error, uint64_t pause_ms) {
                       LOG_ERROR(shared_.log,
                                 "Temporary Gateway Accept Error(accept tcp: %s), sleeping %dms",
                                 base::GoErrno(error).c_str(), static_cast<int>(pause_ms));
                     },
                 .stopped = [] {}}) {
  TakeTls(settings);
}

void GatewayPort::TakeTls(const session::ServerSettings& settings) {
  const session::Listeners& listeners = settings.listeners;
  const std::vector<RemoteGatewayOptions>& remotes = settings.options.gateway.remotes;
  tls_ = listeners.gateway_tls;
  listed_tls_.clear();
  for (size_t i = 0; i < std::min(remotes.size(), listeners.remote_gateway_tls.size()); ++i)
    listed_tls_[remotes[i].name] = listeners.remote_gateway_tls[i];
}

void GatewayPort::Open() {
  LogStart();
  loop_.PollReadable(verdicts_, passwords_.ready_fd());
  acceptor_.Start(loop_, timers_, listen_fd_.get());
  // A link that the decider was closing can have reached its shard's export before that action.
  const std::vector<gateway::LinkId> registered = gateways_.Registered();
  for (const gateway::LinkId link : links_.Ids()) {
    if (!std::ranges::binary_search(registered, link)) Forward(link, cluster::Close{.link = link});
  }
  if (cluster_ != nullptr) {
    gateways_.OnEvent(cluster_->mesh().neighbourhood(), timers_.now(), actions_);
    cluster_->Watch([this] { OnMeshChanged(); });
  }
  gateways_.Start(timers_.now(), actions_);
  PerformAll();
}

void GatewayPort::LogStart() const {
  const GatewayOptions& options = gateways_.settings().options;
  LOG_INFO(shared_.log, "Gateway name is %s", options.name.c_str());
  LOG_INFO(shared_.log, "Listening for gateways connections on %s",
           base::JoinHostPort(options.host, port_).c_str());
  LogAddress();
  if (options.tls.insecure ||
      std::ranges::any_of(options.remotes, [](const auto& one) { return one.tls.insecure; })) {
    LOG_WARN(shared_.log,
             "TLS certificate chain and hostname of solicited gateways will not be verified. DO "
             "NOT USE IN PRODUCTION!");
  }
}

void GatewayPort::LogAddress() const {
  const gateway::Settings& settings = gateways_.settings();
  const std::string name = base::GoQuote(settings.options.name);
  if (!settings.options.advertise.empty()) {
    LOG_INFO(shared_.log, "Advertise address for gateway %s is set to %s", name.c_str(),
             url().c_str());
    return;
  }
  if (base::IsWildcardHost(settings.address.ip)) {
    LOG_ERROR(shared_.log,
              "Could not find any non-local IP for gateway %s with listen specification %s",
              name.c_str(), base::GoQuote(settings.address.ip).c_str());
  }
  LOG_INFO(shared_.log, "Address for gateway %s is %s", name.c_str(), url().c_str());
}

void GatewayPort::Reload(const session::ServerSettings& settings) {
  const std::string before = url();
  const bool was_guarded = gateways_.settings().is_guarded;
  TakeTls(settings);
  gateways_.Reload(GatewaySettingsOf(settings, port_), timers_.now(), actions_);
  const bool is_guarded = gateways_.settings().is_guarded;
  // The links of this host stay if there are no others.
  const auto addresses = links_.Addresses();
  const bool has_only_local =
      !addresses.empty() && std::ranges::all_of(addresses, base::IsLoopback);
  if (is_guarded && !was_guarded && !has_only_local) gateways_.StartOver(timers_.now(), actions_);
  if (url() != before) LogAddress();
  PerformAll();
  doorman_.SetGuarded(is_guarded);
}

void GatewayPort::Stop() {
  gateways_.Stop(actions_);
  PerformAll();
  stopping_ = true;
  acceptor_.Stop();
  doorman_.Stop();
  if (verdicts_.in_flight()) loop_.Cancel(verdicts_);
  listen_fd_.Reset();
  connector_.Stop();
}

// An upgrade -------------------------------------------------------------------------------------

void GatewayPort::Suspend() {
  suspended_ = true;
  acceptor_.Stop();
  doorman_.Stop();
  gateways_.Suspend(actions_);
  PerformAll();
  connector_.Stop();
}

void GatewayPort::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  links_.Export(out);
  gateways_.Export(timers_.now(), out);
}

void GatewayPort::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  links_.Import(fields);
  gateways_.Import(timers_.now(), fields);
  if (!in.ok()) return;
  for (const gateway::LinkId link : gateways_.Registered()) {
    if (links_.Find(link) == nullptr) return in.Fail("a gateway connection has no shard");
  }
}

// Events -----------------------------------------------------------------------------------------

void GatewayPort::OnMeshChanged() {
  Handle(cluster_->mesh().neighbourhood());
  for (cluster::GatewayNews& news : cluster_->TakeGatewayNews()) Handle(std::move(news));
}

void GatewayPort::OnAccepted(base::UniqueFd fd) {
  if (!stopping_ && !suspended_) doorman_.Receive(std::move(fd));
}

void GatewayPort::Admit(base::UniqueFd fd) {
  if (stopping_ || suspended_ || links_.size() >= kLinksMax) return;
  base::SocketAddress address;
  if (::getpeername(fd.get(), address.get(), &address.length) != 0) return;
  const cluster::Endpoint remote{address.host(), address.port()};
  Handle(cluster::Accepted{Adopt(std::move(fd), remote, nullptr), remote});
}

void GatewayPort::OnConnected(const cluster::Connect& action, base::UniqueFd fd) {
  std::optional<gateway::Gateways::Destination> to = gateways_.DestinationOf(action.dial);
  if (!to) return;
  const auto listed = listed_tls_.find(to->cluster);
  auto* const dial =
      new shard::GatewayDial{.cluster = std::move(to->cluster),
                             .tls = listed == listed_tls_.end() ? tls_ : listed->second,
                             .hosts = std::move(to->tls_hosts)};
  Handle(cluster::Dialed{action.dial, Adopt(std::move(fd), action.to, dial)});
}

gateway::LinkId GatewayPort::Adopt(base::UniqueFd fd, const cluster::Endpoint& remote,
                                   shard::GatewayDial* dial) {
  const gateway::LinkId link = shared_.placement.NextClientId();
  outbox_.SendPlain(links_.Add(link, remote),
                    shard::AdoptGatewayRecord{.fd = fd.Release(), .link = link, .dial = dial});
  return link;
}

void GatewayPort::OnEvent(const shard::GatewayEventRecord& record) {
  const std::unique_ptr<gateway::LinkEvent> event(record.event);
  const auto* const closed = std::get_if<cluster::LinkClosed>(event.get());
  const gateway::LinkId ended = closed == nullptr ? 0 : closed->link;
  Handle(std::move(*event));
  if (ended != 0) links_.Remove(ended);
}

void GatewayPort::OnVerdicts(const io::Completion& done) {
  for (const cluster::PasswordChecked& verdict : passwords_.TakeAnswers()) Handle(verdict);
  if (!done.more && !stopping_) loop_.PollReadable(verdicts_, passwords_.ready_fd());
}

void GatewayPort::OnTimer() {
  gateways_.OnTimer(timers_.now(), actions_);
  PerformAll();
}

void GatewayPort::Handle(const gateway::Event& event) {
  gateways_.OnEvent(event, timers_.now(), actions_);
  PerformAll();
}

// Actions ----------------------------------------------------------------------------------------

struct GatewayPort::Performer {
  GatewayPort& port;

  void operator()(cluster::Resolve& action) const { port.connector_.Resolve(std::move(action)); }
  void operator()(cluster::Connect& action) const { port.connector_.Connect(action); }
  void operator()(cluster::Abandon& action) const { port.connector_.Abandon(action.dial); }
  void operator()(cluster::CheckPassword& action) const {
    if (const auto known = port.passwords_.Ask(std::move(action), port.links_))
      port.gateways_.OnEvent(*known, port.timers_.now(), port.actions_);
  }
  void operator()(cluster::LogLine& line) const { port.Write(line); }
  void operator()(gateway::ToLink& to) const { port.Forward(to.link, std::move(to.action)); }
  void operator()(gateway::ToRoute& to) const { port.cluster_->Send(to.route, std::move(to.line)); }
  void operator()(gateway::RelayRequests& relay) const {
    port.outbox_.SendPlain(0, shard::GatewayRelayRecord{.on = relay.on});
  }
};

void GatewayPort::PerformAll() {
  // A dial that fails at once comes here again. Its actions wait for those before them.
  if (std::exchange(is_performing_, true)) return;
  while (!actions_.empty()) {
    for (gateway::Action& action : std::exchange(actions_, {})) {
      // At the end there is nobody left to do it.
      if (!stopping_ || std::holds_alternative<cluster::LogLine>(action))
        std::visit(Performer{*this}, action);
    }
  }
  is_performing_ = false;
  doorman_.OnChange();
  const uint64_t due = gateways_.NextTimer();
  timer_.Disarm();
  if (due != UINT64_MAX) timers_.Arm(timer_, due - std::min(due, timers_.now()));
}

void GatewayPort::Forward(gateway::LinkId link, gateway::LinkAction action) {
  const Links::Link* const found = links_.Find(link);
  if (found == nullptr) return;
  outbox_.SendPlain(found->shard,
                    shard::GatewayActionRecord{
                        .link = link, .action = new gateway::LinkAction(std::move(action))});
}

void GatewayPort::Write(const cluster::LogLine& line) {
  if (!shared_.log.enabled(line.level)) return;
  const Links::Link* const found = links_.Find(line.link);
  if (found == nullptr) return shared_.log.Write(line.level, line.text);
  shared_.log.Write(line.level, base::JoinHostPort(found->remote.ip, found->remote.port) +
                                    " - gid:" + std::to_string(line.link) + " - " + line.text);
}

}  // namespace martlet::control
