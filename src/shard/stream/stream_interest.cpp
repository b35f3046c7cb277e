#include "shard/stream/stream_interest.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <tuple>

#include "base/hash.h"
#include "delivery/accounts.h"
#include "delivery/delivery.h"
#include "delivery/gateway_choice.h"
#include "delivery/leaf_peer.h"
#include "session/gateway/gateway_context.h"
#include "subject/reserved.h"

namespace martlet::shard {
namespace {

bool MaySendTo(const subject::Filter& of_leaf, std::string_view subject) {
  const delivery::LeafPeer& peer = delivery::PeerOf(of_leaf);
  if (peer.gateway != nullptr)
    return delivery::MayCross(*peer.gateway, subject) &&
           !(delivery::SeeksSharedStream(*peer.gateway, subject) &&
             delivery::IsApiOfServer(of_leaf));
  return peer.rules == nullptr || peer.import != nullptr || peer.rules->Sends(subject);
}

}  // namespace

bool ImportsService(const accounts::Version* account, std::string_view filter) {
  return account != nullptr && account->routing != nullptr &&
         !account->routing->rules.imports.ForEachOverlapping(filter,
                                                             [](uint32_t) { return false; });
}

void StreamInterest::OnRecord(std::span<const char> record, jetstream::Engine* engine) {
  delivery::StreamInterestRecord change;
  std::memcpy(&change, record.data(), sizeof change);
  const std::string_view filter(record.data() + sizeof change, record.size() - sizeof change);
  if (filter.empty())
    context_.outbox.interconnect().TakeUntoldInterest(change.shard, context_.shard);
  if (engine == nullptr) return;
  filter.empty() ? engine->OnInterestChanged() : engine->OnInterestChanged(change.account, filter);
}

// The index tells streams only about the subscriptions of other shards.
void StreamInterest::ShareChange(subject::AccountId account, const std::string& subject,
                                 jetstream::Engine& engine) {
  engine.ShareInterestChange(account, subject);
  const accounts::Routing* const routing = context_.versions.RoutingOf(account);
  if (routing == nullptr) return;
  routing->stream_filters.ForEachOverlapping(subject, [&](uint32_t place) {
    const accounts::Link& link = *routing->streams[place];
    const std::string remote = link.RemoteFilter(subject);
    if (!remote.empty()) engine.ShareInterestChange(link.exporter(), remote);
    return true;
  });
}

// Not through the cache, whose result the delivery is using.
bool StreamInterest::HasNoResponder(subject::AccountId account, std::string_view subject) {
  subject::MatchResult match;
  context_.index.Match(account, subject, match);
  const subject::ShardSet others = ~context_.outbox.interconnect().stream_shards();
  const auto is_api = [](const subject::Filter* one) { return one->text().ends_with(".API.>"); };
  return match.groups.empty() && (match.plain_shards & others) == 0 &&
         std::ranges::all_of(match.plain, is_api) && std::ranges::all_of(match.remote, is_api) &&
         std::ranges::none_of(match.leaves, [&](auto* one) { return MaySendTo(*one, subject); }) &&
         !ImportsService(context_.versions.Find(account), subject);
}

bool StreamInterest::HasRemoteFilter(subject::AccountId account, std::string_view filter) {
  subject::MatchResult match;
  context_.index.Match(account, filter, match);
  const auto has = [&](std::span<const subject::Filter* const> filters) {
    return std::ranges::any_of(filters, [&](auto* one) { return one->text() == filter; });
  };
  return has(match.remote) ||
         std::ranges::any_of(match.groups, [&](const auto& group) { return has(group.remote); });
}

bool StreamInterest::IsWanted(subject::AccountId account, std::string_view subject,
                              jetstream::Audience audience, std::string_view group) {
  const subject::MatchResult& match = context_.cache.Match(account, subject);
  // Stream shards have no clients, so their subscribers are streams and the API.
  const subject::ShardSet others = ~context_.outbox.interconnect().stream_shards();
  const auto is_reached = [&](const subject::Filter* one) { return MaySendTo(*one, subject); };
  const bool plain = (match.plain_shards & others) != 0 || !match.remote.empty() ||
                     !match.imports.empty() || std::ranges::any_of(match.leaves, is_reached);
  // A leaving member stays in the index for a moment, but takes no message.
  const auto is_open = [&](const subject::MatchResult::Group& one) {
    return context_.delivery->queue_members().IsOpen(one);
  };
  const auto is_exact = [&](const subject::Filter* one) { return one->text() == subject; };
  const auto any_exact = [&](std::span<const subject::Filter* const> filters) {
    return std::ranges::any_of(filters, is_exact);
  };
  const auto any_exact_leaf = [&](const subject::LeafFilters& filters) {
    return std::ranges::any_of(filters,
                               [&](auto* one) { return is_exact(one) && is_reached(one); });
  };
  switch (audience) {
    case jetstream::Audience::kAnybodyOrStream:
      return !match.empty();
    case jetstream::Audience::kAnybody:
      return plain || std::any_of(match.groups.begin(), match.groups.end(), is_open);
    case jetstream::Audience::kFollower:
      return plain || any_exact(match.plain);
    case jetstream::Audience::kExact: {
      const auto is_client = [&](const subject::Filter* one) {
        return is_exact(one) && (one->Shards() & others) != 0;
      };
      return std::any_of(match.plain.begin(), match.plain.end(), is_client) ||
             any_exact(match.remote) || any_exact_leaf(match.leaves) || !match.imports.empty();
    }
    case jetstream::Audience::kGroup:
      return std::ranges::any_of(match.GroupsNamed(group), [&](const auto& one) {
        return (any_exact(one.filters) || any_exact(one.remote) || any_exact_leaf(one.leaves)) &&
               is_open(one);
      });
  }
  return false;
}

std::vector<jetstream::ClusterLink> StreamInterest::ClusterLinks() {
  std::vector<jetstream::ClusterLink> links;
  for (const auto& link : context_.gateway->replies.links())
    links.push_back(
        {link.gateway->name, true, link.gateway->shares_streams.load(std::memory_order_relaxed)});
  const GatewayOptions& own = context_.options->gateway;
  for (const RemoteGatewayOptions& listed : own.remotes) {
    if (listed.name != own.name &&
        std::ranges::count(links, listed.name, &jetstream::ClusterLink::name) == 0)
      links.push_back({listed.name});
  }
  return links;
}

bool StreamInterest::IsBehindGateway(subject::AccountId account, const std::string& api) {
  if (context_.options->gateway.name.empty()) return false;
  const auto leads_there = [&](subject::AccountId in, const std::string& prefix) {
    subject::MatchResult match;
    context_.index.Match(in, prefix + ".CONSUMER.CREATE.stream", match);
    // A wider filter may be that of any client.
    return std::ranges::any_of(match.leaves, [&](const subject::Filter* one) {
      return delivery::IsOfGateway(*one) &&
             (one->text().starts_with(api + ".") ||
              api == subject::ApiOfCluster(delivery::PeerOf(*one).origin));
    });
  };
  // For nats-servers, see ApiRelay.
  const auto system = context_.accounts.Find(context_.options->system_account);
  return leads_there(account, api) ||
         (system && leads_there(*system, subject::ApiOfCluster(subject::kReferenceDomain)));
}

uint32_t StreamInterest::WalkGatewayInterest(uint32_t from,
                                             std::vector<jetstream::GatewayFilter>& out) {
  const auto add = [&](const subject::Filter& filter) {
    if (!filter.remote() || filter.leaf() == nullptr || !filter.queue().empty()) return;
    const delivery::LeafPeer& peer = delivery::PeerOf(filter);
    if (peer.gateway != nullptr && peer.link_key == 0 && filter.weight() != 0)
      out.push_back({filter.account(), peer.origin, std::string(filter.text())});
  };
  return context_.index.Walk(from, jetstream::Interest::kWalkedFilters, add);
}

// The links to one cluster count as one, because another member knows them only by that.
uint64_t StreamInterest::LinkTo(subject::AccountId account, std::string_view subject) {
  for (const subject::Filter* const filter : context_.cache.Match(account, subject).leaves) {
    if (MaySendTo(*filter, subject))
      return base::HashBytes(delivery::PeerOf(*filter).origin, account) | 1U;
  }
  return 0;
}

void StreamInterest::OnFullLink(std::string_view name) {
  constexpr size_t kLinksMax = 65536;
  constexpr size_t kNameBytesMax = 32;
  const uint64_t now = context_.timers.now();
  if (full_on_members_.size() >= kLinksMax)
    std::erase_if(full_on_members_, [now](const auto& link) { return link.second <= now; });
  if (name.size() > kNameBytesMax || full_on_members_.size() >= kLinksMax) return;
  members_full_until_ = now + 2 * delivery::LinkQueues::kNoticeMs;
  full_on_members_[std::string(name)] = members_full_until_;
  has_full_links_of_members_ = true;
}

jetstream::LinkLoad StreamInterest::LoadOf(const subject::Filter& filter) {
  const subject::RouteKey key = delivery::TargetOf(filter);
  const bool is_full = context_.outbox.interconnect().full_links().Has(key, full_here_);
  if (filter.leaf() == nullptr || delivery::PeerOf(filter).holder != leaf::Holder::kRoutedLink)
    return {.link = key, .is_full = is_full};
  // The route also carries what does not wait for that leaf link.
  const std::string name = delivery::NameOfLeafLink(context_.accounts[filter.account()].name,
                                                    delivery::PeerOf(filter).origin);
  const auto found = full_on_members_.find(name);
  return {.link = base::HashBytes(name, key) | 1U,
          .is_full = is_full ||
                     (found != full_on_members_.end() && context_.timers.now() < found->second)};
}

// Only the longest filters count. A shorter one is taken for that of an observer, whose slow link
// must not stop the deliveries to all others.
jetstream::LinkLoad StreamInterest::LoadOf(subject::AccountId account, std::string_view subject) {
  using jetstream::LinkLoad;
  if (has_full_links_of_members_ && context_.timers.now() >= members_full_until_) {
    has_full_links_of_members_ = false;
    full_on_members_.clear();
  }
  std::tuple<size_t, bool, uint64_t> result;  // the length of the filter, and its load
  const auto consider = [&](const auto& filters) {
    for (const subject::Filter* const filter : filters) {
      if (filter->remote() && filter->leaf() != nullptr && !MaySendTo(*filter, subject)) continue;
      const LinkLoad load = filter->remote() ? LoadOf(*filter) : LinkLoad{};
      result = std::max(result, {filter->text().size(), load.is_full, load.link});
    }
  };
  const subject::MatchResult& match = context_.cache.Match(account, subject);
  consider(match.plain);
  consider(match.remote);
  consider(match.leaves);
  for (const subject::MatchResult::Group& group : match.groups) {
    consider(group.filters);
    consider(group.remote);
    if (group.filters.empty() && group.remote.empty()) consider(group.leaves);
  }
  return {.link = std::get<2>(result), .is_full = std::get<1>(result)};
}

std::vector<subject::RouteKey> StreamInterest::GatewaysTo(
    subject::AccountId account, const std::vector<std::string_view>& subjects) {
  if (context_.options->gateway.name.empty()) return {};
  std::set<subject::RouteKey> links;
  for (const std::string_view destination : subjects) {
    const std::string_view subject = subject::WithoutGatewayPrefix(destination);
    const auto add = [&](const subject::LeafFilters& filters) {
      for (const subject::Filter* const filter : filters) {
        const delivery::LeafPeer& peer = delivery::PeerOf(*filter);
        if (peer.gateway != nullptr && MaySendTo(*filter, subject))
          links.insert(peer.link_key != 0 ? peer.link_key : filter->route());
      }
    };
    const subject::MatchResult& match = context_.cache.Match(account, subject);
    add(match.leaves);
    for (const subject::MatchResult::Group& group : match.groups) add(group.leaves);
  }
  return {links.begin(), links.end()};
}

}  // namespace martlet::shard
