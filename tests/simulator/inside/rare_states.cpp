#include "inside/rare_states.h"

#include <algorithm>
#include <cstddef>

#include "base/simulator_hooks.h"
#include "excuses.h"
#include "os/heap.h"
#include "os/process.h"
#include "os/trace.h"

namespace martlet {

void simulator::AwaitRareState(const Host& host, Time deadline) { Wait(&host, deadline); }

void base::OnSimulatedState(const char* name) {
  using simulator::kRareStates;
  const auto* const state = std::ranges::find(kRareStates, name);
  if (state == kRareStates.end()) simulator::Fail("a rare state is not listed", name);
  const simulator::KernelScope kernel;
  const simulator::Host& host = simulator::Process::Current().host;
  simulator::Trace(host.name, name);
  simulator::NoteReached(static_cast<size_t>(state - kRareStates.begin()));
  simulator::Wake(&host);
  // docs/guarantees.md: "If a server stops while another replica is so far behind that it needs a
  // copy, publishes time out". The clients of a run without failures are not made for that.
  if (*state == "a majority waits for a copy" &&
      simulator::IsPresent(simulator::Cause::kPlannedStop, nullptr))
    simulator::Skip("a planned stop has met a replica that needs a copy");
}

}  // namespace martlet
