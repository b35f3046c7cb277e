#include "shard/snapshots.h"

#include <algorithm>
#include <utility>

#include "delivery/subscription.h"
#include "monitor/summary.h"
#include "session/gateway/gateway_announcer.h"
#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_interest.h"
#include "session/gateway/gateway_session.h"
#include "session/interest/leaf_traffic.h"
#include "session/leaf/leaf_link.h"
#include "subject/group_name.h"
#include "subject/subject.h"

namespace martlet::shard {

using delivery::Subscription;
using monitor::Piece;
using session::ClientSession;
using session::GatewaySession;

namespace {

// Null unless it is a link that is up.
const session::LeafTraffic* LinkTrafficOf(const ClientSession& client) {
  return client.leaf() == nullptr ? nullptr : client.leaf()->traffic();
}

// A link is shown from the end of its handshake on.
bool IsShown(const ClientSession& client) {
  return client.leaf() == nullptr || LinkTrafficOf(client) != nullptr;
}

monitor::AccountTotals TotalsOf(const delivery::Traffic& traffic) {
  return {traffic.in_msgs, traffic.in_bytes, traffic.out_msgs, traffic.out_bytes};
}

monitor::AccountSum SumOf(const ClientSession& client) {
  const monitor::AccountTotals totals = TotalsOf(client.traffic());
  if (const session::LeafTraffic* const link = LinkTrafficOf(client)) {
    return {.subscriptions = link->subscriptions(),
            .clients = totals,
            .pending_bytes = client.leaf()->pending_bytes(),
            .links = 1,
            .of_links = totals};
  }
  return {.connections = 1,
          .subscriptions = client.subscriptions().size(),
          .clients = totals,
          .pending_bytes = client.outbound().pending_bytes()};
}

void AddLinkFacts(const session::LeafLink& link, monitor::ConnectionInfo& info) {
  info.pending_bytes = link.pending_bytes();
  info.link = {.peer_name = std::string(link.peer_name()), .compression = link.compression()};
  const session::LeafTraffic* const traffic = link.traffic();
  if (traffic == nullptr) return;
  info.subscriptions = static_cast<uint32_t>(traffic->subscriptions());
  info.link->key = traffic->key();
  info.link->is_spoke = traffic->role().is_spoke;
  info.link->is_isolated = traffic->role().is_isolated;
}

monitor::GatewayInfo DescribeGateway(const GatewaySession& link) {
  const delivery::Traffic& traffic = link.traffic();
  monitor::GatewayInfo info = {
      .cluster = link.role().cluster,
      .is_outbound = link.is_outbound(),
      .peer_name = link.role().peer_name,
      .connection = {.cid = link.id(),
                     .ip = link.peer().ip,
                     .port = link.peer().port,
                     .start_ns = static_cast<int64_t>(link.start_ns()),
                     .last_activity_ns = static_cast<int64_t>(link.last_activity_ns()),
                     .rtt_ns = static_cast<int64_t>(link.round_trip_ns()),
                     .pending_bytes = link.outbound().pending_bytes(),
                     .in_msgs = traffic.in_msgs,
                     .in_bytes = traffic.in_bytes,
                     .out_msgs = traffic.out_msgs,
                     .out_bytes = traffic.out_bytes,
                     .name = link.role().peer_id}};
  if (link.tls() != nullptr) {
    info.connection.tls = *link.tls();
    info.connection.tls->first = false;  // that is an option of other ports
  }
  if (link.interest() == nullptr) return info;
  info.key = link.interest()->wanted().key();
  info.connection.subscriptions = static_cast<uint32_t>(link.interest()->wanted().size());
  return info;
}

// The server adds filters of its own for gateways: for replies, and for their JetStream.
bool IsListed(const subject::Filter& filter, bool of_gateways) {
  if (filter.leaf() == nullptr || delivery::PeerOf(filter).gateway == nullptr) return !of_gateways;
  const delivery::LeafPeer& peer = delivery::PeerOf(filter);
  return of_gateways && peer.link_key == 0 && peer.origin_id == 0;
}

// The sid of an MQTT subscription begins with its options, which end at the first colon.
std::string_view ShownSid(const Subscription& subscription) {
  const std::string_view sid = subscription.sid();
  if (!session::AsClient(subscription.client()).identity().is_mqtt()) return sid;
  return sid.substr(sid.find(':') + 1);  // npos + 1 is 0: all of it
}

}  // namespace

void Snapshots::Answer(Piece& piece) {
  piece.ClearAnswer();
  switch (piece.kind) {
    case Piece::Kind::kConnections:
      return TellConnections(piece);
    case Piece::Kind::kClosed:
      return TellClosed(piece);
    case Piece::Kind::kSubscriptions:
      return TellSubscriptions(piece);
    case Piece::Kind::kCache:
      return TellCache(piece);
    case Piece::Kind::kSummary:
      return TellSummary(piece);
    case Piece::Kind::kLinks:
      return TellLinks(piece);
    case Piece::Kind::kRoutes:
      return TellRoutes(piece);
    case Piece::Kind::kGateways:
      piece.last = TellGateways(piece);
      return;
    case Piece::Kind::kGatewayAccounts:
      return TellGatewayAccounts(piece);
    case Piece::Kind::kInterest:
    case Piece::Kind::kLinkInterest:
    case Piece::Kind::kGatewayInterest:
      return TellInterest(piece);
    case Piece::Kind::kStreams:
    case Piece::Kind::kKick:
    case Piece::Kind::kLameDuck:
      return;  // another one answers
  }
}

void Snapshots::TellCache(Piece& piece) const {
  piece.cache_hits = context_.cache.stats().hits;
  piece.cache_misses = context_.cache.stats().misses;
  piece.cache_entries = context_.cache.size();
}

// The next connection of the walk, which stands behind it then. At the end the marker is taken
// away.
const ClientSession* Snapshots::Next() {
  base::ListNode* const node = context_.roster.Next(marker_);
  if (node != nullptr) {
    const auto* client = static_cast<const ClientSession*>(node);
    if (client->start_ns() <= began_ns_) {
      context_.roster.MoveBehind(*node, marker_);
      return client;
    }
  }
  marker_.Unlink();
  return nullptr;
}

const ClientSession* Snapshots::Find(uint64_t cid) const {
  const auto found = context_.clients.find(cid);
  return found == context_.clients.end() ? nullptr : &session::AsClient(*found->second);
}

void Snapshots::BeginWalk() {
  marker_.Unlink();
  context_.roster.PushFront(marker_);
  began_ns_ = context_.now_ns;
  links_listed_ = {};
}

void Snapshots::TellSummary(Piece& piece) {
  if (piece.first) BeginWalk();
  // An account may come several times; its clients are mostly neighbours.
  const auto sum_of = [&](subject::AccountId account) -> monitor::AccountSum& {
    const std::string& name = context_.accounts[account].name;
    if (piece.accounts.empty() || piece.accounts.back().first.data() != name.data()) {
      piece.accounts.emplace_back(name, monitor::AccountSum());
    }
    return piece.accounts.back().second;
  };
  std::vector<const ClientSession*> slow;
  for (size_t i = 0; i < kSummedMax && marker_.linked(); ++i) {
    const ClientSession* const client = Next();
    if (client == nullptr) break;
    if (!IsShown(*client)) continue;
    sum_of(client->account()).Add(SumOf(*client));
    const session::LeafTraffic* const link = LinkTrafficOf(*client);
    if (link != nullptr && links_listed_[link->role().is_spoke]++ < monitor::Summary::kLinksMax)
      piece.connections.push_back(Describe(*client, false));
    if (!SlowReaders::IsSlow(*client)) continue;
    slow.push_back(client);
    ++(link == nullptr ? piece.slow_clients : piece.slow_links);
  }
  SlowReaders::List(std::move(slow), piece.slow);
  piece.last = TellGateways(piece) && !marker_.linked();
  if (!piece.last) return;
  TellCache(piece);
  slow_.ListClosed(context_.now_ns, piece.slow);
  for (const auto& [key, route] : context_.routes) {
    piece.routes.push_back(Describe(session::AsRoute(*route)));
    session::AsRoute(*route).Probe();  // for the next summary
    if (SlowReaders::IsSlow(*route))
      piece.slow.push_back(SlowReaders::Describe(session::AsRoute(*route)));
  }
  const auto tell_traffic = [&](const auto& traffic,
                                monitor::AccountTotals monitor::AccountSum::*to) {
    for (subject::AccountId account = 0; account < traffic.size(); ++account) {
      const auto& [in_msgs, in_bytes, out_msgs, out_bytes] = traffic[account];
      if (in_msgs + out_msgs > 0) sum_of(account).*to = {in_msgs, in_bytes, out_msgs, out_bytes};
    }
  };
  tell_traffic(context_.route_traffic, &monitor::AccountSum::routes);
  tell_traffic(context_.gateway_traffic, &monitor::AccountSum::gateways);
  for (const auto& [account, totals] : closed_link_traffic_) sum_of(account).of_links.Add(totals);
}

void Snapshots::TellLinks(Piece& piece) {
  if (context_.stats.leaves.Get() == 0) return marker_.Unlink();
  if (piece.first) BeginWalk();
  for (size_t i = 0;
       i < kSummedMax && marker_.linked() && piece.connections.size() < kConnectionsMax; ++i) {
    const ClientSession* const client = Next();
    if (client == nullptr || LinkTrafficOf(*client) == nullptr) continue;
    if (piece.account.empty() || piece.account == context_.accounts[client->account()].name)
      piece.connections.push_back(Describe(*client, false));
  }
  piece.last = !marker_.linked();
}

void Snapshots::TellConnections(Piece& piece) {
  if (piece.cid != 0) {
    if (const ClientSession* client = Find(piece.cid); client != nullptr && IsShown(*client)) {
      piece.connections.push_back(Describe(*client, piece.auth));
    }
    return;
  }
  if (piece.first) BeginWalk();
  for (size_t i = 0; i < kConnectionsMax && marker_.linked(); ++i) {
    if (const ClientSession* client = Next(); client != nullptr && IsShown(*client))
      piece.connections.push_back(Describe(*client, piece.auth));
  }
  piece.last = !marker_.linked();
}

monitor::ConnectionInfo Snapshots::Describe(const ClientSession& client, bool with_jwt) {
  const delivery::Traffic& traffic = client.traffic();
  monitor::ConnectionInfo info = {
      .cid = client.id(),
      .ip = client.identity().address().ip,
      .port = client.identity().address().port,
      .start_ns = static_cast<int64_t>(client.start_ns()),
      .last_activity_ns = static_cast<int64_t>(client.last_activity_ns()),
      .rtt_ns = static_cast<int64_t>(client.round_trip_ns()),
      .pending_bytes = client.outbound().pending_bytes(),
      .in_msgs = traffic.in_msgs,
      .in_bytes = traffic.in_bytes,
      .out_msgs = traffic.out_msgs,
      .out_bytes = traffic.out_bytes,
      .stalls = client.stalls(),
      .subscriptions = static_cast<uint32_t>(client.subscriptions().size()),
      .account = client.context().accounts[client.account()].name,
      .websocket = client.identity().websocket() != nullptr,
      .mqtt = client.identity().is_mqtt(),
      .mqtt_version = static_cast<uint8_t>(client.identity().mqtt_version()),
      .mqtt_client = std::string(client.identity().mqtt_client()),
      .proxy = client.proxy(),
  };
  if (const base::PeerProcess* process = client.identity().process()) info.process = *process;
  if (const proto::TlsFacts* tls = client.identity().tls()) info.tls = *tls;
  const session::ClientIdentity::Words words = client.identity().words();
  info.name = words.name;
  info.lang = words.lang;
  info.version = words.version;
  info.user = words.user;
  if (client.leaf() != nullptr) AddLinkFacts(*client.leaf(), info);
  if (!with_jwt) return info;
  session::JwtFacts facts = client.jwt_facts();
  info.jwt = std::move(facts.jwt);
  info.issuer_key = std::move(facts.issuer_key);
  info.tags = std::move(facts.tags);
  return info;
}

void Snapshots::Remember(const ClientSession& client) {
  slow_.OnClosed(client);
  if (client.leaf() != nullptr && client.traffic().in_msgs + client.traffic().out_msgs > 0)
    closed_link_traffic_[client.account()].Add(TotalsOf(client.traffic()));
  if (closed_max_ == 0) return;
  monitor::ConnectionInfo info = Describe(client, true);
  std::string().swap(info.jwt);  // thousands are kept, and each may be as large as a CONNECT
  info.stop_ns = static_cast<int64_t>(context_.now_ns);
  info.reason = proto::Name(client.close_reason());
  if (closed_.size() < closed_max_) {
    closed_.push_back(std::move(info));
  } else {
    closed_[closed_count_ % closed_max_] = std::move(info);
  }
  ++closed_count_;
}

void Snapshots::TellClosed(Piece& piece) {
  const uint64_t oldest = closed_count_ - closed_.size();
  if (piece.first) {
    closed_next_ = oldest;
    closed_end_ = closed_count_;
  }
  closed_next_ = std::max(closed_next_, oldest);  // what lay before it has been overwritten
  const uint64_t end = std::min(closed_next_ + kConnectionsMax, closed_end_);
  for (; closed_next_ < end; ++closed_next_) {
    const monitor::ConnectionInfo& info = closed_[closed_next_ % closed_max_];
    if (piece.cid == 0 || info.cid == piece.cid) piece.connections.push_back(info);
  }
  piece.last = closed_next_ >= closed_end_;
}

void Snapshots::TellSubscriptions(Piece& piece) {
  size_t budget = kSubscriptionsMax;
  if (piece.first) {
    cid_ = 0;
    next_cid_ = 0;
    marker_.Unlink();
    if (piece.cids.empty()) context_.roster.PushFront(marker_);
    began_ns_ = context_.now_ns;
  }
  piece.last = false;
  for (size_t connections = 0; connections < kConnectionsMax; ++connections) {
    if (cid_ == 0) {
      cid_ = NextSubscriber(piece);
      told_ = 0;
    }
    if (cid_ == 0) break;
    const ClientSession* const client = Find(cid_);
    if (client != nullptr && !TellSubscriptionsOf(*client, budget, piece)) return;
    cid_ = 0;
  }
  piece.last = !marker_.linked() && next_cid_ >= piece.cids.size();
}

// Whose subscriptions come next; 0: nobody's.
uint64_t Snapshots::NextSubscriber(const Piece& piece) {
  if (!piece.cids.empty()) {
    return next_cid_ < piece.cids.size() ? piece.cids[next_cid_++] : 0;
  }
  const ClientSession* const next = marker_.linked() ? Next() : nullptr;
  return next == nullptr ? 0 : next->id();
}

// False when the budget is used up before the end.
bool Snapshots::TellSubscriptionsOf(const ClientSession& client, size_t& budget, Piece& piece) {
  const std::string& account = context_.accounts[client.account()].name;
  if (!piece.account.empty() && piece.account != account) return true;
  const session::ClientSubscriptions::Set& set = client.subscriptions().set();
  // Nobody asks which ones: counting is enough.
  const bool all_match = piece.test.empty() && told_ == 0;
  if (all_match && (set.size() <= piece.skip || piece.take == 0)) {
    piece.matched += set.size();
    piece.skip -= std::min<uint64_t>(piece.skip, set.size());
    return true;
  }
  auto place = Place(client);
  for (; place != set.end() && budget > 0; ++place, ++told_, --budget) {
    TellSubscription(**place, piece);
  }
  if (place == set.end()) return true;
  place_ = place;
  changes_ = client.subscriptions().changes();
  return false;
}

// Where telling goes on.
Snapshots::SubscriptionPlace Snapshots::Place(const ClientSession& client) {
  const session::ClientSubscriptions::Set& set = client.subscriptions().set();
  if (told_ == 0) return set.begin();
  if (changes_ == client.subscriptions().changes()) return place_;
  told_ = std::min(told_, set.size());
  SubscriptionPlace place = set.begin();
  for (size_t i = 0; i < told_; ++i) ++place;
  return place;
}

void Snapshots::TellSubscription(const Subscription& subscription, Piece& piece) const {
  const subject::Filter& filter = *subscription.filter;
  if (!piece.test.empty() && !subject::Overlap(filter.text(), piece.test)) return;
  ++piece.matched;
  if (piece.skip > 0) {
    --piece.skip;
    return;
  }
  if (piece.take == 0) return;
  --piece.take;
  piece.subscriptions.push_back({.subject = std::string(filter.text()),
                                 .queue = std::string(filter.queue()),
                                 .sid = std::string(ShownSid(subscription)),
                                 .msgs = static_cast<uint64_t>(subscription.delivered),
                                 .max = static_cast<uint64_t>(subscription.max),
                                 .cid = subscription.client().id(),
                                 .account = context_.accounts[filter.account()].name});
}

void Snapshots::TellRoutes(Piece& piece) {
  if (piece.first) {
    route_keys_.clear();
    for (const auto& [key, route] : context_.routes) route_keys_.push_back(key);
    next_route_ = 0;
  }
  const size_t end = std::min(next_route_ + kConnectionsMax, route_keys_.size());
  for (; next_route_ < end; ++next_route_) {
    const auto found = context_.routes.find(route_keys_[next_route_]);
    if (found != context_.routes.end())
      piece.routes.push_back(Describe(session::AsRoute(*found->second)));
  }
  piece.last = next_route_ == route_keys_.size();
}

monitor::RouteInfo Snapshots::Describe(const session::RouteSession& route) {
  const delivery::Traffic& traffic = route.traffic();
  return {
      .rid = route.id(),
      .key = route.key(),
      .ip = route.peer().ip,
      .port = route.peer().port,
      .start_ns = static_cast<int64_t>(route.start_ns()),
      .last_activity_ns = static_cast<int64_t>(route.last_activity_ns()),
      .rtt_ns = static_cast<int64_t>(route.round_trip_ns()),
      .pending_bytes = route.pending_bytes(),
      .in_msgs = traffic.in_msgs,
      .in_bytes = traffic.in_bytes,
      .out_msgs = traffic.out_msgs,
      .out_bytes = traffic.out_bytes,
      .subscriptions = route.interest().size(),
      .silent_ns = static_cast<int64_t>(
          route.silent_since_ns() == 0 ? 0 : route.context().now_ns - route.silent_since_ns()),
  };
}

// Returns whether all have been told.
bool Snapshots::TellGateways(Piece& piece) {
  if (context_.gateway == nullptr) return true;
  if (piece.first) gateway_told_ = 0;
  std::map<uint64_t, const GatewaySession*> next;
  for (const GatewaySession* const link : context_.gateway->links) {
    if (link->id() > gateway_told_) next.emplace(link->id(), link);
    if (next.size() > kConnectionsMax) next.erase(std::prev(next.end()));
  }
  for (const auto& [id, link] : next) {
    gateway_told_ = id;
    piece.gateways.push_back(DescribeGateway(*link));
    if (piece.kind == Piece::Kind::kSummary && SlowReaders::IsSlow(*link))
      piece.slow.push_back(SlowReaders::Describe(*link));
  }
  return next.size() < kConnectionsMax;
}

void Snapshots::TellGatewayAccounts(Piece& piece) {
  if (piece.first) {
    next_cid_ = 0;
    announced_.clear();
  }
  for (size_t steps = 0; steps < kSubscriptionsMax; ++steps) {
    if (!announced_.empty()) {
      piece.announced.emplace_back(cid_, context_.accounts[announced_.back()].name);
      announced_.pop_back();
      continue;
    }
    if (next_cid_ == piece.cids.size()) return;
    cid_ = piece.cids[next_cid_++];
    const auto found = context_.inbound_gateways.find(cid_);
    if (found == context_.inbound_gateways.end()) continue;
    const auto& all = session::AsGateway(*found->second).announcer()->accounts();
    if (piece.account.empty()) {
      announced_.assign(all.begin(), all.end());
    } else if (const auto one = context_.accounts.Find(piece.account); one && all.contains(*one)) {
      announced_.push_back(*one);
    }
  }
  piece.last = false;
}

void Snapshots::TellInterest(Piece& piece) {
  const bool selects = piece.kind != Piece::Kind::kInterest;
  const bool of_gateways = piece.kind == Piece::Kind::kGatewayInterest;
  const uint32_t from = piece.first ? 0 : interest_from_;
  interest_from_ = context_.index.Walk(from, kSubscriptionsMax, [&](const subject::Filter& filter) {
    if (!filter.remote() || !IsListed(filter, of_gateways)) return;
    const std::string& account = context_.accounts[filter.account()].name;
    if (selects && ((!piece.account.empty() && piece.account != account) ||
                    (!piece.test.empty() && !subject::Overlap(filter.text(), piece.test)))) {
      return;
    }
    piece.interest.push_back({.key = filter.route(),
                              .account = account,
                              .subject = std::string(filter.text()),
                              .queue = std::string(subject::ChosenGroup(filter.queue()))});
  });
  piece.last = interest_from_ == 0;
}

}  // namespace martlet::shard
