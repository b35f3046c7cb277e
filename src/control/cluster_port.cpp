#include "control/cluster_port.h"

#include <algorithm>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <utility>
#include <variant>

#include "auth/bcrypt.h"
#include "base/go_text.h"
#include "base/net_address.h"
#include "control/resolver.h"

namespace martlet::control {
namespace {

cluster::PasswordChecked Check(const cluster::CheckPassword& question) {
  return {.link = question.link,
          .check = question.check,
          .right = auth::MatchesBcrypt(question.password, question.hash)};
}

}  // namespace

class ClusterPort::Dial {
 public:
  Dial(ClusterPort& port, const cluster::Connect& action) : port_(port), action_(action) {}
  ~Dial() { timer_.Disarm(); }
  Dial(const Dial&) = delete;
  Dial& operator=(const Dial&) = delete;

  /// The errno of what failed at once; else 0.
  int Start() {
    absl::StatusOr<base::SocketAddress> address =
        base::ResolveListen(action_.to.ip, action_.to.port);
    if (!address.ok()) return EADDRNOTAVAIL;
    fd_ =
        base::UniqueFd(::socket(address->family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (!fd_) return errno;
    const int on = 1;
    ::setsockopt(fd_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    ::setsockopt(fd_.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    port_.loop_.Connect(connect_, fd_.get(), address->get(), address->length);
    port_.timers_.Arm(timer_, kDialTimeoutMs);
    return 0;
  }
  void Abandon() {
    abandoned_ = true;
    if (connect_.in_flight()) port_.loop_.Cancel(connect_);
  }
  const cluster::Connect& action() const { return action_; }
  base::UniqueFd TakeFd() { return std::move(fd_); }
  bool abandoned() const { return abandoned_; }

 private:
  void OnConnect(const io::Completion& done) {
    timer_.Disarm();
    if (done.result == 0) return port_.OnConnected(*this);
    port_.OnDialFailed(*this,
                       timed_out_ ? "i/o timeout" : "connect: " + base::GoErrno(-done.result));
  }
  void OnTimeout() {
    timed_out_ = true;
    if (connect_.in_flight()) port_.loop_.Cancel(connect_);
  }

  ClusterPort& port_;
  const cluster::Connect action_;
  base::UniqueFd fd_;
  bool abandoned_ = false;
  bool timed_out_ = false;
  io::Operation connect_ = io::Operation::Bind<&Dial::OnConnect>(this);
  base::Timer timer_ = base::Timer::Bind<&Dial::OnTimeout>(this);
};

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
      resolver_("resolver", LookUp),
      passwords_("passwords", Check),
      links_(shared.placement.open_shards()),
      acceptor_(
          kFirstPauseMs,
          {.accepted = [this](base::UniqueFd fd) { Admit(std::move(fd)); },
           .failed = [this](int error, uint64_t pause_ms) { LogAcceptError(error, pause_ms); },
           .stopped = [] {}}) {}

ClusterPort::~ClusterPort() {
  retry_.Disarm();
  timer_.Disarm();
}

void ClusterPort::Open() {
  acceptor_.Start(loop_, timers_, listen_fd_.get());
  loop_.PollReadable(answers_, resolver_.ready_fd());
  loop_.PollReadable(verdicts_, passwords_.ready_fd());
  mesh_.Start(timers_.now(), actions_);
  PerformAll();
}

// Links ------------------------------------------------------------------------------------------

void ClusterPort::Admit(base::UniqueFd fd) {
  if (stopping_ || links_.size() >= kLinksMax) return;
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
  if (stopping_) return;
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

void ClusterPort::StartDial(const cluster::Connect& action) {
  auto dial = std::make_unique<Dial>(*this, action);
  Dial& started = *dial;
  dials_[action.dial] = std::move(dial);
  if (const int error = started.Start(); error != 0) {
    OnDialFailed(started, "connect: " + base::GoErrno(error));
  }
}

void ClusterPort::OnConnected(Dial& dial) {
  const cluster::Connect& action = dial.action();
  gone_.push_back(action.dial);
  base::UniqueFd fd = dial.TakeFd();
  if (dial.abandoned() || stopping_) return;
  const cluster::LinkId link = Adopt(std::move(fd), action.to, &action.host);
  Handle(cluster::Dialed{action.dial, link});
}

void ClusterPort::OnDialFailed(Dial& dial, const std::string& error) {
  const cluster::Connect& action = dial.action();
  gone_.push_back(action.dial);
  if (dial.abandoned() || stopping_) return;
  Handle(cluster::DialFailed{
      action.dial, "dial tcp " + base::JoinHostPort(action.to.ip, action.to.port) + ": " + error});
}

void ClusterPort::Abandon(cluster::DialId dial) {
  const auto found = dials_.find(dial);
  if (found != dials_.end()) found->second->Abandon();
}

void ClusterPort::Reap() {
  for (const cluster::DialId dial : std::exchange(gone_, {})) dials_.erase(dial);
}

void ClusterPort::OnAnswers(const io::Completion& done) {
  for (const cluster::Resolved& answer : resolver_.TakeAnswers()) Handle(answer);
  if (!done.more && !stopping_) loop_.PollReadable(answers_, resolver_.ready_fd());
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
  settings_ = settings;
  mesh_.Reload(std::move(settings), timers_.now(), actions_);
  PerformAll();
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
  if (answers_.in_flight()) loop_.Cancel(answers_);
  if (verdicts_.in_flight()) loop_.Cancel(verdicts_);
  listen_fd_.Reset();
  for (const auto& [id, dial] : dials_) dial->Abandon();
}

// What each action is done with.
struct ClusterPort::Performer {
  ClusterPort& port;

  void operator()(cluster::Resolve& action) const { port.resolver_.Ask(std::move(action)); }
  void operator()(cluster::CheckPassword& action) const { port.passwords_.Ask(std::move(action)); }
  void operator()(cluster::Connect& action) const { port.StartDial(action); }
  void operator()(cluster::Abandon& action) const { port.Abandon(action.dial); }
  void operator()(cluster::RefuseRoutes& action) const { port.RefuseFor(action.for_ms); }
  void operator()(cluster::TellClients& action) const { port.tell_clients_(action); }
  void operator()(cluster::Rename& action) const { port.rename_(action.name); }
  void operator()(cluster::MeshStands&) const { port.mesh_stands_(); }
  void operator()(cluster::LogLine& line) const { port.Write(line); }
  void operator()(cluster::PlaceStreams& action) const { TellStreams(std::move(action)); }
  void operator()(cluster::SaveStoreRecord& action) const { TellStreams(std::move(action)); }
  void operator()(cluster::JoinCluster& action) const { TellStreams(std::move(action)); }
  void operator()(cluster::StreamRoutes& action) const {
    for (cluster::MemberRoute& route : action.members) {
      if (const Links::Link* const link = port.links_.Find(route.link)) route.shard = link->shard;
    }
    TellStreams(std::move(action));
  }
  void operator()(cluster::RelayStreamRequests& action) const { port.TellShard(0, action); }
  template <class OfLink>
  void operator()(OfLink& action) const {
    const cluster::LinkId link = action.link;
    port.Forward(link, std::move(action));
  }

  // A cluster has one stream shard, behind those with connections.
  void TellStreams(cluster::Action action) const {
    port.TellShard(port.shared_.placement.open_shards(), std::move(action));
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
  const uint64_t due = mesh_.NextTimer();
  timer_.Disarm();
  if (due == UINT64_MAX || stopping_) return;
  const uint64_t now = timers_.now();
  timers_.Arm(timer_, due > now ? due - now : 0);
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
