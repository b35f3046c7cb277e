// The sums over all connections, and the few that stand out.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "monitor/inquiry.h"
#include "proto/member_view.h"

namespace martlet::monitor {

/// Bound: kSlowMax open slow readers and as many closed ones; kLinksMax links of each role.
struct Summary {
  static constexpr size_t kSlowMax = 16;
  static constexpr size_t kLinksMax = 32;

  void Take(Piece& piece);
  /// All zero if it has had no connection.
  AccountSum Of(std::string_view account) const;

  std::map<std::string_view, AccountSum> accounts;
  std::vector<SlowReader> slow;    // the furthest behind first
  std::vector<SlowReader> closed;  // the latest first
  uint64_t slow_clients = 0;
  uint64_t slow_links = 0;
  std::vector<ConnectionInfo> hubs;    // the oldest links on which this server is the spoke
  std::vector<ConnectionInfo> leaves;  // and of the others
  std::vector<RouteInfo> routes;
  std::vector<GatewayInfo> gateways;
  uint64_t cache_hits = 0;
  uint64_t cache_misses = 0;
  uint64_t cache_entries = 0;
};

/// Another server, with the sums over the routes to it.
struct PeerSum {
  proto::MemberView member;
  uint64_t pending_bytes = 0;
  int64_t rtt_ns = 0;  // the shortest; 0: unknown
};
std::vector<PeerSum> SumPeers(std::vector<proto::MemberView> members,
                              const std::vector<RouteLink>& links, const Summary& summary);

/// Walks the connections of each shard, and then asks the first stream shard, if it has a question
/// for that. The page gets no `stream_details` if that does not answer.
class SummaryInquiry final : public Inquiry {
 public:
  using Page = std::function<http::Response(const Summary&, const ServerSnapshot&)>;

  SummaryInquiry(unsigned shards, Page page, std::optional<StreamQuestion> question = {})
      : shards_(shards), page_(std::move(page)), question_(std::move(question)) {}

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;
  bool does_without_streams() const override { return true; }

 private:
  const unsigned shards_;
  const Page page_;
  const std::optional<StreamQuestion> question_;
  unsigned shard_ = 0;
  bool first_ = true;
  Summary summary_;
  std::optional<StreamAnswer> streams_;
};

}  // namespace martlet::monitor
