// Writes the archive of a backup.
#pragma once

#include <string>

#include "archive/archive_reader.h"

namespace martlet::archive {

/// Appends an entry. The first one follows kArchiveMagic.
void AppendEntry(const ArchiveEntry& entry, std::string& out);

}  // namespace martlet::archive
