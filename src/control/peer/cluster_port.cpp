#include "control/peer/cluster_port.h"

#include <algorithm>
#include <cerrno>
#include <sys/socket.h>
#include <utility>
#include <variant>

#include "base/clock.h"
#include "base/go_text.h"
#include "base/net_address.h"

namespace martlet::control {

ClusterPort::ClusterPort(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
                         delivery::ShardOutbox& outbox, base::UniqueFd listen_fd,
                         cluster::Settings settings, TellClients tell_clients, Rename rename,
                         MeshStands mesh_stands)
    : shared_(shared),
      loop_(loop),
      timers_(timers),
      outbox_(outbox),
      listen_fd_(std::move(listen_fd)),
      settings_(settings),
      tell_clients_(std::move(tell_clients)),
      rename_(std::move(rename)),
      mesh_stands_(std::move(mesh_stands)),
      mesh_(std::move(settings), loop.Now()),
      connector_(loop, timers, 1,
                 {.resolved = [this](const cluster::Resolved& answer) { Handle(answer); },
                  .connected = [this](const cluster::Connect& action,
                                      base::UniqueFd fd) { OnConnected(action, std::move(fd)); },
                  .failed = [this](const cluster::DialFailed& failure) { Handle(failure); }}),
      links_(shared.placement.open_shards()),
      doorman_(config::ServerPort::kRoutes, settings_.is_guarded, loop, timers, shared.log,
               {.guests = [this] { return mesh_.guests(); },
                .admit = [this](base::UniqueFd fd) { Sort(std::move(fd)); },
                .expel = [this](const std::string& address,
                                const std::string& why) { Expel(address, why); }}),
      sorter_(timers, {.route = [this](base::UniqueFd fd) { Admit(std::move(fd)); },
                       .raft = [this](base::UniqueFd fd,
                                      unsigned shard) { AdmitForStreams(std::move(fd), shard); }}),
      acceptor_(
          kFirstPauseMs,
          {.accepted = [this](base::UniqueFd fd) { OnAccepted(std::move(fd)); },
           .failed = [this](int error, uint64_t pause_ms) { LogAcceptError(error, pause_ms); },
           .stopped = [] {}}) {}

ClusterPort::~ClusterPort() {
  retry_.Disarm();
  timer_.Disarm();
}

void ClusterPort::Open() {
  loop_.PollReadable(verdicts_, passwords_.ready_fd());
  if (std::exchange(suspended_, false)) return Resume();
  acceptor_.Start(loop_, timers_, listen_fd_.get());
  mesh_.Start(timers_.now(), actions_);
  PerformAll();
}

// An upgrade -------------------------------------------------------------------------------------

void ClusterPort::Suspend() {
  suspended_ = true;
  retry_.Disarm();
  acceptor_.Stop();
  doorman_.Stop();
  sorter_.Clear();
  mesh_.Suspend(timers_.now(), actions_);
  PerformAll();
  connector_.Stop();
}

void ClusterPort::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(settings_.name_dynamic);
  out.Flag(refusing_);
  out.Number(refusal_left_ms_);
  links_.Export(out);
  mesh_.Export(timers_.now(), out);
}

void ClusterPort::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  suspended_ = true;
  settings_.name_dynamic = fields.Flag();
  refusing_ = fields.Flag();
  refusal_left_ms_ = fields.As<uint16_t>();
  links_.Import(fields);
  mesh_.Import(timers_.now(), fields);
  if (!in.ok()) return;
  for (const cluster::LinkView& view : mesh_.Registered()) {
    if (links_.Find(view.link) == nullptr) return in.Fail("a route has no shard");
  }
}

void ClusterPort::Resume() {
  refusing_ ? RefuseOrListen() : acceptor_.Start(loop_, timers_, listen_fd_.get());
  // A link that the mesh was closing can have reached its shard's export before that action.
  std::vector<cluster::LinkId> unregistered = links_.Ids();
  for (const cluster::LinkView& view : mesh_.Registered()) std::erase(unregistered, view.link);
  // Its shard reports the end of each, as it does for those that it has not imported.
  for (const cluster::LinkId link : unregistered) Forward(link, cluster::Close{.link = link});
  mesh_.Resume(timers_.now(), actions_);
  PerformAll();
}

// Links ------------------------------------------------------------------------------------------

void ClusterPort::OnAccepted(base::UniqueFd fd) {
  if (!stopping_ && !suspended_) doorman_.Receive(std::move(fd));
}

void ClusterPort::Expel(const std::string& address, const std::string& why) {
  mesh_.Expel(address, why, timers_.now(), actions_);
  PerformAll();
}

void ClusterPort::Sort(base::UniqueFd fd) {
  const bool may_be_raft = base::MonotonicNanoseconds() < shared_.expects_raft_until_ns;
  may_be_raft ? sorter_.Add(std::move(fd)) : Admit(std::move(fd));
}

void ClusterPort::AdmitForStreams(base::UniqueFd fd, unsigned stream_shard) {
  const unsigned shard = shared_.placement.open_shards() + stream_shard;
  if (shard < shared_.interconnect.shards())
    outbox_.SendPlain(shard, shard::AdoptRouteRecord{.fd = fd.Release()});
}

void ClusterPort::Admit(base::UniqueFd fd) {
  if (stopping_ || suspended_ || links_.size() >= kLinksMax) return;
  base::SocketAddress address;
  if (::getpeername(fd.get(), address.get(), &address.length) != 0) return;
  const cluster::Endpoint remote{address.host(), address.port()};
  const cluster::LinkId link = Adopt(std::move(fd), remote);
  Handle(cluster::Accepted{link, remote});
}

void ClusterPort::LogAcceptError(int error, uint64_t pause_ms) const {
  LOG_ERROR(shared_.log, "Temporary Route Accept Error(accept tcp: %s), sleeping %dms",
            base::GoErrno(error).c_str(), static_cast<int>(pause_ms));
}

void ClusterPort::ListenAgain() {
  if (stopping_ || suspended_) return;
  if (::listen(listen_fd_.get(), base::kListenBacklog) != 0) {
    LOG_ERROR(shared_.log, "Error listening on router port: %u - listen: %s", settings_.port,
              base::GoErrno(errno).c_str());
    timers_.Arm(retry_, shard::Acceptor::kPauseMaxMs);
    return;
  }
  refusing_ = false;
  acceptor_.Start(loop_, timers_, listen_fd_.get());
}

// The socket stays bound, and takes no connections until it listens again. Another process may
// listen there meanwhile, if it sets SO_REUSEADDR; then we wait for it to leave.
void ClusterPort::RefuseFor(uint64_t ms) {
  refusal_left_ms_ = ms;
  if (ms == 0) {
    if (!refusing_) return;
    retry_.Disarm();
    return ListenAgain();
  }
  refusing_ = true;
  acceptor_.Suspend();
  ::shutdown(listen_fd_.get(), SHUT_RD);
  RefuseOrListen();
}

// In steps, so that a pause of the machine, in which its other servers cannot dial either, does not
// use up the whole time.
void ClusterPort::RefuseOrListen() {
  constexpr uint64_t kStepMs = 100;
  if (refusal_left_ms_ == 0) return ListenAgain();
  const uint64_t step_ms = std::min(refusal_left_ms_, kStepMs);
  refusal_left_ms_ -= step_ms;
  timers_.Arm(retry_, step_ms);
}

cluster::LinkId ClusterPort::Adopt(base::UniqueFd fd, const cluster::Endpoint& remote,
                                   const std::string* dialed_host) {
  const cluster::LinkId link = shared_.placement.NextClientId();
  const unsigned shard = links_.Add(link, remote);
  auto* const dialed = dialed_host == nullptr ? nullptr : new std::string(*dialed_host);
  outbox_.SendPlain(
      shard, shard::AdoptRouteRecord{.fd = fd.Release(), .link = link, .dialed_host = dialed});
  return link;
}

void ClusterPort::OnEvent(const shard::RouteEventRecord& record) {
  const std::unique_ptr<const cluster::Event> event(record.event);
  Handle(*event);
  const auto* closed = std::get_if<cluster::LinkClosed>(event.get());
  if (closed == nullptr) return;
  links_.Remove(closed->link);
}

// Dials ------------------------------------------------------------------------------------------

void ClusterPort::OnConnected(const cluster::Connect& action, base::UniqueFd fd) {
  const cluster::LinkId link = Adopt(std::move(fd), action.to, &action.host);
  Handle(cluster::Dialed{action.dial, link});
}

void ClusterPort::OnVerdicts(const io::Completion& done) {
  for (const cluster::PasswordChecked& verdict : passwords_.TakeAnswers()) Handle(verdict);
  if (!done.more && !stopping_) loop_.PollReadable(verdicts_, passwords_.ready_fd());
}

// The mesh ---------------------------------------------------------------------------------------

void ClusterPort::Handle(const cluster::Event& event) {
  mesh_.OnEvent(event, timers_.now(), actions_);
  PerformAll();
}

void ClusterPort::OnTimer() {
  mesh_.OnTimer(timers_.now(), actions_);
  PerformAll();
}

void ClusterPort::Reload(cluster::Settings settings) {
  // These have passed the door, and are no links yet that could be judged again.
  if (settings.is_guarded &&
      (!settings_.is_guarded || settings.routes.size() < settings_.routes.size()))
    sorter_.Clear();
  settings_ = settings;
  mesh_.Reload(std::move(settings), timers_.now(), actions_);
  PerformAll();
  doorman_.SetGuarded(settings_.is_guarded);
}

void ClusterPort::EnterLameDuck() {
  mesh_.EnterLameDuck(actions_);
  PerformAll();
}

void ClusterPort::Stop() {
  mesh_.Stop(actions_);
  PerformAll();
  stopping_ = true;
  retry_.Disarm();
  timer_.Disarm();
  acceptor_.Stop();
  doorman_.Stop();
  sorter_.Clear();
  if (verdicts_.in_flight()) loop_.Cancel(verdicts_);
  listen_fd_.Reset();
  connector_.Stop();
}

// What each action is done with.
struct ClusterPort::Performer {
  ClusterPort& port;

  void operator()(cluster::Resolve& action) const { port.connector_.Resolve(std::move(action)); }
  void operator()(cluster::CheckPassword& action) const {
    if (const auto known = port.passwords_.Ask(std::move(action), port.links_))
      port.mesh_.OnEvent(*known, port.timers_.now(), port.actions_);
  }
  void operator()(cluster::Connect& action) const { port.connector_.Connect(action); }
  void operator()(cluster::Abandon& action) const { port.connector_.Abandon(action.dial); }
  void operator()(cluster::RefuseRoutes& action) const { port.RefuseFor(action.for_ms); }
  void operator()(cluster::TellClients& action) const { port.tell_clients_(action); }
  void operator()(cluster::Rename& action) const { port.rename_(action.name); }
  void operator()(cluster::MeshStands&) const { port.mesh_stands_(); }
  void operator()(cluster::LogLine& line) const { port.Write(line); }
  void operator()(cluster::PlaceStreams& action) const { TellStreams(action); }
  void operator()(cluster::SaveStoreRecord& action) const { TellStreams(action); }
  void operator()(cluster::SaveIncarnations& action) const { TellStreams(action); }
  void operator()(cluster::StopStreams& action) const { TellStreams(action); }
  void operator()(cluster::BarLeaders& action) const { TellStreams(action); }
  void operator()(cluster::JoinCluster& action) const { TellStreams(action); }
  void operator()(cluster::StreamRoutes& action) const {
    for (cluster::MemberRoute& route : action.members) {
      if (const Links::Link* const link = port.links_.Find(route.link)) route.shard = link->shard;
    }
    TellStreams(action);
  }
  void operator()(cluster::RelayStreamRequests& action) const { port.TellShard(0, action); }
  template <class OfLink>
  void operator()(OfLink& action) const {
    const cluster::LinkId link = action.link;
    port.Forward(link, std::move(action));
  }

  // The stream shards are behind those with connections.
  void TellStreams(const cluster::Action& action) const {
    for (unsigned shard = port.shared_.placement.open_shards();
         shard < port.shared_.interconnect.shards(); ++shard) {
      port.TellShard(shard, action);
    }
  }
};

void ClusterPort::PerformAll() {
  // A dial that fails at once makes for more actions.
  while (!actions_.empty()) {
    cluster::Mesh::Actions actions = std::exchange(actions_, {});
    for (cluster::Action& action : actions) {
      // At the end there is nobody left to do it.
      if (stopping_ && !std::holds_alternative<cluster::LogLine>(action)) continue;
      std::visit(Performer{*this}, action);
    }
  }
  doorman_.Review(mesh_.TakeDoubtful());
  if (changed_ && !stopping_) changed_();
  const uint64_t due = mesh_.NextTimer();
  timer_.Disarm();
  if (due == UINT64_MAX || stopping_) return;
  const uint64_t now = timers_.now();
  timers_.Arm(timer_, due > now ? due - now : 0);
}

void ClusterPort::Send(cluster::LinkId link, std::string bytes) {
  Forward(link, cluster::Send{.link = link, .bytes = std::move(bytes)});
}

void ClusterPort::Forward(cluster::LinkId link, cluster::Action action) {
  const Links::Link* const found = links_.Find(link);
  if (found == nullptr) return;
  outbox_.SendPlain(found->shard, shard::RouteActionRecord{delivery::RecordKind::kRouteAction, link,
                                                           new cluster::Action(std::move(action))});
}

// What belongs to no link.
void ClusterPort::TellShard(unsigned shard, cluster::Action action) {
  outbox_.SendPlain(shard,
                    shard::RouteActionRecord{.action = new cluster::Action(std::move(action))});
}

void ClusterPort::Write(const cluster::LogLine& line) {
  if (!shared_.log.enabled(line.level)) return;
  const Links::Link* const found = links_.Find(line.link);
  if (found == nullptr) return shared_.log.Write(line.level, line.text);
  const cluster::Endpoint& remote = found->remote;
  shared_.log.Write(line.level, base::JoinHostPort(remote.ip, remote.port) +
                                    " - rid:" + std::to_string(line.link) + " - " + line.text);
}

}  // namespace martlet::control
