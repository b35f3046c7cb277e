// The load of a server, as `nats server ls` shows it.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "monitor/inquiry.h"
#include "monitor/routez.h"

namespace martlet::monitor {

/// The member `statsz`. Source: docs/internals/spec/monitoring-and-logs.md section 5.
http::Response Statsz(const ServerSnapshot& server, const std::vector<RouteLoad>& routes);

class StatszInquiry final : public Inquiry {
 public:
  StatszInquiry(unsigned shards, std::vector<RouteLink> links)
      : routes_({}, shards, std::move(links)) {}

  std::optional<unsigned> Next(Piece& piece) override { return routes_.Next(piece); }
  void Take(Piece& piece) override { routes_.Take(piece); }
  http::Response Answer(const ServerSnapshot& server) override {
    return Statsz(server, routes_.Loads());
  }

 private:
  RoutezInquiry routes_;
};

}  // namespace martlet::monitor
