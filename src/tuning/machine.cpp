#include "tuning/machine.h"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <set>

#include "base/cpu_list.h"
#include "base/cpu_quota.h"
#include "base/cpus.h"
#include "base/go_parse.h"
#include "base/net_address.h"

namespace martlet::tuning {
namespace {

using Path = std::filesystem::path;
using Names = std::set<std::string>;

std::string FirstLine(const Path& path) {
  std::string line;
  std::ifstream file(path);
  std::getline(file, line);
  return line;
}

// For numbers and for masks such as "0000,00f0".
bool IsNonZero(const Path& path) {
  return FirstLine(path).find_first_not_of("0,") != std::string::npos;
}

// The rest of each name in `folder` that begins with `prefix`.
Names NamesAfter(const Path& folder, std::string_view prefix) {
  Names names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.starts_with(prefix)) names.insert(name.substr(prefix.size()));
  }
  return names;
}

std::map<int, std::vector<int>> ReadNodes(const Path& folder) {
  std::map<int, std::vector<int>> nodes;
  for (const std::string& name : NamesAfter(folder, "node")) {
    const std::optional<int64_t> number = base::ParseGoInt(name);
    const auto cpus = base::ParseCpuList(FirstLine(folder / ("node" + name) / "cpulist"));
    if (number && cpus.ok() && !cpus->empty()) nodes[static_cast<int>(*number)] = *cpus;
  }
  return nodes;
}

std::vector<std::string> ReachableHosts(const Options& options) {
  std::vector<std::string> hosts = {options.host};
  if (options.websocket.port != 0) hosts.push_back(options.websocket.host);
  if (options.mqtt.port != 0) hosts.push_back(options.mqtt.host);
  if (options.cluster.port != 0) hosts.push_back(options.cluster.host);
  std::erase_if(hosts, [](const std::string& host) {
    return host.starts_with("127.") || host == "::1" || host == "localhost";
  });
  return hosts;
}

// Empty for a wildcard or a name, and in a sandbox without netlink.
std::string InterfaceWith(const std::string& host) {
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return {};
  std::string name;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    const int family = one->ifa_addr == nullptr ? AF_UNSPEC : one->ifa_addr->sa_family;
    if (family != AF_INET && family != AF_INET6) continue;
    base::SocketAddress address;
    address.length = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    std::memcpy(address.get(), one->ifa_addr, address.length);
    if (address.host() == host) name = one->ifa_name;
  }
  ::freeifaddrs(all);
  return name.substr(0, name.find(':'));  // without the label of an alias
}

// Hardware if there is some. A container has only virtual interfaces.
Names AllCards(const Path& net) {
  Names hardware;
  Names others;
  for (const std::string& name : NamesAfter(net, "")) {
    const std::string state = FirstLine(net / name / "operstate");
    if (name == "lo" || state.empty() || state == "down") continue;
    std::error_code ignored;
    (std::filesystem::exists(net / name / "device", ignored) ? hardware : others).insert(name);
  }
  return hardware.empty() ? others : hardware;
}

// Bonds, bridges and VLANs receive through the queues of the interfaces below them.
Names CardsBelow(const Path& net, const std::string& name) {
  Names cards;
  for (const std::string& lower : NamesAfter(net / name, "lower_")) {
    cards.merge(CardsBelow(net, lower));
  }
  return cards.empty() ? Names{name} : cards;
}

Card ReadCard(const Path& net, const std::string& name) {
  Card card = {.name = name};
  for (const std::string& number : NamesAfter(net / name / "queues", "rx-")) {
    const Path queue = net / name / "queues" / ("rx-" + number);
    ++card.queues;
    card.rps |= IsNonZero(queue / "rps_cpus");
    card.rfs |= IsNonZero(queue / "rps_flow_cnt");
  }
  const std::optional<int64_t> node = base::ParseGoInt(FirstLine(net / name / "device/numa_node"));
  card.node = static_cast<int>(node.value_or(-1));
  return card;
}

}  // namespace

int Machine::NodeOf(int cpu) const {
  for (const auto& [node, its_cpus] : nodes) {
    if (std::find(its_cpus.begin(), its_cpus.end(), cpu) != its_cpus.end()) return node;
  }
  return -1;
}

Machine ReadMachine(const Options& options, const std::string& sys) {
  Machine machine = {.cpus = base::AllowedCpus(), .cpu_quota = base::CpuQuota()};
  if (options.tuning == TuningOptions{}) return machine;
  machine.nodes = ReadNodes(sys + "/devices/system/node");
  const std::string modes = FirstLine(sys + "/kernel/mm/transparent_hugepage/enabled");
  machine.transparent_huge_pages = !modes.empty() && modes.find("[never]") == std::string::npos;

  const std::vector<std::string> hosts = ReachableHosts(options);
  machine.loopback_only = hosts.empty();
  const Path net = sys + "/class/net";
  Names cards;
  for (const std::string& host : hosts) {
    const std::string name = InterfaceWith(host);
    // A service address on `lo` is reached through any card.
    cards.merge(name.empty() || name == "lo" ? AllCards(net) : CardsBelow(net, name));
  }
  for (const std::string& name : cards) machine.cards.push_back(ReadCard(net, name));
  return machine;
}

}  // namespace martlet::tuning
