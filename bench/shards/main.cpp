// Runs production mixes on shards in lockstep, and prints what a message has cost, as JSON.
#include <callgrind.h>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <string>

#include <absl/strings/numbers.h>

#include "base/process_usage.h"
#include "lockstep_mix.h"

namespace martlet::lockstep {
namespace {

// The clock moves as if each mix published 100,000 messages a second.
constexpr uint64_t kNanosecondsPerMessage = 10'000;

struct Arguments {
  uint32_t shards = 0;
  uint32_t mixes = 0;
  uint32_t subjects = 0;  // of each mix, as are the rest
  uint32_t batch = 0;     // messages that arrive in one step
  uint32_t warm_up_steps = 0;
  uint32_t steps = 0;
};

bool Parse(int argc, char** argv, Arguments& out) {
  int at = 1;
  for (uint32_t* const number :
       {&out.shards, &out.mixes, &out.subjects, &out.batch, &out.warm_up_steps, &out.steps}) {
    if (at == argc || !absl::SimpleAtoi(argv[at++], number) || *number == 0) return false;
  }
  return at == argc && out.shards <= subject::kShardsMax && out.mixes <= subject::kShardsMax;
}

void RunSteps(Server& server, std::deque<Mix>& mixes, uint32_t steps, uint32_t batch) {
  for (uint32_t step = 0; step < steps; ++step) {
    for (Mix& mix : mixes) mix.Publish(batch);
    server.Step(batch * kNanosecondsPerMessage);
    for (Mix& mix : mixes) mix.Read();
  }
}

// A shard whose ring is full tries again after some time.
void Settle(Server& server, std::deque<Mix>& mixes) {
  constexpr uint64_t kStepNs = 100'000;
  while (server.Step(kStepNs)) {
    for (Mix& mix : mixes) mix.Read();
  }
}

void Print(const Counts& before, const Counts& after, uint64_t messages) {
  const auto field = [&](const char* name, uint64_t Counts::*count) {
    std::printf("\"%s\": %llu, ", name,
                static_cast<unsigned long long>(after.*count - before.*count));
  };
  std::printf("{");
  field("deliveries", &Counts::deliveries);
  field("index_walks", &Counts::index_walks);
  field("records", &Counts::records);
  field("record_bytes", &Counts::record_bytes);
  field("received_bytes", &Counts::received_bytes);
  field("sent_bytes", &Counts::sent_bytes);
  field("sends", &Counts::sends);
  field("wake_ups", &Counts::wake_ups);
  field("sleeps", &Counts::sleeps);
  std::printf("\"resident_bytes\": %llu, \"messages\": %llu}\n",
              static_cast<unsigned long long>(base::ResidentBytes()),
              static_cast<unsigned long long>(messages));
}

[[noreturn]] void Run(const Arguments& arguments) {
  std::deque<Mix> mixes;
  Options options;
  for (unsigned i = 0; i < arguments.mixes; ++i)
    mixes.emplace_back(i, arguments.subjects).AddUsers(options);
  Server server(arguments.shards, options);
  for (Mix& mix : mixes) mix.Connect(server);
  Settle(server, mixes);
  RunSteps(server, mixes, arguments.warm_up_steps, arguments.batch);

  const Counts before = server.Count();
  CALLGRIND_START_INSTRUMENTATION;
  RunSteps(server, mixes, arguments.steps, arguments.batch);
  CALLGRIND_DUMP_STATS;
  CALLGRIND_STOP_INSTRUMENTATION;
  Print(before, server.Count(), uint64_t{arguments.mixes} * arguments.steps * arguments.batch);

  Settle(server, mixes);
  load::Faults faults;
  for (Mix& mix : mixes) mix.Finish(faults);
  for (const std::string& fault : faults.named) std::fprintf(stderr, "%s\n", fault.c_str());
  std::fflush(stdout);
  std::_Exit(faults.any() ? 1 : 0);
}

}  // namespace
}  // namespace martlet::lockstep

int main(int argc, char** argv) {
  martlet::lockstep::Arguments arguments;
  if (martlet::lockstep::Parse(argc, argv, arguments)) martlet::lockstep::Run(arguments);
  std::fputs("usage: lockstep SHARDS MIXES SUBJECTS BATCH WARM_UP_STEPS STEPS\n", stderr);
  return 2;
}
