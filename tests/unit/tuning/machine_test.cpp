#include "tuning/machine.h"

#include <filesystem>
#include <fstream>
#include <unistd.h>

#include <gtest/gtest.h>

namespace martlet::tuning {
namespace {

class MachineTree : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root_); }
  void Write(const std::string& name, const std::string& line) {
    std::filesystem::create_directories((root_ / name).parent_path());
    std::ofstream(root_ / name) << line << "\n";
  }
  Machine Read() const { return ReadMachine(options_, root_); }

  const std::filesystem::path root_ = testing::TempDir() + "machine-" + std::to_string(::getpid());
  Options options_ = {.tuning = {.shard_cpus = {0}}};
};

TEST_F(MachineTree, NodesNeedCpusAndATuningOption) {
  Write("devices/system/node/node0/cpulist", "0-1");
  Write("devices/system/node/node1/cpulist", "");
  Write("devices/system/node/node2/cpulist", "2-3");
  Write("devices/system/node/node3/cpulist", "nonsense");
  EXPECT_EQ(Read().nodes.size(), 2U);
  EXPECT_EQ(Read().NodeOf(3), 2);
  options_.tuning = {};
  EXPECT_TRUE(Read().nodes.empty());
}

TEST_F(MachineTree, AWildcardMeansTheHardwareThatIsUp) {
  Write("class/net/docker0/operstate", "up");
  Write("class/net/eth0/operstate", "down");
  Write("class/net/eth0/device/numa_node", "0");
  Write("class/net/eth1/operstate", "up");
  Write("class/net/eth1/device/numa_node", "1");
  Write("class/net/eth1/queues/rx-0/rps_cpus", "0001,00000000");
  Write("class/net/eth1/queues/rx-1/rps_flow_cnt", "0");
  Write("class/net/eth1/queues/tx-0/xps_cpus", "1");
  const std::vector<Card> cards = Read().cards;
  ASSERT_EQ(cards.size(), 1U);
  EXPECT_EQ(cards[0].name, "eth1");
  EXPECT_EQ(cards[0].queues, 2U);
  EXPECT_EQ(cards[0].node, 1);
  EXPECT_TRUE(cards[0].rps);
  EXPECT_FALSE(cards[0].rfs);
}

TEST_F(MachineTree, RoutesCanComeThroughACardWhenClientsCannot) {
  options_.host = "127.0.0.1";
  EXPECT_TRUE(Read().loopback_only);
  options_.cluster.port = 6222;
  EXPECT_FALSE(Read().loopback_only);
}

TEST_F(MachineTree, TransparentHugePagesCanBeMissingOrOff) {
  EXPECT_FALSE(Read().transparent_huge_pages);
  Write("kernel/mm/transparent_hugepage/enabled", "always madvise [never]");
  EXPECT_FALSE(Read().transparent_huge_pages);
  Write("kernel/mm/transparent_hugepage/enabled", "always [madvise] never");
  EXPECT_TRUE(Read().transparent_huge_pages);
}

}  // namespace
}  // namespace martlet::tuning
