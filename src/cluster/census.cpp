#include "cluster/census.h"

#include <algorithm>
#include <map>

namespace martlet::cluster {
namespace {

using Names = std::set<std::string_view>;
using Destinations = std::map<std::string_view, Names>;  // server ids by address

Destinations DestinationsOf(std::span<const Neighbour> servers) {
  Names up;
  for (const Neighbour& server : servers) up.insert(server.id);
  Destinations destinations;
  for (const Neighbour& server : servers) {
    if (server.notice == nullptr) continue;
    for (const ListedRoute& route : server.notice->routes) {
      Names& ids = destinations[route.address];
      if (up.contains(route.server_id)) ids.insert(route.server_id);
    }
  }
  return destinations;
}

Names WholeListOf(const Neighbour& server, const Destinations& destinations) {
  Names list;
  bool names_itself = false;
  for (const ListedRoute& route : server.notice->routes) {
    list.insert(route.address);
    names_itself |= destinations.at(route.address).contains(server.id);
  }
  for (const auto& [address, ids] : destinations) {
    if (!names_itself && ids.contains(server.id)) list.insert(address);
  }
  return list;
}

}  // namespace

Census::Census(std::span<const Neighbour> servers) : servers_(servers) {
  const Destinations destinations = DestinationsOf(servers);
  for (const auto& [address, ids] : destinations) {
    if (ids.empty()) missing_.emplace_back(address);
    is_shared_ &= ids.size() <= 1;
    listed_.insert(ids.begin(), ids.end());
  }
  const Names list = WholeListOf(servers.front(), destinations);
  list_size_ = list.size();
  for (const Neighbour& server : servers.subspan(1)) {
    if (server.notice != nullptr) is_shared_ &= WholeListOf(server, destinations) == list;
  }
}

bool Census::is_majority_up() const {
  // Servers without JetStream do not tell their lists, which may be the only ones to name this one.
  const size_t unlisted = listed_.contains(servers_.front().id) ? 0 : 1;
  return is_shared_ && 2 * (listed_.size() + unlisted) > list_size_ + unlisted;
}

bool Census::are_listed_able() const {
  return std::ranges::all_of(servers_, [&](const Neighbour& server) {
    return server.replicates() || !listed_.contains(server.id);
  });
}

bool Census::IsMajority(const Agrees& agrees) const {
  std::set<StoreId> stores;  // a route to the last process of a store may linger
  for (const Neighbour& server : servers_) {
    if (server.replicates() && listed_.contains(server.id) && agrees(server)) {
      stores.insert(server.notice->store);
    }
  }
  return is_shared_ && 2 * stores.size() > list_size_;
}

bool Census::IsEverybody(const Agrees& agrees) const {
  return missing_.empty() && std::ranges::all_of(servers_, [&](const Neighbour& server) {
           return !server.replicates() || agrees(server);
         });
}

}  // namespace martlet::cluster
