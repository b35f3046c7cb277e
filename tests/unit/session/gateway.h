// Gateways without sockets.
#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_session.h"
#include "session/system/system_requests.h"
#include "world.h"

namespace martlet::session {

/// Registered from the start.
class Gateway final : public FakeConnection, public GatewayHost {
 public:
  Gateway(ShardContext& context, bool is_outbound, const gateway::Register& role)
      : session(context, *this, *this, {role.link, {"127.0.0.1", 7222}, is_outbound}) {
    session.Register(role);
  }
  ~Gateway() { session.Detach(); }
  Gateway(const Gateway&) = delete;
  Gateway& operator=(const Gateway&) = delete;

  void Report(gateway::LinkEvent) override { session.Proceed(); }
  bool Settle() override {
    if (session.closing()) session.Detach();
    return !session.closing() && session.TakeResumeDue();
  }

  void Feed(std::string_view bytes) { session.OnBytes(bytes, nullptr); }
  /// What waits to be sent, or so much of it; it counts as sent then.
  std::string Take(size_t most = SIZE_MAX) {
    std::string text;
    std::array<iovec, 16> parts;
    while (text.size() < most && !session.outbound().empty()) {
      const size_t before = text.size();
      const size_t count = session.outbound().Gather(parts, most - before);
      for (size_t i = 0; i < count; ++i)
        text.append(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
      text.resize(std::min(text.size(), most));
      session.Sent(text.size() - before, session.outbound());
    }
    session.PrepareOutput();
    return text;
  }

  GatewaySession session;
};

/// One server of the cluster A, with two shards.
class GatewayWorld {
 public:
  explicit GatewayWorld(Options options = {}) : world_(kShards, Named(std::move(options))) {
    for (unsigned shard = 0; shard < kShards; ++shard) {
      contexts_.push_back(std::make_unique<GatewayContext>(world_.context(shard), *shared_));
      world_.context(shard).gateway = contexts_.back().get();
    }
  }
  ~GatewayWorld() {
    for (const auto& link : links_) link->session.Close(CloseReason::kServerShutdown);
    Settle();
    for (unsigned shard = 0; shard < kShards; ++shard) {
      contexts_[shard]->replies.Close();
      world_.context(shard).gateway = nullptr;
      FreeRequests(shard);
    }
  }
  GatewayWorld(const GatewayWorld&) = delete;
  GatewayWorld& operator=(const GatewayWorld&) = delete;

  World& world() { return world_; }
  Gateway& Outbound(const std::string& cluster, gateway::StreamTerms terms = {}) {
    return Add(1, true, cluster, terms);
  }
  Gateway& Inbound(const std::string& cluster, gateway::StreamTerms terms = {}) {
    return Add(0, false, cluster, terms);
  }
  void Settle() {
    for (bool is_busy = true; is_busy;) {
      world_.Settle();
      is_busy = world_.context(0).interest->Continue();
      is_busy |= world_.context(1).interest->Continue();
    }
    world_.Settle();
  }
  template <class Connection>
  void Feed(Connection& connection, std::string_view bytes) {
    connection.Feed(bytes);
    Settle();
  }

 private:
  static constexpr unsigned kShards = 2;

  static Options Named(Options options) {
    options.gateway.name = "A";
    options.gateway.port = 7222;
    return options;
  }
  // No control shard takes the request to greet a new cluster.
  void FreeRequests(unsigned shard) {
    Interconnect& rings = world_.context(shard).outbox.interconnect();
    base::ByteRing& ring = rings.ring(shard, rings.control());
    for (auto record = ring.Front(); record.data() != nullptr; record = ring.Front()) {
      if (KindOf(record) == RecordKind::kSystemRequest)
        delete DecodePlain<SystemRequestRecord>(record).request;
      ring.Pop(record);
    }
  }
  Gateway& Add(unsigned shard, bool is_outbound, const std::string& cluster,
               gateway::StreamTerms terms) {
    const gateway::Register role = {.link = 1000 + links_.size(),
                                    .cluster = cluster,
                                    .peer_id = "N" + cluster,
                                    .peer_name = cluster + "1",
                                    .headers = true,
                                    .streams = terms};
    links_.push_back(std::make_unique<Gateway>(world_.context(shard), is_outbound, role));
    Settle();
    return *links_.back();
  }

  World world_;
  const std::unique_ptr<SharedGateways> shared_ = std::make_unique<SharedGateways>();
  std::vector<std::unique_ptr<GatewayContext>> contexts_;
  std::vector<std::unique_ptr<Gateway>> links_;
};

}  // namespace martlet::session
