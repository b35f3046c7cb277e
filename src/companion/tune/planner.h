// Decides what `martlet tune` changes. It only reads.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/doctor/check_table.h"
#include "companion/doctor/setup_file.h"
#include "companion/tune/journal.h"

namespace martlet::tune {

struct Request {
  doctor::SetupFile plan;  // a mere note is mended only if `plan.only` has the id of its check
  bool host_is_mine = false;
  bool persist = false;
  std::string program;  // the path of the martlet command
};

struct Step {
  std::string title;
  std::vector<host::Change> changes;
  host::Texts remarks;  // what is left to the operator
};

/// Calls `take` with one step after the other, until it fails. Each step is planned when the one
/// before has been taken, because a new number of queues means new interrupts. `earlier` are the
/// changes of other runs, which `persist` keeps as well.
absl::Status PlanSteps(const Request& request, const std::vector<Entry>& earlier, host::Tree& tree,
                       const std::function<absl::Status(const Step&)>& take);

}  // namespace martlet::tune
