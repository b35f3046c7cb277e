// Encrypts the blocks of a log that was written without a key.
#pragma once

#include <memory>

#include "store/block_files.h"

namespace martlet::store {

/// Replaces the files one by one, and keeps every record and mark in its order. Damaged bytes are
/// overwritten, because they may be parts of messages, and remain damage. The call may be
/// interrupted and repeated. False: the disk says why.
///
/// REQUIRES: the disk has a cipher, no journal has changes of the files, and the log is not open.
bool EncryptBlocks(std::unique_ptr<BlockFiles> files);

}  // namespace martlet::store
