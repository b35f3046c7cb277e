#include "companion/redrive/tally.h"

#include <algorithm>

#include <absl/strings/str_cat.h>

namespace martlet::redrive {

void Tally::Sent(const std::string& origin, uint64_t position, bool is_duplicate) {
  Target& target = origins_[origin];
  ++sent_;
  ++target.sent;
  if (is_duplicate) ++target.duplicates;
  if (position < target.position_max) ++reordered_;
  target.position_max = std::max(target.position_max, position);
}

void Tally::Skipped(uint64_t sequence, const std::string& reason) {
  const bool has_room = reasons_.size() < kReasonsMax || reasons_.contains(reason);
  Skips& skips = reasons_[has_room ? reason : "other reasons, which --dry-run lists"];
  ++skipped_;
  ++skips.count;
  if (skips.count <= kExamplesMax) {
    absl::StrAppend(&skips.examples, skips.count == 1 ? "#" : ", #", sequence);
  } else if (skips.count == kExamplesMax + 1) {
    skips.examples += ", ...";
  }
}

std::vector<std::string> Tally::Summary(bool is_dry_run) const {
  std::vector<std::string> lines;
  for (const auto& [name, target] : origins_) {
    lines.push_back(absl::StrCat(is_dry_run ? "Would send " : "Sent ", target.sent, " to ", name));
    if (target.duplicates > 0) {
      absl::StrAppend(&lines.back(), ", which had ", target.duplicates, " from an earlier attempt");
    }
  }
  for (const auto& [reason, skips] : reasons_) {
    lines.push_back(absl::StrCat(is_dry_run ? "Would skip " : "Skipped ", skips.count, " (",
                                 skips.examples, "): ", reason));
  }
  if (reordered_ > 0) {
    lines.push_back(absl::StrCat("Stored out of order after a failure: ", reordered_));
  }
  lines.push_back(
      is_dry_run ? absl::StrCat("Dry run: ", sent_, " to send, ", skipped_, " to skip")
                 : absl::StrCat(sent_, " sent, ", deleted_, " deleted, ", skipped_, " skipped"));
  return lines;
}

}  // namespace martlet::redrive
