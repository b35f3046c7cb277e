// The test program's own operator new, which the library must use.
#pragma once

namespace martlet {

/// While set, `new` throws in the threads of shards.
void FailAllocationsOfShards(bool fail);

}  // namespace martlet
