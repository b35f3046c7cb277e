#include "raft/core.h"

#include "base/check.h"
#include "raft/node.h"

namespace martlet::raft {

#ifdef MARTLET_WITHOUT_REPLICATION

bool IsAvailable() { return false; }

// No Node is made in this build, so these only satisfy the linker.
Core* MartletRaftNew() { base::CheckFailed(__FILE__, __LINE__, "IsAvailable()"); }
void MartletRaftFree(Core* /*core*/) {}
bool MartletRaftRun(Core* /*core*/, const CoreCommand* /*command*/, CoreOutcome* /*outcome*/) {
  return false;
}

#else

bool IsAvailable() { return true; }

#endif

}  // namespace martlet::raft
