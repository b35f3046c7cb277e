// /gatewayz: the links to and from other clusters.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "monitor/inquiry.h"
#include "monitor/query.h"

namespace martlet::monitor {

struct GatewayzQuery {
  std::string cluster = {};  // empty: all
  bool accounts = false;
  std::string account = {};  // empty: all
  bool subs = false;
  bool subs_detail = false;
};
/// If a parameter is invalid, query.error() has the reason.
GatewayzQuery ReadGatewayz(Query& query);

/// Another cluster with the links of this server, which it borrows.
struct ClusterLinks {
  OtherCluster state;
  const GatewayInfo* outbound = nullptr;
  std::vector<const GatewayInfo*> inbound = {};  // the oldest first

  int64_t rtt_ns() const { return outbound == nullptr ? 0 : outbound->connection.rtt_ns; }
  uint64_t pending_bytes() const {
    return outbound == nullptr ? 0 : outbound->connection.pending_bytes;
  }
};
/// Those that the server knows or has links with, by name.
std::vector<ClusterLinks> ByCluster(const std::vector<GatewayInfo>& links,
                                    const ServerSnapshot& server);
/// As in the reference, no inbound link is.
bool IsConfigured(const GatewayInfo& link, const ServerSnapshot& server);

/// Requests the links of each shard. For accounts it then asks each shard what it has announced,
/// and one shard for the interest of the other clusters.
///
/// Memory:     all that interest if its subjects were requested, because there are no pages.
/// Source:     docs/internals/spec/leafnodes.md section 6; reference Gatewayz.
class GatewayzInquiry final : public Inquiry {
 public:
  /// `shards` is 0 if the server has no gateways.
  GatewayzInquiry(GatewayzQuery query, unsigned shards)
      : query_(std::move(query)), shards_(shards) {}

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;
  /// In place of Answer().
  const std::vector<GatewayInfo>& links() const { return links_; }

 private:
  struct OfAccount {
    uint64_t subscriptions = 0;
    uint64_t queue_subscriptions = 0;
    std::vector<InterestInfo> list;
  };

  void WriteLink(const GatewayInfo& link, const ServerSnapshot& server, json::Writer& json) const;
  void WriteAccount(std::string_view name, const OfAccount& account, uint64_t cid,
                    json::Writer& json) const;

  const GatewayzQuery query_;
  const unsigned shards_;
  unsigned step_ = 0;  // two for each shard, and then one for the interest
  bool first_ = true;
  std::vector<GatewayInfo> links_;
  std::vector<uint64_t> inbound_;                                       // of the present shard
  std::map<uint32_t, uint64_t> outbound_;                               // by key
  std::map<uint64_t, std::map<std::string_view, OfAccount>> accounts_;  // by link
};

}  // namespace martlet::monitor
