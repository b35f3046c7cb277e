#include "control/peer/doorman.h"

#include <algorithm>
#include <array>
#include <sys/socket.h>
#include <utility>

#include "base/net_address.h"

namespace martlet::control {
namespace {

// So that one silent name server does not hold up all names.
constexpr size_t kLookUpsForStrangers = 4;

// A socket that is closed with unread input sends a reset, which can overtake the text.
void SendRefusal(int fd, const std::string& why) {
  std::array<char, 4096> unread;
  (void)!::recv(fd, unread.data(), unread.size(), MSG_DONTWAIT);
  const std::string line = "-ERR '" + why + "'\r\n";
  (void)!::send(fd, line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
}

}  // namespace

Doorman::Doorman(config::ServerPort port, bool is_guarded, io::Loop& loop, base::TimerWheel& timers,
                 base::Log& log, Handlers handlers)
    : port_(port),
      is_guarded_(is_guarded),
      loop_(loop),
      timers_(timers),
      log_(log),
      handlers_(std::move(handlers)) {}

void Doorman::Receive(base::UniqueFd fd) {
  if (!is_guarded_) return handlers_.admit(std::move(fd));
  base::SocketAddress peer;
  if (::getpeername(fd.get(), peer.get(), &peer.length) != 0) return;
  if (base::IsOnThisHost(fd.get(), peer.host())) return handlers_.admit(std::move(fd));
  waiting_.emplace(++last_ticket_, std::move(fd));
  gate_.Ask(last_ticket_, peer.host(), timers_.now());
  Decide();
}

void Doorman::Review(const std::vector<std::string>& addresses) {
  if (stopped_) return;
  for (const std::string& address : addresses) gate_.Review(address, timers_.now());
  OnChange();
}

// By the timer, because the port is in the middle of its actions.
void Doorman::OnChange() {
  knows_guests_ = false;
  if (gate_.has_waiting()) timers_.Arm(timer_, 0);
}

void Doorman::SetGuarded(bool is_guarded) {
  is_guarded_ = is_guarded;
  if (is_guarded) return;
  gate_.Clear();
  for (auto& [ticket, fd] : std::exchange(waiting_, {})) handlers_.admit(std::move(fd));
}

void Doorman::Stop() {
  stopped_ = true;
  timer_.Disarm();
  gate_.Clear();
  waiting_.clear();
  if (resolver_ != nullptr) resolver_->Stop();
}

void Doorman::Decide() {
  timer_.Disarm();
  if (!gate_.has_waiting()) return;
  if (!std::exchange(knows_guests_, true)) gate_.SetGuests(handlers_.guests());
  cluster::PortGate::Outcome outcome = gate_.Decide(timers_.now());
  const uint64_t due = gate_.NextTimer();
  if (due != UINT64_MAX) timers_.Arm(timer_, due - std::min(due, timers_.now()));
  for (cluster::Resolve& question : outcome.lookups) LookUp(std::move(question));
  for (const cluster::PortGate::Verdict& verdict : outcome.verdicts) Perform(verdict);
}

void Doorman::Perform(const cluster::PortGate::Verdict& verdict) {
  auto connection = waiting_.extract(verdict.ticket);
  if (verdict.is_admitted) {
    if (connection) handlers_.admit(std::move(connection.mapped()));
    return;
  }
  const std::string why = config::RefusalOf(port_, verdict.address);
  const base::LogLevel level =
      verdict.is_reported ? base::LogLevel::kError : base::LogLevel::kDebug;
  if (log_.enabled(level)) log_.Write(level, why);
  connection ? SendRefusal(connection.mapped().get(), why) : handlers_.expel(verdict.address, why);
}

void Doorman::LookUp(cluster::Resolve question) {
  if (resolver_ == nullptr) {
    const auto resolved = [this](const cluster::Resolved& answer) {
      gate_.OnResolved(answer, timers_.now());
      Decide();
    };
    resolver_ = std::make_unique<Connector>(
        loop_, timers_, kLookUpsForStrangers,
        Connector::Handlers{.resolved = resolved, .connected = {}, .failed = {}});
  }
  resolver_->Resolve(std::move(question));
}

}  // namespace martlet::control
