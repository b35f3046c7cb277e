#include "monitor/connz.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"
#include "base/text.h"
#include "json/writer.h"
#include "monitor/go_values.h"
#include "monitor/pages.h"
#include "monitor/subscription_json.h"
#include "subject/account.h"
#include "subject/subject.h"

namespace martlet::monitor {
namespace {

using subject::kGlobalAccountName;

struct SortName {
  std::string_view name;
  ConnzSort sort;
};
constexpr std::array<SortName, 15> kSorts = {{
    {"", ConnzSort::kCid},
    {"cid", ConnzSort::kCid},
    {"start", ConnzSort::kStart},
    {"subs", ConnzSort::kSubs},
    {"pending", ConnzSort::kPending},
    {"msgs_to", ConnzSort::kMsgsTo},
    {"msgs_from", ConnzSort::kMsgsFrom},
    {"bytes_to", ConnzSort::kBytesTo},
    {"bytes_from", ConnzSort::kBytesFrom},
    {"last", ConnzSort::kLast},
    {"idle", ConnzSort::kIdle},
    {"uptime", ConnzSort::kUptime},
    {"stop", ConnzSort::kStop},
    {"reason", ConnzSort::kReason},
    {"rtt", ConnzSort::kRtt},
}};

void ReadState(Query& query, ConnzQuery& out) {
  if (query.is_json()) {
    const int64_t number = query.Int("state");
    out.open = number != 1;
    out.closed = number == 1 || number == 2;
    return;
  }
  const std::string state = base::Lower(query.Text("state"));
  if (state.empty() || state == "open") return;
  out.closed = true;
  out.open = state != "closed";
  if (state == "closed" || state == "any" || state == "all") return;
  query.Refuse("Error decoding state for " + std::string(query.Text("state")));
}

template <typename T>
int Order(const T& a, const T& b) {
  if (a == b) return 0;
  return a < b ? -1 : 1;
}

// Without `auth` the answer names no user or account, so they find nothing either.
bool MatchesSearch(const ConnectionInfo& info, const ConnzQuery& query) {
  return query.search.Matches({std::to_string(info.cid), info.name, info.mqtt_client, info.ip,
                               base::JoinHostPort(info.ip, info.port), info.lang,
                               query.auth ? std::string_view(info.user) : "",
                               query.auth ? info.account : ""});
}

void WriteTls(const proto::TlsFacts& tls, bool auth, json::Writer& json) {
  json.Member("tls_version", tls.version);
  json.Member("tls_cipher_suite", std::string_view(tls.cipher_suite));
  json.OptionalMember("tls_first", tls.first);
  if (!auth || tls.certificates.empty()) return;
  json.Key("tls_peer_certs");
  json.BeginArray();
  for (const proto::TlsFacts::Certificate& certificate : tls.certificates) {
    json.BeginObject();
    json.Member("subject", std::string_view(certificate.subject));
    json.Member("spki_sha256", std::string_view(certificate.spki_sha256));
    json.Member("cert_sha256", std::string_view(certificate.sha256));
    json.EndObject();
  }
  json.EndArray();
}

std::string_view TypeOf(const ConnectionInfo& info) {
  if (info.mqtt) return "mqtt";
  return info.websocket ? "websocket" : "nats";
}

std::string_view MqttVersionText(uint8_t level) {
  if (level == 0) return {};
  return level == 3 ? "3.1" : level == 4 ? "3.1.1" : "5.0";
}

void WriteConnection(const ConnectionInfo& info, std::string_view kind, const ConnzQuery& query,
                     const ServerSnapshot& server, json::Writer& json) {
  const bool is_open = info.stop_ns == 0;
  const int64_t now_ns = is_open ? server.now_ns : info.stop_ns;
  json.BeginObject();
  json.Member("cid", info.cid);
  json.Member("kind", kind);
  if (kind == "Client") json.Member("type", TypeOf(info));
  json.Member("ip", info.ip);
  json.Member("port", info.port);
  if (info.process) {
    json.Member("peer_pid", int64_t{info.process->pid});
    json.Member("peer_uid", int64_t{info.process->uid});
  }
  json.Member("start", base::GoTime(info.start_ns, false));
  json.Member("last_activity", base::GoTime(info.last_activity_ns, false));
  if (!is_open) {
    json.Member("stop", base::GoTime(info.stop_ns, false));
    json.Member("reason", info.reason);
  }
  json.Member("rtt", RttText(info.rtt_ns));
  json.Member("uptime", UptimeText(std::max<int64_t>(0, now_ns - info.start_ns)));
  json.Member("idle", UptimeText(std::max<int64_t>(0, now_ns - info.last_activity_ns)));
  json.Member("pending_bytes", info.pending_bytes);
  json.Member("in_msgs", info.in_msgs);
  json.Member("out_msgs", info.out_msgs);
  json.Member("in_bytes", info.in_bytes);
  json.Member("out_bytes", info.out_bytes);
  json.OptionalMember("stalls", info.stalls);
  json.Member("subscriptions", info.subscriptions);
  json.OptionalMember("name", info.name);
  json.OptionalMember("lang", info.lang);
  json.OptionalMember("version", info.version);
  if (info.tls) WriteTls(*info.tls, query.auth, json);
  WriteProxy(info.proxy, json);
  if (query.auth) {
    json.OptionalMember("authorized_user", info.user);
    if (info.account != kGlobalAccountName) json.OptionalMember("account", info.account);
  }
  if (!info.subscription_list.empty()) {
    json.Key(query.subs_detail ? "subscriptions_list_detail" : "subscriptions_list");
    json.BeginArray();
    for (const SubscriptionInfo& subscription : info.subscription_list) {
      if (query.subs_detail) {
        WriteSubscription(subscription, nullptr, json);
      } else {
        json.Value(std::string_view(subscription.subject));
      }
    }
    json.EndArray();
  }
  if (query.auth) {
    json.OptionalMember("jwt", info.jwt);
    json.OptionalMember("issuer_key", info.issuer_key);
    if (is_open || info.account != kGlobalAccountName) {
      json.Member("name_tag", server.accounts.TagOf(info.account));
    }
    json.OptionalList("tags", info.tags);
  }
  json.OptionalMember("mqtt_client", info.mqtt_client);
  json.OptionalMember("mqtt_version", MqttVersionText(info.mqtt_version));
  json.EndObject();
}

}  // namespace

void WriteGatewayConnection(const ConnectionInfo& info, const ServerSnapshot& server,
                            json::Writer& json) {
  WriteConnection(info, "Gateway", {}, server, json);
}

void WriteProxy(std::string_view key, json::Writer& json) {
  if (key.empty()) return;
  json.Key("proxy");
  json.BeginObject();
  json.Member("key", key);
  json.EndObject();
}

void ReadSubs(Query& query, bool& subs, bool& detail) {
  detail = query.is_json() ? query.Bool("subscriptions_detail")
                           : base::Lower(query.Text("subs")) == "detail";
  subs = !detail && query.Bool({"subs", "subscriptions"});
}

std::variant<ConnzQuery, BadQuery> ReadConnz(Query& query) {
  ConnzQuery out;
  const std::string_view sort = query.Text("sort");
  out.auth = query.Bool("auth");
  ReadSubs(query, out.subs, out.subs_detail);
  const int64_t offset = query.Int("offset");
  const int64_t limit = query.Int("limit");
  out.cid = query.Uint64("cid");
  ReadState(query, out);
  out.search = metrics::Search(query.SearchText());
  if (!query.error().empty()) return BadQuery{query.error(), false};
  out.user = query.Text("user");
  out.account = query.Text({"acc", "account"});
  out.mqtt_client = query.Text("mqtt_client");
  out.filter_subject = query.Text("filter_subject");
  if (!out.filter_subject.empty() && !subject::IsValidFilter(out.filter_subject)) {
    return BadQuery{"invalid filter subject: " + out.filter_subject, true};
  }

  const auto* const known = std::find_if(kSorts.begin(), kSorts.end(),
                                         [&](const SortName& name) { return name.name == sort; });
  if (known == kSorts.end()) {
    return BadQuery{"invalid sorting option: " + std::string(sort), true};
  }
  out.sort = known->sort;
  if ((out.sort == ConnzSort::kStop || out.sort == ConnzSort::kReason) &&
      (out.open || !out.closed)) {
    return BadQuery{"sort by " + std::string(sort) + " only valid on closed connections", true};
  }
  if (offset > 0) out.offset = static_cast<uint64_t>(offset);
  if (limit > 0) out.limit = static_cast<uint64_t>(limit);
  if (out.cid > 0) out.limit = 1;
  return out;
}

ConnzInquiry::ConnzInquiry(ConnzQuery query, unsigned shards, int64_t now_ns, bool has_links)
    : query_(std::move(query)), shards_(shards), now_ns_(now_ns) {
  if (!query_.open) step_ = Step::kClosed;
  if (query_.open && !query_.filter_subject.empty())
    step_ = has_links ? Step::kLinkFilter : Step::kFilter;
}

std::optional<unsigned> ConnzInquiry::Next(Piece& piece) {
  switch (step_) {
    case Step::kOpen:
    case Step::kClosed:
      piece.kind = step_ == Step::kOpen ? Piece::Kind::kConnections : Piece::Kind::kClosed;
      piece.first = first_;
      piece.cid = query_.cid;
      piece.auth = query_.auth;
      return shard_;
    case Step::kFilter:
    case Step::kSubscriptions:
      piece.kind = Piece::Kind::kSubscriptions;
      piece.first = first_;
      if (first_) {
        piece.cids.clear();
        for (const size_t i : wanted_) piece.cids.push_back(found_[i].info.cid);
      }
      piece.test = step_ == Step::kFilter ? query_.filter_subject : std::string();
      piece.account = query_.account;
      piece.skip = 0;
      piece.take = UINT64_MAX;
      return shard_;
    case Step::kLinkFilter:
    case Step::kLinkInterest:
      LinkInterest::Prepare(first_, query_.account,
                            step_ == Step::kLinkFilter ? query_.filter_subject : std::string(),
                            piece);
      return 0;
    case Step::kDone:
      break;
  }
  return std::nullopt;
}

void ConnzInquiry::Take(Piece& piece) {
  if (step_ == Step::kFilter) {
    for (const SubscriptionInfo& one : piece.subscriptions) subscribers_.insert(one.cid);
  } else if (step_ == Step::kLinkFilter) {
    for (const InterestInfo& one : piece.interest) subscribed_links_.insert(one.key);
  } else if (step_ == Step::kLinkInterest) {
    link_interest_.Take(piece);
  } else if (step_ == Step::kSubscriptions) {
    TakeSubscriptions(piece);
  } else {
    TakeConnections(piece);
  }
  first_ = piece.last;
  if (piece.last) EndStep();
}

void ConnzInquiry::TakeConnections(Piece& piece) {
  if (!query_.account.empty()) {
    std::erase_if(piece.connections,
                  [this](const ConnectionInfo& info) { return !IsOfAccount(info); });
  }
  // Whoever is looked for by number is in one place only.
  const bool found = query_.cid != 0 && !found_.empty();
  for (ConnectionInfo& info : piece.connections) {
    if (found || !Wants(info)) continue;
    ++total_;
    found_.push_back({std::move(info), shard_});
  }
  KeepBest();
}

// They come in the order in which they were asked for; a connection that has gone has none.
void ConnzInquiry::TakeSubscriptions(Piece& piece) {
  for (SubscriptionInfo& subscription : piece.subscriptions) {
    while (at_ < wanted_.size() && found_[wanted_[at_]].info.cid != subscription.cid) ++at_;
    if (at_ == wanted_.size()) return;
    found_[wanted_[at_]].info.subscription_list.push_back(std::move(subscription));
  }
}

bool ConnzInquiry::Wants(const ConnectionInfo& info) const {
  return (query_.mqtt_client.empty() || info.mqtt_client == query_.mqtt_client) &&
         (query_.user.empty() || info.user == query_.user) &&
         (query_.search.empty() || MatchesSearch(info, query_)) &&
         (query_.filter_subject.empty() || subscribers_.contains(info.cid) ||
          (info.link && info.stop_ns == 0 && subscribed_links_.contains(info.link->key)));
}

// The connection behind the page, counted from the front.
uint64_t ConnzInquiry::End() const {
  return query_.offset > UINT64_MAX - query_.limit ? UINT64_MAX : query_.offset + query_.limit;
}

void ConnzInquiry::KeepBest() {
  const uint64_t end = End();
  if (found_.size() / 2 <= end) return;
  const auto behind = found_.begin() + static_cast<ptrdiff_t>(end);
  std::nth_element(found_.begin(), behind, found_.end(),
                   [this](const Found& a, const Found& b) { return Before(a, b); });
  found_.erase(behind, found_.end());
}

// What was asked of one shard is known.
void ConnzInquiry::EndStep() {
  if (step_ == Step::kLinkFilter || step_ == Step::kLinkInterest) {
    step_ = step_ == Step::kLinkFilter ? Step::kFilter : Step::kDone;
    return;
  }
  ++shard_;
  if (step_ != Step::kSubscriptions) {
    if (shard_ < shards_) return;
    shard_ = 0;
    if (step_ == Step::kFilter || (step_ == Step::kOpen && query_.closed)) {
      step_ = step_ == Step::kFilter ? Step::kOpen : Step::kClosed;
      return;
    }
    CutPage();
    step_ = Step::kSubscriptions;
  }
  if (SeekSubscriptions()) return;
  if (query_.subs || query_.subs_detail) {
    for (Found& found : found_) link_interest_.Want(found.info);
  }
  step_ = link_interest_.is_wanted() ? Step::kLinkInterest : Step::kDone;
}

void ConnzInquiry::CutPage() {
  std::sort(found_.begin(), found_.end(),
            [this](const Found& a, const Found& b) { return Before(a, b); });
  const uint64_t size = found_.size();
  const auto begin = static_cast<ptrdiff_t>(std::min(query_.offset, size));
  const auto end = static_cast<ptrdiff_t>(std::min(End(), size));
  found_.erase(found_.begin() + end, found_.end());
  found_.erase(found_.begin(), found_.begin() + begin);
}

// The next shard with connections of the page that have subscriptions. Closed ones kept none.
bool ConnzInquiry::SeekSubscriptions() {
  if (!query_.subs && !query_.subs_detail) return false;
  for (; shard_ < shards_; ++shard_) {
    wanted_.clear();
    at_ = 0;
    for (size_t i = 0; i < found_.size(); ++i) {
      const ConnectionInfo& info = found_[i].info;
      const bool tells = info.stop_ns == 0 && info.subscriptions > 0 && !info.link;
      if (tells && found_[i].shard == shard_) wanted_.push_back(i);
    }
    if (!wanted_.empty()) return true;
  }
  return false;
}

/// Negative: `a` comes first.
int ConnzInquiry::Compare(const ConnectionInfo& a, const ConnectionInfo& b) const {
  const auto lasted = [this](const ConnectionInfo& info) {
    return (info.stop_ns == 0 ? now_ns_ : info.stop_ns) - info.start_ns;
  };
  switch (query_.sort) {
    case ConnzSort::kCid:
    case ConnzSort::kStart:
      return 0;  // the number decides
    case ConnzSort::kSubs:
      return Order(b.subscriptions, a.subscriptions);
    case ConnzSort::kPending:
      return Order(b.pending_bytes, a.pending_bytes);
    case ConnzSort::kMsgsTo:
      return Order(b.out_msgs, a.out_msgs);
    case ConnzSort::kMsgsFrom:
      return Order(b.in_msgs, a.in_msgs);
    case ConnzSort::kBytesTo:
      return Order(b.out_bytes, a.out_bytes);
    case ConnzSort::kBytesFrom:
      return Order(b.in_bytes, a.in_bytes);
    case ConnzSort::kLast:
      return Order(b.last_activity_ns, a.last_activity_ns);
    case ConnzSort::kIdle:
      return Order(a.last_activity_ns, b.last_activity_ns);
    case ConnzSort::kUptime:
      return Order(lasted(a), lasted(b));
    case ConnzSort::kStop:
      return Order(b.stop_ns, a.stop_ns);
    case ConnzSort::kReason:
      return Order(a.reason, b.reason);
    case ConnzSort::kRtt:
      return Order(b.rtt_ns, a.rtt_ns);
  }
  return 0;
}

bool ConnzInquiry::Before(const Found& a, const Found& b) const {
  const int order = Compare(a.info, b.info);
  return order != 0 ? order < 0 : a.info.cid < b.info.cid;
}

bool HasAccount(const ServerSnapshot& server, std::string_view account) {
  return account.empty() || server.accounts.contains(account);
}

http::Response ConnzInquiry::Answer(const ServerSnapshot& server) {
  const bool has_account = HasAccount(server, query_.account);
  std::string body;
  json::Writer json(body, server.layout());
  json.BeginObject();
  // For an account that nobody knows the reference leaves empty what it did not come to.
  json.Member("server_id", has_account ? std::string_view(server.info.server_id) : "");
  json.Member("now", base::GoTime(server.now_ns));
  json.Member("num_connections", found_.size());
  json.Member("total", total_);
  json.Member("offset", query_.offset);
  json.Member("limit", query_.limit);
  json.Key("connections");
  if (has_account) {
    json.BeginArray();
    for (const Found& found : found_)
      WriteConnection(found.info, found.info.link ? "Leafnode" : "Client", query_, server, json);
    json.EndArray();
  } else {
    json.Null();
  }
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
