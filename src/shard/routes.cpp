#include "shard/routes.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/net_address.h"
#include "shard/route_connection.h"
#include "shard/shard.h"

namespace martlet::shard {
namespace {

s2::Level LevelOf(cluster::CompressionMode mode) {
  switch (mode) {
    case cluster::CompressionMode::kS2Better:
      return s2::Level::kBetter;
    case cluster::CompressionMode::kS2Best:
      return s2::Level::kBest;
    case cluster::CompressionMode::kS2Fast:
      return s2::Level::kFast;
    default:
      return s2::Level::kUncompressed;  // of s2_auto, until the round trip is known
  }
}

#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44
#endif

constexpr std::chrono::milliseconds kPingIntervalMax{30'000};

// The kernel tries ever more seldom to send again what was lost: when a cut of three seconds is
// over, a connection may stand still for three more. On a route it tries every second. It would
// also give up sooner then, after 13 s; but that is for the pings to do, as in the reference.
void HealSoon(int fd, const Options& options) {
  constexpr int kRetryMs = 1000;
  // Linux 6.15 has it; before, all stays as it was.
  if (::setsockopt(fd, IPPROTO_TCP, TCP_RTO_MAX_MS, &kRetryMs, sizeof kRetryMs) != 0) return;
  const ClusterOptions& cluster = options.cluster;
  const auto set =
      cluster.ping_interval.count() > 0 ? cluster.ping_interval : options.ping_interval;
  const int pings = std::max(cluster.ping_max > 0 ? cluster.ping_max : options.ping_max, 0) + 1;
  const auto stale = std::min<std::chrono::nanoseconds>(set, kPingIntervalMax) * pings;
  const auto patience = static_cast<unsigned>(std::clamp<int64_t>(
      std::chrono::ceil<std::chrono::milliseconds>(stale).count(), kRetryMs, INT32_MAX));
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &patience, sizeof patience);
}

// What waits inside the kernel delays each PING and PONG: on a slow link its usual megabytes would
// do so for minutes. What is on its way and not acknowledged does not count.
void KeepLittleUnsent(int fd) {
  constexpr int kBytes = 256 << 10;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kBytes, sizeof kBytes);
}

}  // namespace

RouteConnection* Routes::Adopt(const AdoptRouteRecord& record) {
  base::UniqueFd fd(record.fd);
  const std::unique_ptr<const std::string> dialed_host(record.dialed_host);
  HealSoon(fd.get(), shard_.context().settings->options);
  KeepLittleUnsent(fd.get());
  base::SocketAddress address;
  if (::getpeername(fd.get(), address.get(), &address.length) != 0) {
    Tell(cluster::LinkClosed{record.link, proto::CloseReason::kClientClosed});
    return nullptr;
  }
  auto* connection = new RouteConnection(shard_, std::move(fd), record.link,
                                         {address.host(), address.port()}, dialed_host.get());
  links_.emplace(record.link, connection);
  connection->Start();
  return connection;
}

// What each action means for a link that is there.
struct Routes::Performer {
  session::RouteSession& route;

  void operator()(cluster::Send& send) const { route.Send(send.bytes, send.awaits_pong); }
  void operator()(const cluster::Proceed&) const { route.Proceed(); }
  void operator()(const cluster::CompressOutput& compress) const {
    route.CompressOutput(LevelOf(compress.mode),
                         compress.mode == cluster::CompressionMode::kS2Auto);
  }
  void operator()(const cluster::DecompressInput&) const { route.DecompressInput(); }
  void operator()(cluster::Register& wish) const {
    route.Register({.peer_name = std::move(wish.peer_name),
                    .headers = wish.headers,
                    .account = std::move(wish.account),
                    .slot = wish.slot,
                    .pool_size = wish.pool_size,
                    .exports = std::move(wish.exports),
                    .without = std::move(wish.without),
                    .checks = wish.checks,
                    .traces = wish.traces});
  }
  void operator()(cluster::Reassign& wish) const {
    route.interest().OnPeerPermissions(std::move(wish.exports));
    route.Reassign(std::move(wish.account), wish.slot, wish.pool_size, wish.without);
  }
  void operator()(const cluster::WithholdJetStream& wish) const {
    route.set_withholds_jetstream(wish.on);
  }
  void operator()(const cluster::Close& close) const { route.Close(close.reason); }
  template <class Other>
  void operator()(const Other&) const {
    CHECK(false);  // the control shard's own
  }
};

void Routes::Perform(const RouteActionRecord& record) {
  const std::unique_ptr<cluster::Action> action(record.action);
  const auto found = links_.find(record.link);
  if (found == links_.end()) return;  // it has gone, and said so
  std::visit(Performer{found->second->route()}, *action);
}

void Routes::SendFrames() {
  frames_->outbound.Drain([this](cluster::LinkId link, std::string_view frame) {
    const auto found = links_.find(link);
    if (found != links_.end() && found->second->route().SendFrame(frame)) return;
    frames_->inbound.Push(link, {}, {});
  });
}

void Routes::OnFrame(cluster::LinkId link, std::string_view frame) {
  if (frames_ != nullptr && !frame.empty()) frames_->inbound.Push(link, {}, frame);
}

void Routes::Tell(cluster::Event event) {
  shard_.context().outbox.SendPlain(
      shard_.context().outbox.interconnect().control(),
      RouteEventRecord{delivery::RecordKind::kRouteEvent, new cluster::Event(std::move(event))});
}

void Routes::Forget(RouteConnection& connection) { links_.erase(connection.link()); }

void Routes::OnSettings(const ClusterOptions& before) {
  const auto& pins = shard_.context().settings->options.cluster.tls.pinned_certs;
  if (pins.empty() || pins == before.tls.pinned_certs) return;
  size_t closed = 0;
  for (const auto& [link, connection] : links_) {
    if (std::ranges::count(pins, connection->peer_key()) > 0) continue;
    connection->route().Close(proto::CloseReason::kTlsHandshakeFailure);
    ++closed;
  }
  if (closed == 0) return;
  LOG_INFO(shard_.context().log, "Disconnect %zu clients due to pinned certs reload", closed);
}

void Routes::CloseAll() {
  for (const auto& [link, connection] : links_) {
    connection->route().Close(proto::CloseReason::kServerShutdown);
  }
}

}  // namespace martlet::shard
