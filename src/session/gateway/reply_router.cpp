#include "session/gateway/reply_router.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "auth/nkey.h"
#include "delivery/delivery.h"
#include "delivery/gateway_choice.h"
#include "session/departures.h"
#include "session/shard_context.h"
#include "subject/ack_mark.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

// `_GR_.<cluster>.<server>.`
constexpr size_t kReplyHashBytes = 6;
std::string_view ClusterHash(std::string_view prefixed) {
  return prefixed.substr(5, kReplyHashBytes);
}
std::string_view ServerHash(std::string_view prefixed) {
  return prefixed.substr(6 + kReplyHashBytes, kReplyHashBytes);
}

subject::AccountId TakeAccount(std::string_view& key) {
  subject::AccountId account = 0;
  std::memcpy(&account, key.data() + key.size() - sizeof account, sizeof account);
  key.remove_suffix(sizeof account);
  return account;
}

}  // namespace

ReplyRouter::ReplyRouter(ShardContext& context, const LinkDirectory& directory, AckMarks& marks)
    : context_(context),
      directory_(directory),
      own_prefix_("_GR_." + HashOf(context.options->gateway.name) + "." +
                  HashOf(context.settings->info.server_id) + "."),
      own_domain_(subject::DomainOfCluster(context.options->gateway.name)),
      own_mark_(marks.Add(own_domain_)) {
  for (const RemoteGatewayOptions& listed : context.options->gateway.remotes)
    marks.Add(subject::DomainOfCluster(listed.name));
}

subject::AckMark ReplyRouter::AckMarkOfDomain(std::string_view domain) {
  for (const LinkDirectory::Entry& link : links()) {
    if (link.gateway->domain == domain)
      return link.gateway->ack_mark->load(std::memory_order_relaxed);
  }
  if (domain == own_domain_) return own_ack_mark();
  // No ack can go there now, but it must go nowhere else.
  std::vector<std::string_view> known = {own_domain_};
  for (const LinkDirectory::Entry& link : links()) known.emplace_back(link.gateway->domain);
  return subject::AckMarkAmong(domain, known);
}

std::string ReplyRouter::HashOf(std::string_view name) {
  return auth::ShortHash(name).substr(0, kReplyHashBytes);
}

const LinkDirectory::Entry* ReplyRouter::FindCluster(std::string_view hash) {
  for (const LinkDirectory::Entry& link : directory_.Read(links_)) {
    if (link.hash == hash) return &link;
  }
  return nullptr;
}

subject::RouteKey ReplyRouter::RouteTo(std::string_view server_hash, subject::AccountId account) {
  for (const LinkDirectory::Entry& link : context_.outbox.interconnect().routes().Read(routes_)) {
    if (link.hash == server_hash && link.accounts.Has(context_.accounts[account].name))
      return link.key;
  }
  return 0;
}

// Requests ---------------------------------------------------------------------------------------

bool ReplyRouter::IsSpecial(std::string_view reply) {
  return subject::HasGatewayPrefix(reply) || reply.starts_with(subject::AckSubject::kRoot);
}

ReplyRouter::Request::Request(ReplyRouter& router, Message& message, std::string_view on_wire)
    : context_(router.context_) {
  const std::string_view prefix =
      on_wire.substr(0, subject::HasGatewayPrefix(on_wire) ? subject::kGatewayPrefixBytes : 0);
  on_wire = on_wire.substr(0, prefix.size() + message.reply.size());
  const std::string_view own = router.ShortenAck(message.account, prefix, message.reply)
                                   ? std::string_view(router.short_ack_)
                                   : on_wire;
  message.reply = own.substr(prefix.size());
  if (!prefix.empty()) router.Await(message.account, own);
  if (message.reply.data() != on_wire.data())
    context_.delivery->peers().SetReplyForServers(message.reply.data(), on_wire);
}

ReplyRouter::Request::~Request() { context_.delivery->peers().SetReplyForServers(nullptr, {}); }

bool ReplyRouter::ShortenAck(subject::AccountId account, std::string_view prefix,
                             std::string_view reply) {
  const std::optional<subject::AckSubject> ack = subject::AckSubject::Parse(reply);
  if (!ack || ack->cluster.empty()) return false;
  const subject::AckMark mark = AckMarkOfDomain(ack->cluster);
  if (mark == 0) return false;
  subject::AppendMarkedAck(*ack, mark, short_ack_.assign(prefix));
  // A namesake on a nats-server or a leaf node would not heed the mark.
  const subject::MatchResult& match =
      context_.cache.MatchOnce(account, std::string_view(short_ack_).substr(prefix.size()));
  const auto is_unsafe = [](const subject::Filter* one) {
    const bool heeds = one->leaf() != nullptr ? delivery::IsOfGateway(*one) : one->rank() != 0;
    return !heeds && one->text().starts_with(subject::AckSubject::kRoot);
  };
  return std::ranges::none_of(match.remote, is_unsafe) &&
         std::ranges::none_of(match.leaves, is_unsafe);
}

// As interest in the index, it serves every responder: clients, streams and imports.
void ReplyRouter::Await(subject::AccountId account, std::string_view prefixed) {
  constexpr size_t kPrefixesMax = 4096;  // each stands for a server
  const std::string_view plain = subject::WithoutGatewayPrefix(prefixed);
  const LinkDirectory::Entry* const link = FindCluster(ClusterHash(prefixed));
  if (link == nullptr || !subject::IsValidLiteral(plain)) return;
  key_.assign(prefixed).append(reinterpret_cast<const char*>(&account), sizeof account);
  const std::string_view plain_key = subject::WithoutGatewayPrefix(key_);
  const std::string_view prefix = prefixed.substr(0, subject::kGatewayPrefixBytes);
  const auto* const known = replies_.Find(plain_key);
  if (known != nullptr && known->prefix() != prefix) End(replies_.Remove(plain_key));
  auto interest = awaited_.find(prefix);
  if (interest != awaited_.end() && interest->second->key() != link->key) {
    // The link was made again. The earlier replies end with their time, and find nothing here.
    context_.departures->Add(std::move(interest->second), 0);
    awaited_.erase(std::exchange(interest, awaited_.end()));
  }
  if (interest == awaited_.end()) {
    if (awaited_.size() >= kPrefixesMax) return;
    LeafPeerPointer peer(new LeafPeer());
    peer->holder = leaf::Holder::kGateway;
    peer->gateway = link->gateway;
    peer->gateway_mark = delivery::kGatewayMark + std::string(prefix);
    peer->link_key = link->key;
    auto opened = std::make_unique<RemoteInterest>(context_, link->key, std::move(peer));
    interest = awaited_.emplace(prefix, std::move(opened)).first;
  }
  interest->second->Add(account, plain, {}, 1);
  replies_.Add(key_, context_.timers.now());
  EndOld();
}

void ReplyRouter::End(const leaf::GatewayReplies::Reply& reply) {
  const auto interest = awaited_.find(reply.prefix());
  if (interest == awaited_.end()) return;
  std::string_view plain = reply.plain();
  const subject::AccountId account = TakeAccount(plain);
  interest->second->Remove(account, plain, {});
  if (interest->second->size() == 0) awaited_.erase(interest);
}

void ReplyRouter::EndOld() {
  constexpr uint64_t kSweepMs = 50;
  while (const auto ended = replies_.TakeEnded(context_.timers.now())) End(*ended);
  if (!replies_.empty() && !timer_.armed()) context_.timers.Arm(timer_, kSweepMs);
}

void ReplyRouter::Close() {
  timer_.Disarm();
  awaited_.clear();
}

// Responses --------------------------------------------------------------------------------------

void ReplyRouter::Return(Message message, const Source& source) {
  const std::string_view prefixed = message.subject;
  if (ClusterHash(prefixed) != ClusterHash(own_prefix_)) {
    const LinkDirectory::Entry* const link = FindCluster(ClusterHash(prefixed));
    if (link == nullptr ||
        !delivery::ReachesGateway(*link->gateway, subject::WithoutGatewayPrefix(prefixed), source))
      return context_.stats.lost_interest.Add();
    return Send(link->key, message, source);
  }
  if (!IsRouted(source.origin) && ServerHash(prefixed) != ServerHash(own_prefix_)) {
    if (const subject::RouteKey route = RouteTo(ServerHash(prefixed), message.account))
      return Send(route, message, source);
  }
  message.subject = subject::WithoutGatewayPrefix(prefixed);
  Source anew = source;
  if (IsFromPeer(source.origin)) {
    anew.origin = Origin::kGateway.With(Origin::kHasReturned);
    if (IsForClientsOnly(source.origin)) anew.origin = anew.origin.With(Origin::kIsForClientsOnly);
  }
  if (!context_.delivery->PublishAs(message, anew,
                                    context_.cache.Match(message.account, message.subject)))
    context_.stats.lost_interest.Add();
}

// The caller may be in a third cluster, whose interest has only reached this one.
bool ReplyRouter::SendToCluster(std::string_view cluster, Message message) {
  for (const LinkDirectory::Entry& link : links()) {
    if (link.gateway->name != cluster) continue;
    const std::string reply = own_prefix_ + std::string(message.reply);
    if (!message.reply.empty() && !subject::HasGatewayPrefix(message.reply)) message.reply = reply;
    Send(link.key, message,
         {.client = nullptr, .id = 0, .shard = context_.shard, .origin = Origin::kServer});
    return true;
  }
  return false;
}

void ReplyRouter::Send(subject::RouteKey key, const Message& message, const Source& source) {
  context_.delivery->peers().AddTarget(key, {});
  context_.delivery->peers().SendToTargets(message, source);
}

// An upgrade -------------------------------------------------------------------------------------

void ReplyRouter::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const leaf::GatewayReplies::Reply& reply : replies_.all()) {
    std::string_view prefixed = reply.prefixed;
    out.Number(TakeAccount(prefixed));
    out.Text(prefixed);
  }
}

void ReplyRouter::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    const subject::AccountId account = context_.accounts.Read(all);
    const std::string_view prefixed = all.Text();
    if (subject::HasGatewayPrefix(prefixed)) imported_.emplace_back(account, prefixed);
  }
}

// Their time begins again, since the responses could not pass during the pause.
void ReplyRouter::FinishImport() {
  for (const auto& [account, prefixed] : std::exchange(imported_, {})) Await(account, prefixed);
}

}  // namespace martlet::session
