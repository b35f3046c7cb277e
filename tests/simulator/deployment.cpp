#include "deployment.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/substitute.h>

#include "os/trace.h"

namespace martlet::simulator {
namespace {

constexpr const char* kCommon = R"(
io_backend: epoll, logtime: false, lame_duck_grace_period: "1s", lame_duck_duration: "30s"
max_closed_clients: 20
)";

std::string Urls(const std::vector<Node*>& nodes, int port, const char* login = "") {
  std::string list = "[";
  for (const Node* const node : nodes)
    absl::StrAppend(&list, "\"nats://", login, node->host.Address(), ":", port, "\",");
  list.back() = ']';
  return list;
}

std::vector<Node*> AddCluster(Deployment& deployment, const char* name, int size, Chance& chance) {
  std::vector<Node*> members;
  for (int number = 1; number <= size; ++number)
    members.push_back(&deployment.nodes.emplace_back(absl::StrCat(name, number)));
  const int pool_size = chance.Pick({3, 3, 1, -1});
  const char* const compression = chance.OneIn(8) ? "s2_fast" : "off";
  Node* const seed =
      members[chance.Bits() % std::min<size_t>(members.size(), 3)];  // with JetStream
  const bool has_seed = chance.OneIn(4);
  if (has_seed && deployment.all.empty()) deployment.seed = seed;
  const std::string routes = Urls(has_seed ? std::vector{seed} : members, 6222);
  for (Node* const node : members) {
    deployment.all.push_back(node);
    node->config = absl::Substitute(
        "server_name: $0, host: \"$1\", port: $2, http_port: $3, shards: $4\n", node->host.name,
        node->host.Address(), kClientPort, kMonitorPort, chance.Between(1, 3));
    if (size == 1) continue;
    node->config += absl::Substitute(
        "cluster {name: $0, listen: \"$1:6222\", routes: $2, pool_size: $3, compression: $4$5}\n",
        name, node->host.Address(), routes, pool_size, compression,
        // Where clients need logins, the members then admit each other on the word of the seed.
        has_seed && node == seed ? ", allow_unlisted: true" : "");
  }
  return members;
}

void AddJetStream(const std::vector<Node*>& members, const char* settings, Chance& chance) {
  const Time sync_time = chance.Spread(100 * kMicrosecond, 3 * kMillisecond);
  const bool is_mixed = chance.OneIn(4);
  const int shards = chance.Pick({1, 1, 2});
  const char* const key = chance.OneIn(6) ? ", key: \"not a secret\"" : "";
  // From copies, so that recorded seeds keep the rest of their plans.
  const bool is_parallel = members.size() > 1 ? chance.OneIn(2) : Chance(chance).Fork().OneIn(2);
  const bool confirms_stores = members.size() > 1 && Chance(chance).Fork().OneIn(3);
  for (Node* const node : members) {
    node->host.disk.sync_time = sync_time;
    node->config += absl::Substitute(
        "jetstream {store_dir: \"/store\", $4, shards: $0$1$5, confirm_stores: $6, "
        "offload {url: \"file:///bucket\", cache: 4MB}}\n"
        "mqtt {listen: \"$2:$3\"}\n",
        is_mixed ? chance.Between(1, 3) : shards, key, node->host.Address(), kMqttPort, settings,
        is_parallel ? ", parallel_writes: true" : "", confirms_stores);
  }
}

// Links get short pings, since an idle one learns of a power cut only by them.
void AddGateways(const std::vector<std::vector<Node*>>& clusters) {
  std::string all;
  for (const std::vector<Node*>& members : clusters)
    all += absl::Substitute("{name: $0, urls: $1}\n", members[0]->host.name.front(),
                            Urls(members, 7222));
  for (const std::vector<Node*>& members : clusters) {
    for (Node* const node : members) {
      node->config += absl::Substitute(
          "gateway {name: $0, ping_interval: \"5s\", listen: \"$1:7222\", gateways: [$2]}\n",
          node->host.name.front(), node->host.Address(), all);
    }
  }
}

// Regions have as many stores, so that a stream fits into each.
void AddRegions(Deployment& deployment, int stores_min, Chance& chance) {
  const int stores = std::max(chance.Pick({1, 3}), stores_min);
  deployment.domain = "hub";
  std::vector<std::vector<Node*>> clusters;
  for (const char* const name : {"a", "b", "c"}) {
    if (*name == 'c' && chance.OneIn(3)) break;
    clusters.push_back(
        AddCluster(deployment, name, stores > 1 && chance.OneIn(6) ? 4 : stores, chance));
    deployment.regions.emplace_back(clusters.back().begin(), clusters.back().begin() + stores);
    AddJetStream(deployment.regions.back(), "domain: hub, scope: supercluster", chance);
  }
  if (chance.OneIn(4)) clusters.push_back(AddCluster(deployment, "e", 1, chance));
  AddGateways(clusters);
  deployment.home = deployment.regions[0];
  deployment.behind_gateway = deployment.regions[1];
}

void AddLeafLinks(const std::vector<Node*>& leaves, const std::vector<Node*>& hub,
                  const std::string& credentials, Chance& chance) {
  const char* const compression = chance.OneIn(4) ? "s2_auto" : "off";
  for (Node* const node : hub) {
    node->config += absl::Substitute(
        "leafnodes {listen: \"$0:7422\", compression: $1, ping_interval: \"5s\"}\n",
        node->host.Address(), compression);
  }
  for (Node* const node : leaves) {
    if (!credentials.empty()) node->host.disk.Install("/app.creds", credentials);
    node->config += "leafnodes {ping_interval: \"5s\", remotes: [{account: APP, urls: " +
                    (credentials.empty() ? Urls(hub, 7422, "app:app@")
                                         : Urls(hub, 7422) + ", credentials: \"/app.creds\"") +
                    "}]}\n";
  }
}

void SetDelays(const std::vector<Node*>& nodes, Chance& chance) {
  const Time near = chance.Spread(20 * kMicrosecond, kMillisecond);
  const Time far = chance.Spread(near, 30 * kMillisecond);
  const Time jitter = chance.Spread(20 * kMicrosecond, 10 * kMillisecond);
  for (Node* const from : nodes) {
    for (const Node* const to : nodes) {
      from->host.LinkTo(to->host) = {from->host.name[0] == to->host.name[0] ? near : far, jitter};
    }
  }
  Trace("plan", absl::Substitute("delays in us: $0 within a cluster, $1 between, jitter $2",
                                 near / kMicrosecond, far / kMicrosecond, jitter / kMicrosecond));
}

}  // namespace

const Accounts& Deployment::AccountsOf(const Node& node) const {
  return std::ranges::count(leaves, &node) > 0 ? leaf_accounts : accounts;
}

Deployment::Deployment(Chance chance, bool uses_jwts, Shape shape, int stores_min) {
  const bool is_supercluster = shape == Shape::kSupercluster;
  const bool is_small = shape == Shape::kSmall;
  // Some deployments have most features, since the faults are where they meet.
  const bool is_rich = chance.OneIn(5);
  const auto has = [&](uint64_t odds) {
    return !is_small && (is_rich ? !chance.OneIn(4) : chance.OneIn(odds));
  };
  if (is_supercluster) {
    AddRegions(*this, stores_min, chance);
  } else {
    const int size = is_small  ? chance.Pick({1, 3})
                     : is_rich ? 4
                               : chance.Pick({1, 1, 3, 3, 3, 3, 4, 5});
    const std::vector<Node*> members = home =
        AddCluster(*this, "a", std::max(size, stores_min), chance);
    if (home.size() > 3 && has(2)) home.pop_back();
    AddJetStream(home, "domain: a", chance);
    if (home.size() > 1 && has(4)) {
      behind_gateway = AddCluster(*this, "b", chance.Pick({1, 2}), chance);
      AddGateways({members, behind_gateway});
      if (has(2)) {
        for (Node* const node : behind_gateway)
          node->config += "jetstream {store_dir: \"/store\", shards: 1}\n";
      }
    }
  }
  const bool has_leaves = has(5);
  if (uses_jwts) accounts = Accounts::AsJwts(chance, !has_leaves);
  if (has_leaves) {
    leaves = AddCluster(*this, "l", chance.Pick({1, 2}), chance);
    AddLeafLinks(leaves, behind_gateway.empty() || chance.OneIn(2) ? home : behind_gateway,
                 accounts.credentials, chance);
  }
  SetDelays(all, chance);
  if (uses_jwts) Trace("plan", accounts.config);
  for (Node* const node : all) {
    if (is_supercluster ? node->host.name[0] == 'l' : node->host.name[0] != 'a')
      node->api_prefix = "$JS." + domain + ".API.";
    Trace("plan", node->config);
    node->config += kCommon + AccountsOf(*node).config;
  }
}

}  // namespace martlet::simulator
