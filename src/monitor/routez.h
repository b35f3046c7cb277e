// /routez: the connections to other servers in the cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "json/writer.h"
#include "monitor/connz.h"
#include "monitor/inquiry.h"
#include "monitor/query.h"

namespace martlet::monitor {

struct RoutezQuery {
  bool subs = false;
  bool subs_detail = false;
};
std::variant<RoutezQuery, BadQuery> ReadRoutez(Query& query);

struct RouteLoad {
  std::string remote_name;
  RouteInfo info;
};

/// Requests the routes of each shard and, if needed, all interest of the other servers from one
/// shard. Omits routes that were opened or closed in the meantime.
///
/// Memory:     all interest of the other servers if it was requested, because there are no pages.
/// Source:     docs/internals/spec/monitoring-and-logs.md section 2, /routez; reference Routez.
class RoutezInquiry final : public Inquiry {
 public:
  /// `links` are in the order of the answer.
  RoutezInquiry(RoutezQuery query, unsigned shards, std::vector<RouteLink> links);

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;
  /// In place of Answer().
  std::vector<RouteLoad> Loads() const;

 private:
  struct Found {
    RouteLink link;
    std::optional<RouteInfo> info;
    std::vector<InterestInfo> interest;
  };

  bool ListsInterest() const;
  void TakeRoutes(Piece& piece);
  void TakeInterest(Piece& piece);
  void WriteRoute(const Found& route, int64_t now_ns, json::Writer& json) const;
  void WriteInterest(const Found& route, json::Writer& json) const;

  const RoutezQuery query_;
  const unsigned shards_;
  bool lists_ = false;  // whether the routes are known
  bool done_ = false;
  unsigned shard_ = 0;
  bool first_ = true;
  std::vector<Found> routes_;
  absl::flat_hash_map<uint64_t, size_t> by_rid_;
  absl::flat_hash_map<uint32_t, size_t> by_key_;
};

}  // namespace martlet::monitor
