// The steps of a migration, in their order.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/migrate/api.h"
#include "companion/migrate/stream_plan.h"

namespace martlet::migrate {

struct MigrationOptions {
  CopySettings copies;               // an empty link_api: that of the source's domain
  std::vector<std::string> streams;  // empty: all
  std::vector<std::string> skipped;
  bool is_dry_run = false;
  bool promotes = false;
  bool allows_open_link = false;
  bool deletes_source = false;  // after the promotion
  uint64_t quiet_ns = 0;        // how long the source must be unchanged
  uint64_t wait_ns = 0;         // for a copy that does not advance, and for writers to pause
  std::function<void(const std::string& line)> print;     // results
  std::function<void(const std::string& line)> progress;  // at most once a second
};

/// The values are exit statuses.
enum class Outcome : uint8_t { kDone = 0, kWarnings = 2, kSourceMoved = 3 };

/// Continues from whatever an earlier call has left on the target.
absl::StatusOr<Outcome> Migrate(Api& source, Api& target, MigrationOptions options);

}  // namespace martlet::migrate
