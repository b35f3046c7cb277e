// Takes the files of a log back to a sequence.
#pragma once

#include <cstdint>

#include "store/block_files.h"

namespace martlet::store {

/// Removes all records behind `last`, and whatever a crash has torn, from a log that is not loaded.
/// For a log whose end can be written again: unlike RecoverLog() this uses up no sequence. A
/// compressed block keeps all its messages, because they were synced. False: the disk says why.
bool CutLog(BlockFiles& files, uint64_t last);

}  // namespace martlet::store
