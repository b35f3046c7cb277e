#include "companion/tune/tune.h"

#include <cstddef>
#include <string>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>

#include "companion/doctor/settings.h"

namespace martlet::tune {

absl::Status ShowPlan(const Request& request, host::Tree& tree, const Say& say) {
  size_t count = 0;
  absl::Status status = PlanSteps(request, {}, tree, [&](const Step& step) {
    say(step.title);
    for (const auto& [path, value] : step.changes) {
      say("  " + (doctor::IsOwnFile(path)
                      ? absl::StrReplaceAll(absl::StrCat(path, ":\n", value), {{"\n", "\n    "}})
                      : ChangeText(path, tree.Read(path).value_or("?"), value)));
    }
    for (const std::string& remark : step.remarks) say("  " + remark);
    count += step.changes.size();
    return absl::OkStatus();
  });
  if (status.ok())
    say(count == 0 ? "Nothing to change."
                   : absl::StrCat("Changes planned: ", count, ". Add --apply to make them."));
  return status;
}

absl::Status ShowScript(const Request& request, host::Tree& tree, const Say& say) {
  say("#!/bin/sh\n# This keeps no journal, so martlet tune --undo cannot revert it.\nset -e");
  return PlanSteps(request, {}, tree, [&](const Step& step) {
    say("\n# " + step.title);
    host::Texts paths;
    for (const host::Change& change : step.changes) {
      say(doctor::CommandFor(change) +
          (change.path.starts_with("/proc/irq/") ? " || true  # the kernel may manage it" : ""));
      paths.push_back(change.path);
    }
    for (const host::Texts& call : ReloadsFor(paths)) say("systemctl " + absl::StrJoin(call, " "));
    for (const std::string& remark : step.remarks) say("# " + remark);
    if (!paths.empty() && step.title.starts_with("nic.queues")) {
      say("echo 'The queues have changed: run martlet tune --script again for the rest.'; exit");
    }
    return absl::OkStatus();
  });
}

absl::Status ApplyPlan(const Request& request, host::Tree& tree, Transaction& transaction,
                       const Say& say) {
  const std::vector<Entry> earlier = transaction.entries();
  absl::Status status = PlanSteps(request, earlier, tree, [&](const Step& step) {
    say(step.title);
    for (const host::Change& change : step.changes) {
      if (absl::Status applied = transaction.Apply(change); !applied.ok()) return applied;
    }
    for (const std::string& remark : step.remarks) say("  " + remark);
    return transaction.Reload();
  });
  if (status.ok()) {
    say(transaction.entries().size() == earlier.size()
            ? "Nothing to change."
            : "Done. martlet tune --undo reverts the changes.");
    return status;
  }
  say("A change failed. Undoing this run:");
  const absl::Status undone = transaction.Undo(earlier.size());
  return {status.code(),
          absl::StrCat(status.message(),
                       undone.ok() ? "; this run was undone"
                                   : "; run martlet tune --undo, because undoing failed too: ",
                       undone.message())};
}

}  // namespace martlet::tune
