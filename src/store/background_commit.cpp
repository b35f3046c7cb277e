#include "store/background_commit.h"

namespace martlet::store {

bool BackgroundCommit::Run(Journal& journal, Disk& disk) const {
  for (const Append& one : appends_) journal.Add(one.path, one.offset, one.bytes, one.urgent);
  bool applied = true;
  const auto apply = [&](bool durable) {
    if (!durable) return;
    for (const Append& one : appends_) {
      // Other logs may have taken the room since this one has asked for it.
      applied = journal.late_writes().Add(one.path, one.offset, one.bytes) ||
                WriteIfPresent(disk, one.path, one.offset, one.bytes);
      if (!applied) break;  // the next one may depend on it
    }
  };
  return journal.Commit(apply) && applied;
}

}  // namespace martlet::store
