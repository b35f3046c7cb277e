#include "companion/tune/planner.h"

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "companion/doctor/settings.h"
#include "companion/tune/boot_files.h"

namespace martlet::tune {
namespace {

// First the queues must exist, then irqbalance must let go of their interrupts.
int Rank(const doctor::Check* check) {
  constexpr std::string_view kFirst[] = {"nic.queues", "nic.drops", "nic.eee", "irq.balance"};
  return static_cast<int>(std::ranges::find(kFirst, std::string_view(check->id)) - kFirst);
}

Step StepFor(const char* id, const host::Finding& finding, bool link_may_pause, bool tuned) {
  Step step{absl::StrCat(id, ": ", finding.found)};
  for (const host::Change& change : finding.changes) {
    if (doctor::PausesLink(change) && !link_may_pause) {
      step.remarks.push_back("needs --link-may-pause: " + doctor::CommandFor(change));
    } else if (tuned && TunedOwns(change.path)) {
      step.remarks.push_back("left to tuned (see --persist): " + doctor::CommandFor(change));
    } else {
      step.changes.push_back(change);
    }
  }
  if (finding.state == host::State::kUnknown) step.remarks.emplace_back("left alone");
  for (const host::Texts* advice : {&finding.advice, &finding.lasting_advice}) {
    for (const std::string& text : *advice)
      step.remarks.push_back("by hand: " + text.substr(text.starts_with("# ") ? 2 : 0));
  }
  return step;
}

Step PersistStep(const Request& request, const doctor::Checks& checks,
                 const std::vector<host::Change>& kept, host::Tree& tree) {
  doctor::SetupFile plan = request.plan;
  if (plan.only.empty()) {
    for (const doctor::Check* check : checks) plan.only.push_back(host::Split(check->id, ".")[0]);
  }
  Step step{"for the next boot", BootFiles(plan, kept, request.program, tree)};
  if (step.changes.empty()) return step;
  if (!TunedProfile(tree).empty()) step.remarks.emplace_back("by hand: tuned-adm profile martlet");
  step.remarks.emplace_back("by hand: systemctl restart martlet-server");
  return step;
}

}  // namespace

absl::Status PlanSteps(const Request& request, const std::vector<Entry>& earlier, host::Tree& tree,
                       const std::function<absl::Status(const Step&)>& take) {
  const doctor::SetupFile& plan = request.plan;
  absl::StatusOr<doctor::Checks> checks = doctor::SelectChecks(plan.only);
  if (!checks.ok()) return checks.status();
  std::ranges::stable_sort(*checks, {}, Rank);
  const auto offer = [&take](const Step& step) {
    return step.changes.empty() && step.remarks.empty() ? absl::OkStatus() : take(step);
  };
  std::vector<host::Change> kept;
  for (const Entry& entry : earlier) {
    if (plan.only.empty() && tree.Read(entry.path).value_or("") == entry.after)
      kept.push_back({entry.path, entry.after});
  }
  const doctor::Examiner examiner(tree, plan.setup, request.host_is_mine);
  const bool tuned = !TunedProfile(tree).empty();
  for (const doctor::Check* check : *checks) {
    const host::Finding finding = examiner.Run(*check);
    if (finding.state == host::State::kNote &&
        std::ranges::count(plan.only, std::string(check->id)) == 0)
      continue;
    kept.insert(kept.end(), finding.changes.begin(), finding.changes.end());
    if (absl::Status taken = offer(StepFor(check->id, finding, plan.link_may_pause, tuned));
        !taken.ok())
      return taken;
  }
  return request.persist ? offer(PersistStep(request, *checks, kept, tree)) : absl::OkStatus();
}

}  // namespace martlet::tune
