// /subsz: the subscriptions, as a count or as a list.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "json/writer.h"
#include "monitor/connz.h"
#include "monitor/inquiry.h"
#include "monitor/query.h"

namespace martlet::monitor {

struct SubszQuery {
  bool subs = false;  // list them
  uint64_t offset = 0;
  uint64_t limit = 1024;
  std::string account;
  std::string test;  // only those that match this subject
};
std::variant<SubszQuery, BadQuery> ReadSubsz(Query& query);

/// Requests statistics about the remembered matches of each shard and, if needed, the subscriptions
/// for the page. They are sorted by shard, and then by connection.
///
/// Source:     docs/internals/spec/monitoring-and-logs.md section 2, /subsz; reference Subsz. The
/// largest and
///             the mean number of subscribers for a remembered subject are not counted here; both
///             are 0.
class SubszInquiry final : public Inquiry {
 public:
  SubszInquiry(SubszQuery query, unsigned shards);

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;

 private:
  // Those of one account are counted by listing them.
  bool WantsList() const { return query_.subs || !query_.account.empty(); }

  const SubszQuery query_;
  const unsigned shards_;
  bool lists_ = false;  // whether the statistics are known
  unsigned shard_ = 0;
  bool first_ = true;
  uint64_t matched_ = 0;  // number of subscriptions, returned or not
  uint64_t cache_hits_ = 0;
  uint64_t cache_misses_ = 0;
  uint64_t cache_entries_ = 0;
  std::vector<SubscriptionInfo> page_;
};

/// All accounts share the caches, so those figures are always the whole server's.
struct SublistStats {
  uint64_t subscriptions = 0;
  uint64_t inserts = 0;
  uint64_t cache_entries = 0;
  uint64_t cache_hits = 0;
  uint64_t cache_misses = 0;
};
/// As members of the open object.
void WriteSublistStats(const SublistStats& stats, json::Writer& json);

}  // namespace martlet::monitor
