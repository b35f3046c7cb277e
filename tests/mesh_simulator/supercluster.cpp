#include "supercluster.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "cluster/route_url.h"
#include "gateway_node.h"

namespace martlet::sim {
namespace {

class Supercluster {
 public:
  explicit Supercluster(const SuperclusterOptions& options)
      : options_(options), size_(options.clusters * options.servers), random_(options.seed) {
    inside_.fail = between_.fail = [this](const std::string& what) { Fail(what); };
    if (options.trace) {
      between_.trace = [this](int server, const std::string& text) {
        options_.trace(std::to_string(time_.now_ms()) + " server " + std::to_string(server) + " " +
                       text);
      };
    }
    for (int server = 0; server < size_; ++server) {
      Node& node = *nodes_.emplace_back(std::make_unique<Node>(inside_, server));
      routes_.Add(node);
      links_.Add(*gateways_.emplace_back(std::make_unique<GatewayNode>(between_, server, node)));
      for (int other = 0; other < server; ++other)
        links_.SetExtraDelay(server, other, options.region_delay_ms);
    }
  }

  SuperclusterResult Run() {
    for (int server = 0; server < size_; ++server)
      time_.At(random_.Below(1000), [this, server] { Start(server); });
    result_.formed_ms = AwaitWhole(kFormMs);
    CheckQuiet();
    if (result_.failure.empty()) Measure();
    if (options_.faults == 0 || !result_.failure.empty()) return result_;
    for (int i = 0; i < options_.faults; ++i)
      time_.In(random_.Below(kFaultsMs), [this] { Fault(); });
    time_.RunUntil(time_.now_ms() + kFaultsMs);
    time_.RunUntil(std::max(time_.now_ms(), faults_end_ms_));
    result_.healed_ms = AwaitWhole(kHealMs);
    CheckQuiet();
    return result_;
  }

 private:
  static constexpr uint64_t kFormMs = 15'000;
  static constexpr uint32_t kFaultsMs = 60'000;
  // To find a link dead, and then for the next attempt.
  static constexpr uint64_t kHealMs = 3 * kGatewayPingMs + 15'000;
  static constexpr uint64_t kStepMs = 50;

  int ClusterOf(int server) const { return server / options_.servers; }
  static std::string NameOf(int cluster) { return "C" + std::to_string(cluster); }
  Node& RoutesOf(int server) const { return *nodes_[static_cast<size_t>(server)]; }
  GatewayNode& GatewaysOf(int server) const { return *gateways_[static_cast<size_t>(server)]; }
  int Any(int count) { return static_cast<int>(random_.Below(static_cast<uint32_t>(count))); }

  void Fail(const std::string& what) {
    if (result_.failure.empty())
      result_.failure = what + " (at " + std::to_string(time_.now_ms()) + " ms)";
    time_.Stop();
  }

  void Start(int server) {
    if (GatewaysOf(server).up()) return;
    cluster::Settings mesh;
    mesh.server_id = "ID" + std::to_string(++starts_);
    mesh.server_name = "n" + std::to_string(server);
    mesh.version = "2.15.4";
    mesh.name = NameOf(ClusterOf(server));
    mesh.host = AddressOf(server);
    mesh.port = kPort;
    mesh.pinned_accounts = {"$SYS"};
    mesh.compression.mode = cluster::CompressionMode::kAccept;
    mesh.gateway_url = cluster::JoinHostPort(mesh.host, kGatewayPort);
    const int first = ClusterOf(server) * options_.servers;
    if (server != first)
      mesh.routes = {*base::ParseUrl(cluster::RouteUrl(AddressOf(first), kPort))};
    gateway::Settings settings = {.server_id = mesh.server_id,
                                  .server_name = mesh.server_name,
                                  .version = mesh.version,
                                  .address = {mesh.host, kGatewayPort},
                                  .has_routes = !mesh.routes.empty()};
    settings.options.name = mesh.name;
    settings.options.remotes = {
        {.name = NameOf(0),
         .urls = {"nats://" + cluster::JoinHostPort(AddressOf(0), kGatewayPort)}}};
    RoutesOf(server).Start(std::move(mesh));
    GatewaysOf(server).Start(std::move(settings));
    for (int i = 0; i < options_.subjects; ++i)
      RoutesOf(server).Want("APP", "orders." + std::to_string(server) + "." + std::to_string(i), 1);
  }

  // Faults ---------------------------------------------------------------------------------------

  void Fault() {
    // Some end before a link is found dead, and some after.
    const uint64_t lasts_ms = random_.Below(Any(2) == 0 ? 3000 : 90'000);
    faults_end_ms_ = std::max(faults_end_ms_, time_.now_ms() + lasts_ms);
    const int server = Any(size_);
    const int first = ClusterOf(server) * options_.servers;
    const auto death = Any(2) == 0 ? Node::Death::kProcess : Node::Death::kMachine;
    switch (Any(6)) {
      case 0:
        return Kill(server, death, lasts_ms);
      case 1:
        return Kill(0, death, lasts_ms);  // the only address in the configurations
      case 2:
        for (int i = 0; i < options_.servers; ++i) Kill(first + i, death, lasts_ms);
        return;
      case 3:
        return Separate(ClusterOf(server), ClusterOf(Any(size_)), lasts_ms);
      case 4:
        for (int other = 0; other < options_.clusters; ++other)
          Separate(ClusterOf(server), other, lasts_ms);
        return;
      default:
        for (int i = 0; i < options_.servers; ++i) GatewaysOf(first + i).Upgrade();
    }
  }

  void Kill(int server, Node::Death death, uint64_t for_ms) {
    if (between_.trace) between_.trace(server, "dies for " + std::to_string(for_ms) + " ms");
    GatewaysOf(server).Die(death);
    RoutesOf(server).Die(death);
    time_.In(for_ms, [this, server] { Start(server); });
  }

  void Separate(int one, int other, uint64_t for_ms) {
    if (one == other) return;
    const auto each_way = [this, one, other](void (Network::*change)(int, int)) {
      for (int a = one * options_.servers; ClusterOf(a) == one; ++a) {
        for (int b = other * options_.servers; ClusterOf(b) == other; ++b) {
          (links_.*change)(a, b);
          (links_.*change)(b, a);
        }
      }
    };
    if (between_.trace) {
      between_.trace(one * options_.servers, "and its cluster cannot reach " + NameOf(other) +
                                                 " for " + std::to_string(for_ms) + " ms");
    }
    each_way(&Network::Block);
    time_.In(for_ms, [each_way] { each_way(&Network::Unblock); });
  }

  // Checks ---------------------------------------------------------------------------------------

  /// Inbound links whose other end is gone count only if `strictly`: they are harmless, but must
  /// end.
  std::string WhatIsMissing(bool strictly) const {
    for (int server = 0; server < size_; ++server) {
      const std::string who = "server " + std::to_string(server);
      if (!GatewaysOf(server).up()) return who + " is down";
      if (RoutesOf(server).mesh().remotes() + 1 != static_cast<size_t>(options_.servers))
        return who + " lacks a route";
      int outbound = 0;
      for (const auto& [link, end] : GatewaysOf(server).ends()) {
        if (end.side == 1 && !strictly) continue;
        const int peer = links_.wire(end.wire).host[1 - end.side];
        const GatewayNode::End* const far = GatewaysOf(peer).FindEnd(end.wire, 1 - end.side);
        if (far == nullptr || end.cluster != NameOf(ClusterOf(peer)) ||
            far->cluster != NameOf(ClusterOf(server)) || far->cluster == end.cluster) {
          return who + " has half a link to server " + std::to_string(peer);
        }
        outbound += 1 - end.side;
      }
      // GatewayNode has made sure that no two lead to the same cluster.
      if (outbound != options_.clusters - 1)
        return who + " has " + std::to_string(outbound) + " outbound links";
    }
    return {};
  }

  uint64_t AwaitWhole(uint64_t bound_ms) {
    const uint64_t began_ms = time_.now_ms();
    while (result_.failure.empty()) {
      time_.RunUntil(time_.now_ms() + kStepMs);
      const std::string wrong = WhatIsMissing(false);
      if (wrong.empty()) break;
      if (time_.now_ms() - began_ms > bound_ms) Fail(wrong);
    }
    return time_.now_ms() - began_ms;
  }

  uint64_t Sum(uint64_t GatewayNode::Counts::*count) const {
    uint64_t sum = 0;
    for (const auto& node : gateways_) sum += node->counts().*count;
    return sum;
  }

  void CheckQuiet() {
    time_.RunUntil(time_.now_ms() + kHealMs);
    const auto activity = [this] {
      return Sum(&GatewayNode::Counts::dials) + Sum(&GatewayNode::Counts::bytes);
    };
    const uint64_t before = activity();
    time_.RunUntil(time_.now_ms() + kHealMs);
    if (const std::string wrong = WhatIsMissing(true); !wrong.empty()) Fail("later: " + wrong);
    if (activity() != before) Fail("dials or gossip though all links are up");
  }

  void Measure() {
    result_.routes = routes_.OpenWires().size();
    result_.links = links_.OpenWires().size();
    result_.dials = Sum(&GatewayNode::Counts::dials);
    result_.gossip_on_links = Sum(&GatewayNode::Counts::gossip_on_links);
    result_.gossip_on_routes = Sum(&GatewayNode::Counts::gossip_on_routes);
    result_.control_bytes = Sum(&GatewayNode::Counts::bytes);
    for (int server = 0; server < size_; ++server) {
      const uint64_t inbound =
          GatewaysOf(server).ends().size() - static_cast<size_t>(options_.clusters - 1);
      result_.most_inbound = std::max(result_.most_inbound, inbound);
      std::set<Interest::key_type> wanted;
      for (const auto& [what, count] : RoutesOf(server).interest()) wanted.insert(what);
      for (const auto& [link, end] : RoutesOf(server).ends()) {
        for (const auto& [what, count] : end.interest.heard()) wanted.insert(what);
      }
      result_.interest_lines += inbound * wanted.size();
      for (const auto& [account, subject] : wanted)
        result_.interest_bytes +=
            inbound * (std::string_view("RS+  \r\n").size() + account.size() + subject.size());
    }
  }

  const SuperclusterOptions options_;
  const int size_;
  base::Random random_;
  TimeLine time_;
  Network routes_{time_, random_};
  Network links_{time_, random_};
  Surroundings inside_{.time = time_, .random = random_, .network = routes_};
  Surroundings between_{.time = time_, .random = random_, .network = links_};
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<std::unique_ptr<GatewayNode>> gateways_;
  uint64_t starts_ = 0;
  uint64_t faults_end_ms_ = 0;
  SuperclusterResult result_;
};

}  // namespace

SuperclusterResult RunSupercluster(const SuperclusterOptions& options) {
  return Supercluster(options).Run();
}

uint64_t RunSuperclusters(const SeedRange& seeds, SuperclusterOptions options,
                          const std::function<void(const std::string&)>& print) {
  const auto text = [](auto number) { return std::to_string(number); };
  uint64_t failed = 0, formed_ms = 0, healed_ms = 0;
  for (uint64_t i = 0; i <= seeds.last - seeds.first; ++i) {
    options.seed = seeds.first + i;
    const SuperclusterResult run = RunSupercluster(options);
    formed_ms = std::max(formed_ms, run.formed_ms);
    healed_ms = std::max(healed_ms, run.healed_ms);
    if (!run.failure.empty()) {
      ++failed;
      print("seed " + text(options.seed) + ": " + run.failure);
    } else if (i == 0) {
      print("connections: " + text(run.links) + " between clusters, after " + text(run.dials) +
            " dials; at most " + text(run.most_inbound) + " inbound at one server; " +
            text(run.routes) + " routes");
      print("gossip: " + text(run.gossip_on_links) + " lines between clusters, " +
            text(run.gossip_on_routes) + " on routes; " + text(run.control_bytes) +
            " bytes with the handshakes");
      print("interest: " + text(run.interest_lines) + " lines, " + text(run.interest_bytes) +
            " bytes for " + text(int64_t{options.subjects} * options.servers * options.clusters) +
            " subscriptions");
    }
  }
  print(text(seeds.last - seeds.first + 1) + " seeds, " + text(failed) + " failed; formed after " +
        text(formed_ms) + " ms and whole again after " + text(healed_ms) + " ms at most");
  return failed;
}

}  // namespace martlet::sim
