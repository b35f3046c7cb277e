#include "monitor/summary.h"

#include <algorithm>

namespace martlet::monitor {
namespace {

// The list is in the order of falling ranks.
void InsertRanked(SlowReader reader, int64_t (*rank)(const SlowReader&),
                  std::vector<SlowReader>& list) {
  const auto place =
      std::ranges::find_if(list, [&](const SlowReader& one) { return rank(one) < rank(reader); });
  list.insert(place, std::move(reader));
  if (list.size() > Summary::kSlowMax) list.pop_back();
}

}  // namespace

void Summary::Take(Piece& piece) {
  for (const auto& [account, sum] : piece.accounts) accounts[account].Add(sum);
  for (SlowReader& reader : piece.slow) {
    if (reader.closed_ns != 0) {
      InsertRanked(
          std::move(reader), [](const SlowReader& one) { return one.closed_ns; }, closed);
    } else {
      InsertRanked(
          std::move(reader),
          [](const SlowReader& one) { return static_cast<int64_t>(one.backlog_bytes); }, slow);
    }
  }
  slow_clients += piece.slow_clients;
  slow_links += piece.slow_links;
  for (ConnectionInfo& link : piece.connections) {
    std::vector<ConnectionInfo>& list = link.link->is_spoke ? hubs : leaves;
    const auto place = std::ranges::upper_bound(list, link.cid, {}, &ConnectionInfo::cid);
    list.insert(place, std::move(link));
    if (list.size() > kLinksMax) list.pop_back();
  }
  for (RouteInfo& route : piece.routes) routes.push_back(std::move(route));
  for (GatewayInfo& link : piece.gateways) gateways.push_back(std::move(link));
  cache_hits += piece.cache_hits;
  cache_misses += piece.cache_misses;
  cache_entries += piece.cache_entries;
}

AccountSum Summary::Of(std::string_view account) const {
  const auto found = accounts.find(account);
  return found == accounts.end() ? AccountSum() : found->second;
}

std::vector<PeerSum> SumPeers(std::vector<proto::MemberView> members,
                              const std::vector<RouteLink>& links, const Summary& summary) {
  constexpr int64_t kSilentNs = 1'500'000'000;
  std::vector<PeerSum> peers;
  for (proto::MemberView& member : members) {
    PeerSum& peer = peers.emplace_back(PeerSum{std::move(member)});
    std::optional<int64_t> silent_ns;  // on all its routes; one alone may have a backlog
    for (const RouteLink& link : links) {
      if (link.remote_id != peer.member.id) continue;
      const auto route = std::ranges::find(summary.routes, link.rid, &RouteInfo::rid);
      if (route == summary.routes.end()) continue;
      peer.pending_bytes += route->pending_bytes;
      if (peer.rtt_ns == 0 || (route->rtt_ns != 0 && route->rtt_ns < peer.rtt_ns))
        peer.rtt_ns = route->rtt_ns;
      silent_ns = std::min(silent_ns.value_or(route->silent_ns), route->silent_ns);
    }
    if (silent_ns.value_or(0) < kSilentNs) continue;
    peer.member.state = proto::MemberView::State::kSilent;
    peer.member.failing_ms = static_cast<uint64_t>(*silent_ns / 1'000'000);
    peer.rtt_ns = 0;
  }
  return peers;
}

std::optional<unsigned> SummaryInquiry::Next(Piece& piece) {
  piece.first = first_;
  if (shard_ < shards_) {
    piece.kind = Piece::Kind::kSummary;
    return shard_;
  }
  if (!question_ || streams_) return std::nullopt;
  piece.kind = Piece::Kind::kStreams;
  piece.stream_question = *question_;
  return shards_;
}

void SummaryInquiry::Take(Piece& piece) {
  if (piece.kind == Piece::Kind::kStreams) {
    streams_ = std::move(piece.stream_answer);
    return;
  }
  summary_.Take(piece);
  first_ = piece.last;
  if (piece.last) ++shard_;
}

http::Response SummaryInquiry::Answer(const ServerSnapshot& server) {
  ServerSnapshot complete = server;
  if (streams_) complete.stream_details = &*streams_;
  return page_(summary_, complete);
}

}  // namespace martlet::monitor
