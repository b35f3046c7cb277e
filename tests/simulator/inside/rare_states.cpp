#include "inside/rare_states.h"

#include <algorithm>
#include <cstddef>

#include "base/simulator_hooks.h"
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
}

}  // namespace martlet
