#include "control/monitoring/monitor_port.h"

#include <algorithm>
#include <string>
#include <sys/socket.h>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"

namespace martlet::control {

MonitorPort::MonitorPort(Inquiries& inquiries, base::Log& log, io::Loop& loop,
                         base::TimerWheel& timers, base::UniqueFd listen_fd)
    : inquiries_(inquiries),
      log_(log),
      loop_(loop),
      timers_(timers),
      listen_fd_(std::move(listen_fd)),
      acceptor_(
          kFirstPauseMs,
          {.accepted = [this](base::UniqueFd fd) { Admit(std::move(fd)); },
           .failed = [this](int error, uint64_t pause_ms) { LogAcceptError(error, pause_ms); },
           .stopped =
               [this] {
                 if (closing_) listen_fd_.Reset();
               }}) {}

void MonitorPort::Open() { acceptor_.Start(loop_, timers_, listen_fd_.get()); }

bool MonitorPort::is_idle() const {
  constexpr uint64_t kNewMs = 50;
  return !acceptor_.active() && std::ranges::all_of(connections_, [&](const auto& connection) {
    return connection->is_reading() && timers_.now() >= connection->reads_since_ms() + kNewMs;
  });
}

void MonitorPort::LogAcceptError(int error, uint64_t pause_ms) const {
  LOG_ERROR(log_, "monitoring: Accept error: accept tcp: %s; retrying in %dms",
            base::GoErrno(error).c_str(), static_cast<int>(pause_ms));
}

void MonitorPort::Admit(base::UniqueFd fd) {
  // Some may be on their way out; there are never more of those than of the others.
  if (closing_ || connections_.size() >= 2 * kConnectionsMax) return;
  const bool room = connections_.size() < kConnectionsMax || MakeRoom();
  connections_.push_back(std::make_unique<MonitorConnection>(
      *this, std::move(fd), inquiries_.settings().listeners.monitor_tls));
  if (room) {
    connections_.back()->Start();
  } else {
    connections_.back()->Refuse({503, "too many connections"});
  }
}

void MonitorPort::LogTlsError(int fd, std::string text) const {
  base::SocketAddress address;
  ::getpeername(fd, address.get(), &address.length);
  constexpr std::string_view kTls = "TLS handshake error";
  if (text.starts_with(kTls)) text.insert(kTls.size(), " from " + address.text());
  LOG_ERROR(log_, "monitoring: %s", text.c_str());
}

bool MonitorPort::MakeRoom() {
  const auto rank = [](const MonitorConnection& one) {
    return std::pair(one.is_sending(), one.reads_since_ms());
  };
  MonitorConnection* longest = nullptr;
  for (const auto& connection : connections_) {
    if (!connection->is_reading() && !connection->is_sending()) continue;
    if (longest == nullptr || rank(*connection) < rank(*longest)) longest = connection.get();
  }
  if (longest == nullptr) return false;
  longest->Shut();
  return true;
}

void MonitorPort::Close() {
  closing_ = true;
  acceptor_.Stop();
  for (const auto& connection : connections_) connection->Shut();
}

void MonitorPort::Reap() {
  for (const MonitorConnection* gone : std::exchange(gone_, {})) {
    std::erase_if(connections_,
                  [gone](const auto& connection) { return connection.get() == gone; });
  }
}

}  // namespace martlet::control
