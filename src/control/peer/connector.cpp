#include "control/peer/connector.h"

#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"
#include "control/peer/resolver.h"

namespace martlet::control {

class Connector::Dial {
 public:
  Dial(Connector& owner, const cluster::Connect& action) : owner_(owner), action_(action) {}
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
    owner_.loop_.Connect(connect_, fd_.get(), address->get(), address->length);
    owner_.timers_.Arm(timer_, action_.timeout_ms);
    return 0;
  }
  void Abandon() {
    abandoned_ = true;
    if (connect_.in_flight()) owner_.loop_.Cancel(connect_);
  }
  const cluster::Connect& action() const { return action_; }
  base::UniqueFd TakeFd() { return std::move(fd_); }
  bool abandoned() const { return abandoned_; }

 private:
  void OnConnect(const io::Completion& done) {
    timer_.Disarm();
    if (done.result == 0) return owner_.OnConnected(*this);
    owner_.OnDialFailed(*this,
                        timed_out_ ? "i/o timeout" : "connect: " + base::GoErrno(-done.result));
  }
  void OnTimeout() {
    timed_out_ = true;
    if (connect_.in_flight()) owner_.loop_.Cancel(connect_);
  }

  Connector& owner_;
  const cluster::Connect action_;
  base::UniqueFd fd_;
  bool abandoned_ = false;
  bool timed_out_ = false;
  io::Operation connect_ = io::Operation::Bind<&Dial::OnConnect>(this);
  base::Timer timer_ = base::Timer::Bind<&Dial::OnTimeout>(this);
};

Connector::Connector(io::Loop& loop, base::TimerWheel& timers, size_t lookups_max,
                     Handlers handlers)
    : loop_(loop),
      timers_(timers),
      handlers_(std::move(handlers)),
      resolver_("resolver", LookUp, lookups_max) {}

Connector::~Connector() = default;

void Connector::Resolve(cluster::Resolve action) {
  if (!std::exchange(polls_, true)) loop_.PollReadable(answers_, resolver_.ready_fd());
  resolver_.Ask(std::move(action));
}

void Connector::OnAnswers(const io::Completion& done) {
  if (stopping_) return;
  for (const cluster::Resolved& answer : resolver_.TakeAnswers()) handlers_.resolved(answer);
  if (!done.more) loop_.PollReadable(answers_, resolver_.ready_fd());
}

void Connector::Connect(const cluster::Connect& action) {
  auto dial = std::make_unique<Dial>(*this, action);
  Dial& started = *dial;
  dials_[action.dial] = std::move(dial);
  if (const int error = started.Start(); error != 0) {
    OnDialFailed(started, "connect: " + base::GoErrno(error));
  }
}

void Connector::OnConnected(Dial& dial) {
  gone_.push_back(dial.action().dial);
  base::UniqueFd fd = dial.TakeFd();
  if (!dial.abandoned()) handlers_.connected(dial.action(), std::move(fd));
}

void Connector::OnDialFailed(Dial& dial, const std::string& error) {
  const cluster::Connect& action = dial.action();
  gone_.push_back(action.dial);
  if (dial.abandoned()) return;
  handlers_.failed(
      {action.dial, "dial tcp " + base::JoinHostPort(action.to.ip, action.to.port) + ": " + error});
}

void Connector::Abandon(cluster::DialId dial) {
  const auto found = dials_.find(dial);
  if (found != dials_.end()) found->second->Abandon();
}

void Connector::Stop() {
  stopping_ = true;
  if (answers_.in_flight()) loop_.Cancel(answers_);
  for (const auto& [id, dial] : dials_) dial->Abandon();
}

void Connector::Reap() {
  for (const cluster::DialId dial : std::exchange(gone_, {})) dials_.erase(dial);
}

}  // namespace martlet::control
