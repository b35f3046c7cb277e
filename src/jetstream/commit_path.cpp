#include "jetstream/commit_path.h"

#include "jetstream/replication/commit_window.h"
#include "jetstream/replication/entry_builder.h"

namespace martlet::jetstream {

bool CommitPath::IsEntryFull() const { return entry_->size() >= CommitWindow::kBatchBytes; }

void CommitPath::AddToEntry(const Operation& operation) { entry_->Add(operation); }

}  // namespace martlet::jetstream
