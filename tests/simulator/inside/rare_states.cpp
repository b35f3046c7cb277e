#include "inside/rare_states.h"

#include <algorithm>
#include <cstddef>

#include "base/simulator_hooks.h"
#include "os/heap.h"
#include "os/process.h"
#include "os/trace.h"

namespace martlet {
namespace {

std::array<const simulator::Host*, simulator::kRareStates.size()> last_host_in_state = {};

}  // namespace

void simulator::AwaitRareState(const Host& host, Time deadline) { Wait(&host, deadline); }

const simulator::Host* simulator::AwaitRareState(const std::string_view& state, Time deadline) {
  return Wait(&state, deadline)
             ? last_host_in_state.at(static_cast<size_t>(&state - kRareStates.begin()))
             : nullptr;
}

void base::OnSimulatedState(const char* name) {
  using simulator::kRareStates;
  const auto* const state = std::ranges::find(kRareStates, name);
  if (state == kRareStates.end()) simulator::Fail("a rare state is not listed", name);
  const simulator::KernelScope kernel;
  const simulator::Host& host = simulator::Process::Current().host;
  simulator::Trace(host.name, name);
  simulator::NoteReached(static_cast<size_t>(state - kRareStates.begin()));
  last_host_in_state.at(static_cast<size_t>(state - kRareStates.begin())) = &host;
  simulator::Wake(state);
  simulator::Wake(&host);
}

}  // namespace martlet
