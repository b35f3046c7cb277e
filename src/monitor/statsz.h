// The load of a server, as `nats server ls` shows it.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "monitor/gatewayz.h"
#include "monitor/inquiry.h"
#include "monitor/routez.h"

namespace martlet::monitor {

/// The member `statsz`. Source: docs/internals/spec/monitoring-and-logs.md section 5.
http::Response Statsz(const ServerSnapshot& server, const std::vector<RouteLoad>& routes,
                      const std::vector<ClusterLinks>& clusters = {});

class StatszInquiry final : public Inquiry {
 public:
  StatszInquiry(unsigned shards, std::vector<RouteLink> links, bool has_gateways)
      : routes_({}, shards, std::move(links)), gateways_({}, has_gateways ? shards : 0) {}

  std::optional<unsigned> Next(Piece& piece) override {
    const std::optional<unsigned> shard = routes_.Next(piece);
    return shard ? shard : gateways_.Next(piece);
  }
  void Take(Piece& piece) override {
    piece.kind == Piece::Kind::kRoutes ? routes_.Take(piece) : gateways_.Take(piece);
  }
  http::Response Answer(const ServerSnapshot& server) override {
    return Statsz(server, routes_.Loads(), ByCluster(gateways_.links(), server));
  }

 private:
  RoutezInquiry routes_;
  GatewayzInquiry gateways_;
};

}  // namespace martlet::monitor
