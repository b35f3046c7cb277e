// Objects as the files of a directory.
#pragma once

#include <memory>
#include <string>

#include "bucket/bucket.h"

namespace martlet::bucket {

/// `root` ends with a slash. It is never created, so that a missing mount is an error.
std::unique_ptr<Bucket> OpenDirectory(const std::string& root, const Cancelled& cancelled);

}  // namespace martlet::bucket
