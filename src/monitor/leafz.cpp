#include "monitor/leafz.h"

#include <algorithm>
#include <utility>

#include "json/writer.h"
#include "monitor/go_values.h"
#include "monitor/pages.h"

namespace martlet::monitor {
namespace {

void WriteLeaf(const ConnectionInfo& info, json::Writer& json) {
  json.BeginObject();
  json.Member("id", info.cid);
  json.Member("name", info.link->peer_name);
  json.Member("is_spoke", info.link->is_spoke);
  json.OptionalMember("is_isolated", info.link->is_isolated);
  json.Member("account", info.account);
  json.Member("ip", info.ip);
  json.Member("port", info.port);
  json.Member("rtt", RttText(info.rtt_ns));
  json.Member("in_msgs", info.in_msgs);
  json.Member("out_msgs", info.out_msgs);
  json.Member("in_bytes", info.in_bytes);
  json.Member("out_bytes", info.out_bytes);
  json.Member("subscriptions", info.subscriptions);
  if (!info.subscription_list.empty()) {
    json.Key("subscriptions_list");
    json.BeginArray();
    for (const SubscriptionInfo& one : info.subscription_list)
      json.Value(std::string_view(one.subject));
    json.EndArray();
  }
  json.OptionalMember("compression", info.link->compression);
  json.OptionalMember("websocket", info.websocket);
  WriteProxy(info.proxy, json);
  json.EndObject();
}

}  // namespace

std::optional<unsigned> LeafzInquiry::Next(Piece& piece) {
  if (step_ < shards_) {
    piece.kind = Piece::Kind::kLinks;
    piece.first = first_;
    piece.account = query_.account;
    return step_;
  }
  if (step_ > shards_ || !interest_.is_wanted()) return std::nullopt;
  LinkInterest::Prepare(first_, query_.account, {}, piece);
  return 0;
}

void LeafzInquiry::Take(Piece& piece) {
  for (ConnectionInfo& link : piece.connections) links_.push_back(std::move(link));
  interest_.Take(piece);
  first_ = piece.last;
  if (!piece.last || ++step_ != shards_ || !query_.subs) return;
  for (ConnectionInfo& link : links_) interest_.Want(link);
}

http::Response LeafzInquiry::Answer(const ServerSnapshot& server) {
  std::vector<const ConnectionInfo*> sorted;
  sorted.reserve(links_.size());
  for (const ConnectionInfo& link : links_) sorted.push_back(&link);
  std::ranges::sort(sorted, {}, &ConnectionInfo::cid);
  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  json.Member("leafnodes", links_.size());
  json.Key("leafs");
  json.BeginArray();
  for (const ConnectionInfo* const link : sorted) WriteLeaf(*link, json);
  json.EndArray();
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
