#include "jetstream/stream/left_journals.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace martlet::jetstream {

bool LeftJournals::Find(store::Disk& disk) {
  std::optional<store::ReplayReport> found = store::Journal::Recover(disk);
  if (!found) return false;
  first_free_ = found->left.empty() ? 0 : std::ranges::max(found->left) + 1;
  set_report(*std::move(found));
  return true;
}

bool LeftJournals::Replay(store::Disk& disk) {
  // Two replays at once could write a file after one of them has given it to its stream.
  return report().left.empty() || disk.Exclusively([&] {
    std::optional<store::ReplayReport> found = store::Journal::RecoverAgain(disk, report());
    if (!found) return false;
    const bool is_done = found->left.empty();
    if (!is_done) disk.SetError(found->unapplied.begin()->second, 0);
    set_report(*std::move(found));
    return is_done;
  });
}

std::string LeftJournals::ReasonFor(const std::string& directory) const {
  const std::lock_guard lock(mutex_);
  const std::string error = report_.ErrorIn(directory);
  return error.empty() ? error : error + "; the journal keeps its newest changes";
}

store::ReplayReport LeftJournals::report() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

void LeftJournals::set_report(store::ReplayReport report) {
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
}

}  // namespace martlet::jetstream
