#include "cluster/port_gate.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::cluster {
namespace {

class PortGateTest : public testing::Test {
 protected:
  using Said = std::vector<std::string>;

  Said Decide() {
    Said said;
    PortGate::Outcome outcome = gate_.Decide(now_ms_);
    for (const PortGate::Verdict& one : outcome.verdicts)
      said.push_back((one.is_admitted ? "admit " : "refuse ") + one.address);
    for (const Resolve& one : outcome.lookups) {
      said.push_back("look up " + one.host);
      lookup_ = one.dial;
    }
    return said;
  }
  Said Ask(const std::string& address) {
    gate_.Ask(++ticket_, address, now_ms_);
    return Decide();
  }
  Said Answer(const std::vector<std::string>& ips, const std::string& error = {}) {
    Resolved answer = {.dial = lookup_, .addresses = {}, .error = error};
    for (const std::string& ip : ips) answer.addresses.push_back({ip, 0});
    gate_.OnResolved(answer, now_ms_);
    return Decide();
  }
  Said Wait() {
    now_ms_ = gate_.NextTimer();
    return Decide();
  }
  void List(std::vector<std::string> hosts) {
    gate_.SetGuests({.listed = std::move(hosts), .announced = {}, .connected = {}});
  }

  PortGate gate_;
  uint64_t now_ms_ = 5000;
  PortGate::Ticket ticket_ = 0;
  DialId lookup_ = 0;
};

TEST_F(PortGateTest, ComparesAddressesAndNotTheirTexts) {
  List({"::ffff:10.0.0.1", "FD00:0:0::2", "10.0.0.3"});
  for (const std::string address : {"10.0.0.1", "fd00::2", "::ffff:10.0.0.3"})
    EXPECT_EQ(Ask(address), Said{"admit " + address});
  EXPECT_EQ(Ask("10.0.0.30"), Said{});
  EXPECT_EQ(Wait(), Said{"refuse 10.0.0.30"});
  EXPECT_EQ(gate_.NextTimer(), UINT64_MAX);
}

TEST_F(PortGateTest, AdmitsWhoIsAnnouncedWhileItWaits) {
  List({"10.0.0.1"});
  EXPECT_EQ(Ask("10.0.0.2"), Said{});
  gate_.SetGuests({{"10.0.0.1"}, {{"10.0.0.1", {"10.0.0.2"}}}, {}});
  EXPECT_EQ(Decide(), Said{"admit 10.0.0.2"});
}

TEST_F(PortGateTest, StrangersCannotVouchForEachOther) {
  gate_.SetGuests({{"10.0.0.1"},
                   {{"10.0.0.1", {"10.0.0.2"}},
                    {"10.0.0.2", {"10.0.0.3"}},
                    {"10.0.0.8", {"10.0.0.9"}},
                    {"10.0.0.9", {"10.0.0.8"}}},
                   {"10.0.0.3", "10.0.0.8"}});
  EXPECT_EQ(Ask("10.0.0.8"), Said{"admit 10.0.0.8"});
  gate_.Review("10.0.0.3", now_ms_);
  gate_.Review("10.0.0.8", now_ms_);
  EXPECT_EQ(Ask("10.0.0.8"), Said{"admit 10.0.0.3"});
  EXPECT_EQ(Wait(), (Said{"refuse 10.0.0.8", "refuse 10.0.0.8"}));
}

TEST_F(PortGateTest, FollowsANameToItsNewAddresses) {
  List({"pods"});
  EXPECT_EQ(Ask("10.0.0.2"), Said{"look up pods"});
  EXPECT_EQ(Answer({"10.0.0.1", "10.0.0.2"}), Said{"admit 10.0.0.2"});
  EXPECT_EQ(Ask("10.0.0.1"), Said{"admit 10.0.0.1"});
  now_ms_ += 1;
  EXPECT_EQ(Ask("10.0.0.3"), Said{});
  EXPECT_EQ(Wait(), Said{"look up pods"});
  EXPECT_EQ(Answer({"10.0.0.3"}), Said{"admit 10.0.0.3"});
  now_ms_ += PortGate::kFreshMs + 1;
  EXPECT_EQ(Ask("10.0.0.3"), Said{"look up pods"});
  EXPECT_EQ(Answer({}, "lookup pods: no such host"), Said{});
  EXPECT_EQ(Wait(), Said{"refuse 10.0.0.3"});
}

TEST_F(PortGateTest, TheLastAnswerCountsWhileTheNameServerFails) {
  List({"pod"});
  Ask("10.0.0.1");
  Answer({"10.0.0.1"});
  now_ms_ += 60'000;
  EXPECT_EQ(Ask("10.0.0.1"), Said{"look up pod"});
  EXPECT_EQ(Ask("10.0.0.2"), Said{});
  EXPECT_EQ(gate_.NextTimer(), now_ms_ + PortGate::kHoldMaxMs);
  EXPECT_EQ(Wait(), (Said{"admit 10.0.0.1", "refuse 10.0.0.2"}));
  Answer({}, "lookup pod: Temporary failure in name resolution");
  EXPECT_EQ(Ask("10.0.0.1"), Said{"admit 10.0.0.1"});
}

TEST_F(PortGateTest, AFloodCostsFewLookUpsAndKeepsNobodyOut) {
  List({"pod"});
  constexpr uint64_t kFloodMs = 5000;
  uint64_t lookups = 0;
  uint64_t refusals = 0;
  uint64_t reports = 0;
  for (uint64_t i = 0; i < kFloodMs; ++i) {
    gate_.Ask(++ticket_, "10.1.0." + std::to_string(i % 200), ++now_ms_);
    const PortGate::Outcome outcome = gate_.Decide(now_ms_);
    for (const PortGate::Verdict& one : outcome.verdicts) {
      refusals += one.is_admitted ? 0 : 1;
      reports += one.is_reported ? 1 : 0;
    }
    for (const Resolve& one : outcome.lookups) {
      ++lookups;
      gate_.OnResolved({one.dial, {{"10.0.0.1", 0}}, {}}, now_ms_);
    }
  }
  EXPECT_EQ(lookups, kFloodMs / PortGate::kLookUpGapMs);
  EXPECT_EQ(refusals, kFloodMs - PortGate::kWaitingMax);
  EXPECT_EQ(reports, PortGate::kReportsMax);
  EXPECT_EQ(Ask("10.0.0.1").back(), "admit 10.0.0.1");
}

}  // namespace
}  // namespace martlet::cluster
