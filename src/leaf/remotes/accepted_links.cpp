#include "leaf/remotes/accepted_links.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "base/go_text.h"

namespace martlet::leaf {
namespace {

// With their lengths, because the peer chooses the names.
std::string KeyOfNames(std::initializer_list<std::string_view> names) {
  std::string key;
  for (const std::string_view name : names) {
    key.append(std::to_string(name.size())).append(":").append(name);
  }
  return key;
}

}  // namespace

void AcceptedLinks::OnUp(const LinkUp& event, uint64_t now_ms, Actions& out) {
  Link& link = links_[event.link];
  if (!event.is_spoke && !event.peer_cluster.empty()) {
    link.cluster = KeyOfNames({event.account, event.peer_cluster});
    ++clusters_[link.cluster];
  }
  if (event.peer_name.empty() || event.peer_account.empty()) return;
  link.leaf = KeyOfNames({event.account, event.peer_cluster, event.peer_name, event.peer_account});
  Holder& holder = holders_[link.leaf];
  // Two shards may report in any order, but ids grow with each connection.
  const LinkId older = std::min(holder.link, event.link);
  holder.link = std::max(holder.link, event.link);
  if (older == 0) return;
  out.emplace_back(CloseLink{.link = older, .why = CloseLink::Why::kDuplicate});
  CountReplacement(holder, event, now_ms, out);
}

// One replacement is a leaf that has noticed a loss first. Two leaves of one name never stop.
void AcceptedLinks::CountReplacement(Holder& holder, const LinkUp& event, uint64_t now_ms,
                                     Actions& out) {
  constexpr uint64_t kSuccessionMs = 30'000;
  constexpr uint64_t kFirstReported = 3;
  constexpr uint64_t kReportEvery = 60;
  if (now_ms - std::exchange(holder.replaced_ms, now_ms) > kSuccessionMs) holder.replacements = 0;
  if (++holder.replacements % kReportEvery != kFirstReported) return;
  Say(base::LogLevel::kError,
      "Leafnode connections named " + base::GoQuote(event.peer_name) + " in account " +
          base::GoQuote(event.account) + " have replaced each other " +
          std::to_string(holder.replacements) +
          " times in a row: give each leaf node its own server_name, and one remote for each "
          "account and hub",
      out);
}

void AcceptedLinks::OnClosed(LinkId link) {
  const auto found = links_.find(link);
  if (found == links_.end()) return;
  const auto holder = holders_.find(found->second.leaf);
  if (holder != holders_.end() && holder->second.link == link) holders_.erase(holder);
  const auto cluster = clusters_.find(found->second.cluster);
  if (cluster != clusters_.end() && --cluster->second == 0) clusters_.erase(cluster);
  links_.erase(found);
}

bool AcceptedLinks::HasLeafOf(const std::string& account, const std::string& cluster) const {
  return clusters_.contains(KeyOfNames({account, cluster}));
}

void AcceptedLinks::CloseAll(Actions& out) const {
  for (const auto& [id, link] : links_) out.emplace_back(CloseLink{.link = id});
}

}  // namespace martlet::leaf
