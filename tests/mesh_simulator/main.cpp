// Many seeds of the simulated cluster.
//
//   mesh_simulator [--seed N | --seeds A..B] [--servers K] [--mutant WORD] [--upgrades] [--trace]
//   mesh_simulator --clusters C [--servers K] [--subjects S] [--seed N | --seeds A..B] [--trace]
//   mesh_simulator --join N,... [--subjects S]
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include <absl/strings/numbers.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_split.h>

#include "join.h"
#include "options.h"
#include "seeds.h"
#include "supercluster.h"

namespace {

bool ParseSizes(const char* text, std::vector<int>& sizes) {
  for (const absl::string_view size : absl::StrSplit(text, ',')) {
    if (!absl::SimpleAtoi(size, &sizes.emplace_back()) || sizes.back() < 1 || sizes.back() > 250)
      return false;
  }
  return true;
}

int ShowJoins(const std::vector<int>& sizes, int subjects) {
  std::puts(
      "servers  whole after  a newcomer after  connections  dials  messages  gossip  kB  interest");
  for (const int servers : sizes) {
    const martlet::sim::JoinCost cost = martlet::sim::MeasureJoin(servers, subjects);
    if (!cost.failure.empty()) {
      std::fprintf(stderr, "mesh_simulator: %s\n", cost.failure.c_str());
      return 1;
    }
    absl::PrintF("%7d %9d ms %14d ms %12d %6d %9d %7d %3d %9d\n", cost.servers, cost.start_ms,
                 cost.join_ms, cost.connections, cost.dials, cost.messages, cost.gossip,
                 cost.bytes / 1000, cost.interest);
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  using namespace martlet::sim;
  const auto print = [](const std::string& line) {
    std::puts(line.c_str());
    std::fflush(stdout);
  };
  Options options;
  SuperclusterOptions joined = {.clusters = 0, .subjects = 100};
  SeedRange seeds;
  std::vector<int> sizes;
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--upgrades") {
      options.upgrades = true;
      continue;
    }
    if (word == "--trace") {
      options.trace = [](const std::string& line) { std::puts(line.c_str()); };
      continue;
    }
    const char* value = i + 1 < argc ? argv[++i] : "";
    bool understood = false;
    if (word == "--seed" || word == "--seeds") understood = ParseSeeds(value, seeds);
    if (word == "--join") understood = ParseSizes(value, sizes);
    if (word == "--mutant") understood = ParseMutant(value, options.mutant);
    if (word == "--servers") understood = (options.servers = std::atoi(value)) >= 2;
    if (word == "--clusters") understood = (joined.clusters = std::atoi(value)) >= 2;
    if (word == "--subjects") understood = (joined.subjects = std::atoi(value)) >= 0;
    if (understood) continue;
    std::fprintf(stderr, "mesh_simulator: not understood: %s %s\n", argv[i - 1], value);
    return 2;
  }
  if (!sizes.empty()) return ShowJoins(sizes, joined.subjects);
  if (joined.clusters != 0) {
    if (options.servers != 0) joined.servers = options.servers;
    joined.trace = options.trace;
    return RunSuperclusters(seeds, joined, print) == 0 ? 0 : 1;
  }
  return RunSeeds(seeds, options, print) == 0 ? 0 : 1;
}
