#include "session/trace/trace_division.h"

#include <bit>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "delivery/delivery.h"
#include "delivery/leaf_peer.h"
#include "delivery/route_exports.h"
#include "proto/route_parser.h"

namespace martlet::session {
namespace {

class Division {
 public:
  Division(const std::shared_ptr<const TracedMessage>& traced, ShardContext& context,
           uint64_t& hops)
      : traced_(traced),
        context_(context),
        hops_(hops),
        message_(traced->message.view()),
        source_(traced->source) {
    if (!IsFromPeer(source_.origin)) source_.client = context.clients.at(source_.id);
    if (source_.origin == Origin::kClient) return;
    own_hop_ = proto::FindHeader(message_.payload.substr(0, message_.header_bytes),
                                 proto::kTraceHopHeader);
  }

  void AddPlain(const subject::MatchResult& match) {
    for (subject::ShardSet left = match.plain_shards; left != 0; left &= left - 1) {
      PartOf(static_cast<unsigned>(std::countr_zero(left))).has_plain = true;
    }
    for (const subject::Filter* filter : match.remote) {
      if (delivery::ReachesRoutes(message_, source_, *context_.options))
        AddPeer(filter->route(), true, {});
    }
    for (const subject::Filter* filter : match.leaves) {
      if (context_.delivery->leaves().Reaches(*filter, message_, source_)) AddLink(*filter, {});
    }
  }

  void AddGroup(const subject::MatchResult::Group& group, const subject::MatchResult& match) {
    QueueDelivery& queues = context_.delivery->queues();
    const auto pick = queues.Draw(group, message_, source_, !traced_->is_probe);
    if (pick && pick->route == 0) {
      return PartOf(pick->shard).groups.push_back({std::string(group.queue), pick->reserved});
    }
    for (const subject::Filter* filter : group.leaves) {
      const bool is_own = PeerOf(*filter).holder != leaf::Holder::kRoutedLink;
      if (pick && is_own && filter->route() == pick->route) return AddLink(*filter, group.told);
    }
    if (!IsRouted(source_.origin)) {
      if (pick) AddPeer(pick->route, true, group.told);
    } else if (!traced_->is_probe) {
      // Its members have left. A third server has had its own copy, and sends no second event.
      queues.PassOn(group, match, Untraced(message_).view(), source_);
    }
  }

  TraceParts TakeParts() { return std::move(parts_); }

 private:
  TracePart& PartOf(unsigned shard) {
    std::unique_ptr<TracePart>& part = parts_[shard];
    if (part == nullptr) {
      part = std::make_unique<TracePart>();
      part->traced = traced_;
    }
    return *part;
  }

  void AddLink(const subject::Filter& filter, std::string_view queue) {
    AddPeer(delivery::TargetOf(filter), PeerOf(filter).import == nullptr, queue);
  }

  void AddPeer(subject::RouteKey key, bool is_hop, std::string_view queue) {
    std::vector<TracePart::Route>& routes = PartOf(subject::ShardOf(key)).routes;
    const auto [place, is_new] = places_.try_emplace(key, routes.size());
    if (is_new) routes.push_back({key, {}, is_hop ? NextHop() : std::string()});
    std::string& queues = routes[place->second].queues;
    if (!queue.empty()) queues.append(queues.empty() ? "" : " ").append(queue);
  }

  std::string NextHop() {
    return std::string(own_hop_) + (own_hop_.empty() ? "" : ".") + std::to_string(++hops_);
  }

  const std::shared_ptr<const TracedMessage>& traced_;
  ShardContext& context_;
  uint64_t& hops_;
  const Message message_;
  Source source_;
  std::string_view own_hop_;
  TraceParts parts_;
  absl::flat_hash_map<subject::RouteKey, size_t> places_;  // among the routes of its part
};

}  // namespace

TraceParts DivideTrace(const subject::MatchResult& match, std::optional<std::string_view> queues,
                       const std::shared_ptr<const TracedMessage>& traced, ShardContext& context,
                       uint64_t& hops) {
  Division division(traced, context, hops);
  division.AddPlain(match);
  if (!queues) {
    for (const subject::MatchResult::Group& group : match.groups) division.AddGroup(group, match);
    return division.TakeParts();
  }
  // A name that is repeated must not become a mark on a route, nor multiply the message.
  std::vector<bool> is_served(match.groups.size());
  std::vector<const subject::MatchResult::Group*> named;
  for (std::string_view name; !(name = proto::TakeQueue(*queues)).empty();)
    context.delivery->queues().AddNamed(match, name, traced->message.view(), traced->source, named);
  for (const subject::MatchResult::Group* const group : named) {
    const auto place = static_cast<size_t>(group - match.groups.data());
    if (!is_served[place]) division.AddGroup(*group, match);
    is_served[place] = true;
  }
  return division.TakeParts();
}

}  // namespace martlet::session
