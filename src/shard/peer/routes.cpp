#include "shard/peer/routes.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>
#include <variant>

#include "base/check.h"
#include "shard/peer/route_connection.h"
#include "shard/shard.h"
#include "shard/socket_options.h"
#include "shard/stream/frame_port.h"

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

Connection* Routes::Adopt(const AdoptRouteRecord& record) {
  base::UniqueFd fd(record.fd);
  const std::unique_ptr<const std::string> dialed_host(record.dialed_host);
  FitForRoute(fd.get(), shard_.context().settings->options);
  const std::optional<session::Peer> peer = PeerOf(fd.get(), record.link);
  if (!peer) return nullptr;
  auto* connection =
      new RouteConnection(shard_, std::move(fd),
                          {.id = record.link, .peer = *peer, .solicited = dialed_host != nullptr});
  connection->Start(dialed_host != nullptr ? *dialed_host : "");
  Add(*connection);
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
                    .peer_id = std::move(wish.peer_id),
                    .groups_apart = wish.groups_apart});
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
  if (auto* const connection = static_cast<RouteConnection*>(Find(record.link)))
    std::visit(Performer{connection->route()}, *action);
}

void Routes::SendFrames() {
  for (FrameLanes* const lanes : frames_) {
    lanes->outbound.Drain([&](cluster::LinkId link, std::string_view frame) {
      auto* const connection = static_cast<RouteConnection*>(Find(link));
      if (connection != nullptr && connection->route().SendFrame(frame)) return;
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

bool Routes::is_idle() const {
  return !shard_.context().interest->busy() && !has_frames() &&
         std::ranges::all_of(links_, [](const auto& link) { return link.second->can_stay(); });
}

void Routes::Export(handover::Writer& out) {
  const handover::Writer::Group group(out);
  shard_.context().interest->Export(out);
  shard_.context().barriers->Export(out);
  ExportLinks(out);
  shard_.context().interest->downlinks().Export(out);
}

void Routes::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  bool has_interest =
      fields.IsolateNext([&](handover::Reader& part) { shard_.context().interest->Import(part); });
  fields.IsolateNext([&](handover::Reader& part) { shard_.context().barriers->Import(part); });
  ImportLinks(fields);
  if (!fields.ok()) return;
  has_interest &= fields.IsolateNext([&](handover::Reader& part) {
    shard_.context().interest->downlinks().Import(part, shard_.context().accounts);
  });
  if (!has_interest) LeaveOutAll();
}

PeerConnection* Routes::ImportConnection(int fd, handover::Reader& in) {
  session::RouteHandover::Identity identity = session::RouteHandover::ImportIdentity(in);
  if (!MayImport(fd, identity.id, in)) return nullptr;
  return new RouteConnection(shard_, base::UniqueFd(fd), std::move(identity));
}

void Routes::FinishImport() { shard_.context().interest->FinishImport(); }

}  // namespace martlet::shard
