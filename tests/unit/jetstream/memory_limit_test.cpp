// What streams still accept near the memory limit of the process.
#include <string>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {
namespace {

TEST(MemoryLimit, OnlyMessagesThatTakeMoreMemoryAreRefused) {
  struct Case {
    const char* config;
    const char* subject;
    std::string header;
    uint64_t refused_from;  // in percent
  };
  for (const Case& one : {Case{R"("storage":"memory")", "s.old", "", 85},
                          Case{R"("storage":"memory","max_msgs":1)", "s.new", "", 100},
                          Case{R"("storage":"memory","max_bytes":30)", "s.new", "", 100},
                          Case{R"("max_msgs_per_subject":1)", "s.old", "", 100},
                          Case{R"("max_msgs_per_subject":1)", "s.new", "", 85},
                          Case{R"("max_msgs_per_subject":9)", "s.old", "", 85},
                          Case{R"("allow_rollup_hdrs":true)", "s.old", "Nats-Rollup: sub", 100},
                          Case{R"("storage":"file")", "s.old", "", 92},
                          Case{R"("storage":"file")", "s.old", "Nats-Msg-Id: 1", 85},
                          Case{R"("storage":"file")", "s.new", "", 85}}) {
    SCOPED_TRACE(one.header + one.config + one.subject);
    store::SimulatedDisk disk(1);
    World world(&disk, {.journal_file_bytes = 32768});
    world.memory.SetLimit(100);
    world.Ask("$JS.API.STREAM.CREATE.S",
              R"({"name":"S","subjects":["s.*"],)" + std::string(one.config) + "}");
    world.Ask("s.old", "x");
    for (const uint64_t used : {92U, 85U, 79U}) {
      world.memory.Judge(used);
      const std::string ack = world.Ask(
          one.subject, "x", one.header.empty() ? "" : "NATS/1.0\r\n" + one.header + "\r\n\r\n");
      EXPECT_NE(ack.find(used >= one.refused_from ? "near its memory limit" : R"({"stream":"S")"),
                ack.npos)
          << used << ack;
      EXPECT_EQ(ack.find("duplicate"), ack.npos);
    }
  }
}

TEST(MemoryLimit, AMirrorWaitsAndSkipsNothing) {
  store::SimulatedDisk disk(1);
  World world(&disk, {.journal_file_bytes = 32768});
  world.memory.SetLimit(100);
  world.Ask("$JS.API.STREAM.CREATE.S", R"({"name":"S"})");
  world.Ask("$JS.API.STREAM.CREATE.M", R"({"name":"M","storage":"memory","mirror":{"name":"S"}})");
  world.Ask("S", "x");
  world.memory.Judge(85);
  for (int i = 0; i < 5; ++i) world.Ask("S", "x");
  EXPECT_EQ(world.Find("M")->log().state().messages, 1U);
  world.memory.Judge(10);
  world.Pass(10 * kSecondNs);
  EXPECT_EQ(world.Find("M")->log().state().messages, 6U);
}

}  // namespace
}  // namespace martlet::jetstream
