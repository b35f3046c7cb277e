#include "shard/routes.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <sys/socket.h>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/net_address.h"
#include "shard/frame_port.h"
#include "shard/route_connection.h"
#include "shard/shard.h"
#include "shard/socket_options.h"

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

void FitForRoute(int fd, const Options& options) {
  constexpr std::chrono::nanoseconds kPingIntervalMax = std::chrono::seconds(30);
  const ClusterOptions& cluster = options.cluster;
  const auto set =
      cluster.ping_interval.count() > 0 ? cluster.ping_interval : options.ping_interval;
  FitForServer(fd, std::min(set, kPingIntervalMax),
               cluster.ping_max > 0 ? cluster.ping_max : options.ping_max);
}

}  // namespace

RouteConnection* Routes::Adopt(const AdoptRouteRecord& record) {
  base::UniqueFd fd(record.fd);
  const std::unique_ptr<const std::string> dialed_host(record.dialed_host);
  FitForRoute(fd.get(), shard_.context().settings->options);
  base::SocketAddress address;
  if (::getpeername(fd.get(), address.get(), &address.length) != 0) {
    Tell(cluster::LinkClosed{record.link, proto::CloseReason::kClientClosed});
    return nullptr;
  }
  auto* connection = new RouteConnection(shard_, std::move(fd), record.link,
                                         {address.host(), address.port()}, dialed_host.get());
  links_.emplace(record.link, connection);
  connection->Start();
  if (flush_until_ms_ != 0) connection->route().Close(proto::CloseReason::kServerShutdown);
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
                    .traces = wish.traces,
                    .leaf_origins = wish.leaf_origins,
                    .leaf_unsub_origins = wish.leaf_unsub_origins,
                    .peer_id = std::move(wish.peer_id)});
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
  for (FrameLanes* const lanes : frames_) {
    lanes->outbound.Drain([&](cluster::LinkId link, std::string_view frame) {
      const auto found = links_.find(link);
      if (found != links_.end() && found->second->route().SendFrame(frame)) return;
      lanes->inbound.Push(link, {}, {});
    });
  }
}

void Routes::OnFrame(cluster::LinkId link, std::string_view frame) {
  const unsigned shard = FramePort::StreamShardOf(frame);
  if (shard < frames_.size() && !frame.empty()) frames_[shard]->inbound.Push(link, {}, frame);
}

void Routes::Tell(cluster::Event event) {
  shard_.context().outbox.SendPlain(
      shard_.context().outbox.interconnect().control(),
      RouteEventRecord{delivery::RecordKind::kRouteEvent, new cluster::Event(std::move(event))});
}

void Routes::Forget(RouteConnection& connection) {
  links_.erase(connection.link());
  ending_.push_back(&connection);
}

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
