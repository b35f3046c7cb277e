#include "monitor/subsz.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/go_text.h"
#include "json/writer.h"
#include "monitor/subscription_json.h"
#include "subject/subject.h"

namespace martlet::monitor {

std::variant<SubszQuery, BadQuery> ReadSubsz(Query& query) {
  SubszQuery out;
  out.subs = query.Bool({"subs", "subscriptions"});
  const int64_t offset = query.Int("offset");
  const int64_t limit = query.Int("limit");
  if (!query.error().empty()) return BadQuery{query.error(), true};
  out.test = query.Text({"test", "filter_subject"});
  out.account = query.Text({"acc", "account"});
  if (!out.test.empty() && !subject::IsValidLiteral(out.test)) {
    return BadQuery{"invalid test subject, must be valid publish subject: " + out.test, true};
  }
  if (offset > 0) out.offset = static_cast<uint64_t>(offset);
  if (limit > 0) out.limit = static_cast<uint64_t>(limit);
  return out;
}

void WriteSublistStats(const SublistStats& stats, json::Writer& json) {
  const uint64_t matches = stats.cache_hits + stats.cache_misses;
  json.Member("num_subscriptions", stats.subscriptions);
  json.Member("num_cache", stats.cache_entries);
  json.Member("num_inserts", stats.inserts);
  // Counted by another thread a moment ago, so they need not agree.
  json.Member("num_removes", stats.inserts - std::min(stats.inserts, stats.subscriptions));
  json.Member("num_matches", matches);
  const auto hits = static_cast<double>(stats.cache_hits);
  json.Member("cache_hit_rate", matches == 0 ? 0.0 : hits / static_cast<double>(matches));
  json.Member("max_fanout", 0);
  json.Member("avg_fanout", 0);
}

SubszInquiry::SubszInquiry(SubszQuery query, unsigned shards)
    : query_(std::move(query)), shards_(shards) {}

std::optional<unsigned> SubszInquiry::Next(Piece& piece) {
  if (shard_ == shards_) return std::nullopt;
  piece.kind = lists_ ? Piece::Kind::kSubscriptions : Piece::Kind::kCache;
  piece.first = first_;
  piece.cids.clear();
  piece.test = query_.test;
  piece.account = query_.account;
  // Of what this shard has left; those before the page count, those behind it, too.
  piece.skip = query_.offset > matched_ ? query_.offset - matched_ : 0;
  piece.take = query_.subs ? query_.limit - page_.size() : 0;
  return shard_;
}

void SubszInquiry::Take(Piece& piece) {
  cache_hits_ += piece.cache_hits;
  cache_misses_ += piece.cache_misses;
  cache_entries_ += piece.cache_entries;
  matched_ += piece.matched;
  page_.insert(page_.end(), std::make_move_iterator(piece.subscriptions.begin()),
               std::make_move_iterator(piece.subscriptions.end()));
  first_ = piece.last;
  if (!piece.last || ++shard_ < shards_ || lists_ || !WantsList()) return;
  lists_ = true;
  shard_ = 0;
}

http::Response SubszInquiry::Answer(const ServerSnapshot& server) {
  const Totals& totals = server.totals;
  // What other servers want is counted, and not told.
  uint64_t there = totals.all_subscriptions();
  uint64_t made = totals.all_subscriptions_made();
  if (!query_.account.empty() && query_.test.empty()) there = made = matched_;
  if (!HasAccount(server, query_.account)) there = made = 0;
  std::string body;
  json::Writer json(body, server.layout());
  json.BeginObject();
  json.Member("server_id", server.info.server_id);
  json.Member("now", base::GoTime(server.now_ns));
  WriteSublistStats({there, made, cache_entries_, cache_hits_, cache_misses_}, json);
  json.Member("total", query_.subs ? matched_ : 0);
  json.Member("offset", query_.offset);
  json.Member("limit", query_.limit);
  if (!page_.empty()) {
    json.Key("subscriptions_list");
    json.BeginArray();
    for (const SubscriptionInfo& subscription : page_) {
      WriteSubscription(subscription, &server.accounts, json);
    }
    json.EndArray();
  }
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
