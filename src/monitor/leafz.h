// /leafz: the links to leaf nodes and hubs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "monitor/inquiry.h"
#include "monitor/link_interest.h"

namespace martlet::monitor {

struct LeafzQuery {
  bool subs = false;
  std::string account = {};  // empty: all
};

/// Requests the links of each shard and, if needed, the interest of their peers from one shard.
///
/// Memory:     all links that were asked for, with their subjects, because there are no pages.
/// Source:     docs/internals/spec/leafnodes.md section 5; reference Leafz.
class LeafzInquiry final : public Inquiry {
 public:
  LeafzInquiry(LeafzQuery query, unsigned shards) : query_(std::move(query)), shards_(shards) {}

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;

 private:
  const LeafzQuery query_;
  const unsigned shards_;
  unsigned step_ = 0;  // one for each shard, and then one for the interest
  bool first_ = true;
  std::vector<ConnectionInfo> links_;
  LinkInterest interest_;
};

}  // namespace martlet::monitor
