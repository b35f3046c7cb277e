#include "companion/migrate/migration.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/clock.h"
#include "base/go_text.h"
#include "base/text.h"
#include "companion/migrate/link_probe.h"
#include "companion/migrate/planner.h"
#include "companion/migrate/positions.h"
#include "companion/migrate/survey.h"
#include "companion/migrate/transfer.h"
#include "companion/migrate/verifier.h"

namespace martlet::migrate {
namespace {

constexpr uint64_t kOneSecondNs = 1'000'000'000;
constexpr char kOpenLinkAdvice[] =
    ", so after the promotion both sides could store one publish and take one acknowledgement. "
    "Restrict the link's user as the manual shows, or pass --allow-open-link and remove the link "
    "before applications start";
constexpr char kGatewayAdvice[] =
    "gateways join the two clusters, so a stream and its promoted copy would both store each "
    "publish. Pass --delete-source, or --allow-open-link and delete the source's streams before "
    "applications start";

uint64_t Now() { return base::MonotonicNanoseconds(); }

std::string Lasting(uint64_t ns) {
  return base::GoDuration(std::chrono::milliseconds(static_cast<int64_t>(ns / 1'000'000)));
}

// One run of the command. kAborted from a step means that the steps may begin again.
class Migration {
 public:
  Migration(Api& source, Api& target, MigrationOptions options)
      : source_(source), target_(target), options_(std::move(options)) {}

  absl::StatusOr<Outcome> Run();

 private:
  using Item = Planner::Item;

  absl::StatusOr<Outcome> Attempt();

  absl::Status WriteMirrors(const std::string& verb, const std::vector<const Item*>& items);
  absl::Status StartMirrors();
  absl::Status SaveProgress(const std::vector<Check>& checks);
  absl::Status Converge(Writers writers, std::vector<Check>& checks);
  std::vector<Check> ChecksOf(bool mirrored) const;
  absl::StatusOr<Outcome> CatchUp();

  absl::Status TakeSnapshots();
  absl::Status CheckUnchanged();
  absl::Status CompareWithPlan();
  absl::Status CheckFollowers();
  absl::Status Prepare(Placed& placed);
  absl::StatusOr<Outcome> Promote();
  absl::Status DeleteSource();

  void Progress(const std::string& line, bool has_advanced);
  bool needs_narrow_link() const { return !options_.allows_open_link && !options_.deletes_source; }

  Api& source_;
  Api& target_;
  MigrationOptions options_;
  Planner planner_{source_, target_, options_};
  std::string last_progress_;
  bool was_in_use_ = false;
  bool has_begun_promotion_ = false;
  const uint64_t began_ns_ = Now();
  uint64_t progress_ns_ = began_ns_;
  uint64_t silence_ns_ = kOneSecondNs;  // before the next line, unless something advances
};

// Copying -----------------------------------------------------------------------------------------

absl::Status Migration::WriteMirrors(const std::string& verb,
                                     const std::vector<const Item*>& items) {
  constexpr size_t kWindow = 32;  // each makes files, and perhaps a Raft group
  const auto request = [&](const Item& item, bool spare_bytes) {
    return Request{
        verb + item.stream.name,
        MirrorConfig(item.stream, options_.copies, item.plan.marker.verified, spare_bytes).Write()};
  };
  std::vector<Request> requests;
  requests.reserve(items.size());
  for (const Item* item : items) requests.push_back(request(*item, item->plan.has_spare_bytes));
  const std::vector<Answer> answers = target_.AskAll(requests, kWindow);
  requests.clear();
  for (size_t i = 0; i < answers.size(); ++i) {
    if (answers[i].status.ok()) continue;
    if (answers[i].error == 0) return answers[i].status;
    requests.push_back(request(*items[i], false));  // limits may leave no spare room
  }
  return PerformAll(target_, requests);
}

absl::Status Migration::StartMirrors() {
  std::vector<Request> deletes;
  std::vector<const Item*> created;
  std::vector<const Item*> updated;
  for (const Item& item : planner_.items()) {
    if (item.plan.deletes_copy) deletes.push_back({"STREAM.DELETE." + item.stream.name});
    if (item.plan.action == Action::kCreateMirror) created.push_back(&item);
    if (item.plan.updates_copy) updated.push_back(&item);
  }
  absl::Status status = PerformAll(target_, deletes, kStreamNotFound);
  if (status.ok()) status = WriteMirrors("STREAM.CREATE.", created);
  if (status.ok()) status = WriteMirrors("STREAM.UPDATE.", updated);
  return status;
}

absl::Status Migration::SaveProgress(const std::vector<Check>& checks) {
  std::vector<const Item*> advanced;
  for (const Check& check : checks) {
    Item& item = planner_.ItemOf(check.name);
    if (!item.is_mirrored() || item.plan.marker.verified == check.verified) continue;
    item.plan.marker.verified = check.verified;
    advanced.push_back(&item);
  }
  return WriteMirrors("STREAM.UPDATE.", advanced);
}

absl::Status Migration::Converge(Writers writers, std::vector<Check>& checks) {
  constexpr uint64_t kSaveEveryNs = 10 * kOneSecondNs;
  constexpr uint64_t kPollNs = 20'000'000;
  uint64_t saved_ns = Now();
  uint64_t advanced_ns = saved_ns;
  uint64_t before = 0;
  while (true) {
    if (absl::Status round = Verify(source_, target_, writers, checks); !round.ok()) return round;
    uint64_t open = 0, lag = 0, unverified = 0, position = 0;
    const Check* slowest = nullptr;
    for (const Check& check : checks) {
      // A mirror that goes on beyond a fault is no progress.
      position += check.verified + std::min(check.copy.last, check.goal) + (check.is_done ? 1 : 0);
      if (check.is_done) continue;
      ++open;
      lag += check.source.last - std::min(check.copy.last, check.source.last);
      unverified += check.source.last - std::min(check.verified, check.source.last);
      if (slowest == nullptr || slowest->problem.empty()) slowest = &check;
    }
    if (slowest == nullptr) return absl::OkStatus();
    const std::string waiting = slowest->name + " is verified up to " +
                                std::to_string(slowest->verified) + " of " +
                                std::to_string(slowest->source.last) +
                                (slowest->problem.empty() ? "" : ": " + slowest->problem);
    const bool has_advanced = std::exchange(before, position) != position;
    if (has_advanced) advanced_ns = Now();
    Progress(std::to_string(checks.size() - open) + " of " +
                 base::Counted(checks.size(), "stream") + " done, lag " + std::to_string(lag) +
                 ", unverified " + std::to_string(unverified) + "; " + waiting,
             advanced_ns > progress_ns_);
    // Writers must not wait for what cannot heal; a change of leader only looks so for a moment.
    const uint64_t wait_ns = writers == Writers::kPaused && slowest->needs_new_copy()
                                 ? std::min(options_.wait_ns, 3 * kOneSecondNs)
                                 : options_.wait_ns;
    const bool is_stuck = !has_advanced && Now() - advanced_ns > wait_ns;
    if (is_stuck || Now() - saved_ns > kSaveEveryNs) {
      if (absl::Status saved = SaveProgress(checks); !saved.ok()) return saved;
      saved_ns = Now();
    }
    if (is_stuck) {
      return absl::FailedPreconditionError(base::Counted(open, "stream") +
                                           " made no progress for " + Lasting(wait_ns) + "; " +
                                           waiting);
    }
    if (absl::Status slept = target_.Sleep(has_advanced ? 0 : kPollNs); !slept.ok()) return slept;
  }
}

std::vector<Check> Migration::ChecksOf(bool mirrored) const {
  std::vector<Check> checks;
  for (const Item& item : planner_.items()) {
    if (mirrored ? item.is_mirrored() : item.plan.action == Action::kSnapshot) {
      checks.push_back({item.stream.name, item.plan.marker.verified, item.stream.state.last});
    }
  }
  return checks;
}

absl::StatusOr<Outcome> Migration::CatchUp() {
  if (absl::Status started = StartMirrors(); !started.ok()) return started;
  const absl::Status link = needs_narrow_link() && !planner_.crosses_gateway()
                                ? CheckLinkIsNarrow(source_, target_)
                                : absl::OkStatus();
  std::vector<Check> checks = ChecksOf(true);
  // Each pass verifies what was published during the one before, as long as that gets less.
  for (uint64_t before_ns = UINT64_MAX;;) {
    const uint64_t began = Now();
    if (absl::Status pass = Converge(Writers::kRunning, checks); !pass.ok()) return pass;
    const uint64_t took_ns = Now() - began;
    if (took_ns < kOneSecondNs / 4 || took_ns >= std::exchange(before_ns, took_ns)) break;
    std::vector<std::string> names;
    names.reserve(checks.size());
    for (const Check& check : checks) names.push_back(check.name);
    const auto streams = ReadStreams(source_, names);
    if (!streams.ok()) return streams.status();
    for (size_t i = 0; i < checks.size(); ++i) {
      checks[i] = {names[i], checks[i].verified, (*streams)[i].state.last};
    }
  }
  if (absl::Status saved = SaveProgress(checks); !saved.ok()) return saved;
  uint64_t bytes = 0;
  for (const Item& item : planner_.items()) {
    if (item.plan.action == Action::kSnapshot) bytes += item.stream.state.bytes;
  }
  options_.print("mirrored and verified: " + base::Counted(checks.size(), "stream"));
  if (const size_t later = ChecksOf(false).size(); later > 0) {
    options_.print("to copy in the pause: " + base::Counted(later, "stream") + ", " +
                   base::Counted(bytes, "byte"));
  }
  if (!link.ok()) options_.print("warning: " + std::string(link.message()) + kOpenLinkAdvice);
  options_.print(
      std::string("next: stop publishers and consumers, and run this again with --promote") +
      (planner_.crosses_gateway() ? " --delete-source" : ""));
  return link.ok() ? Outcome::kDone : Outcome::kWarnings;
}

// Promoting ---------------------------------------------------------------------------------------

absl::Status Migration::TakeSnapshots() {
  std::vector<const StreamFacts*> streams;
  std::vector<Request> empty;
  for (const auto& [stream, plan] : planner_.items()) {
    if (plan.action != Action::kSnapshot) continue;
    if (stream.state.messages > 0 || FollowsOthers(stream.config)) {
      streams.push_back(&stream);
      continue;
    }
    JsonObject config = RestoreConfig(stream, options_.copies);
    if (stream.state.last > 0) config.SetCount("first_seq", stream.state.last + 1);
    empty.push_back({"STREAM.CREATE." + stream.name, config.Write()});
  }
  if (absl::Status created = PerformAll(target_, empty); !created.ok()) return created;
  // A stream finds its position in origins that are already there.
  std::ranges::stable_partition(streams, [](auto* one) { return !FollowsOthers(one->config); });
  for (const StreamFacts* stream : streams) {
    uint64_t sent = 0;
    const absl::Status status = Transfer(
        source_, target_, *stream, RestoreConfig(*stream, options_.copies), [&](uint64_t bytes) {
          Progress("snapshot of " + stream->name + ": " + base::Counted(sent += bytes, "byte"),
                   true);
        });
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// Repeats the survey until one begins a quiet time after the plan's.
absl::Status Migration::CheckUnchanged() {
  for (uint64_t step_ns = kOneSecondNs / 4;; step_ns *= 2) {
    const uint64_t left_ns =
        options_.quiet_ns - std::min(options_.quiet_ns, Now() - planner_.surveyed_ns());
    absl::Status status = source_.Sleep(std::min(left_ns, step_ns));
    if (status.ok()) status = CompareWithPlan();
    if (!status.ok() || left_ns <= step_ns) return status;
  }
}

absl::Status Migration::CompareWithPlan() {
  const auto streams = planner_.SurveySource();
  if (!streams.ok()) return streams.status();
  if (!std::ranges::equal(*streams, planner_.items(), {}, &StreamFacts::name,
                          [](const Item& item) { return item.stream.name; })) {
    return absl::AbortedError("streams were created or deleted on the source");
  }
  for (size_t i = 0; i < planner_.items().size(); ++i) {
    const std::string movement =
        Movement(FingerprintOf(planner_.items()[i].stream), FingerprintOf((*streams)[i]));
    if (movement.empty()) continue;
    return absl::AbortedError("stream " + planner_.items()[i].stream.name +
                              " is in use on the source: " + movement);
  }
  return absl::OkStatus();
}

// A restored stream continues after the last copy that it contains, and others may be gone.
absl::Status Migration::CheckFollowers() {
  std::vector<std::string> names;
  for (const auto& [stream, plan] : planner_.items()) {
    if (plan.action == Action::kSnapshot && FollowsOthers(stream.config)) {
      names.push_back(stream.name);
    }
  }
  const auto copies = ReadStreams(target_, names);
  if (!copies.ok()) return copies.status();
  for (const StreamFacts& copy : *copies) {
    if (copy.state.last <= planner_.ItemOf(copy.name).stream.state.last) continue;
    return absl::FailedPreconditionError(
        "stream " + copy.name +
        " repeats messages of its origins on the target; delete it there, leave it out with "
        "--skip, and create it with opt_start_seq");
  }
  return absl::OkStatus();
}

// Everything that can still be given up.
absl::Status Migration::Prepare(Placed& placed) {
  // Snapshots are not taken over and over of a source that is in use.
  absl::Status status = std::exchange(was_in_use_, true) ? CheckUnchanged() : absl::OkStatus();
  if (status.ok() && needs_narrow_link()) {
    status = CheckLinkIsNarrow(source_, target_);
    if (!status.ok()) return {status.code(), std::string(status.message()) + kOpenLinkAdvice};
  }
  if (status.ok()) status = StartMirrors();
  std::vector<Check> checks = ChecksOf(true);
  if (status.ok()) status = Converge(Writers::kPaused, checks);
  if (status.ok()) status = TakeSnapshots();
  checks = ChecksOf(false);
  if (status.ok()) status = CheckFollowers();
  if (status.ok()) status = Converge(Writers::kPaused, checks);
  if (!status.ok()) return status;
  std::vector<const StreamFacts*> streams;
  for (const Item& item : planner_.items()) {
    if (item.plan.action != Action::kNothing) streams.push_back(&item.stream);
  }
  auto result = PlaceConsumers(target_, streams, options_.copies.replicas != 0);
  if (!result.ok()) return result.status();
  placed = *std::move(result);
  status = CheckUnchanged();
  return status.ok() ? CheckFollowers() : status;
}

absl::StatusOr<Outcome> Migration::Promote() {
  Placed placed;
  if (absl::Status prepared = Prepare(placed); !prepared.ok()) return prepared;
  std::vector<Request> updates;
  for (const auto& [stream, plan] : planner_.items()) {
    if (plan.action == Action::kNothing) continue;
    updates.push_back(
        {"STREAM.UPDATE." + stream.name, PromotedConfig(stream, options_.copies).Write()});
  }
  has_begun_promotion_ = true;
  for (const Answer& answer : target_.AskAll(updates, Api::kWindowMax)) {
    const absl::StatusOr<StreamFacts> copy = ReadStream(answer);
    if (!copy.ok()) return copy.status();
    const Fingerprint wanted = ReadMarker(copy->config).promoted;
    const std::string difference =
        Movement({wanted.last, wanted.messages}, {copy->state.last, FingerprintOf(*copy).messages});
    if (difference.empty()) continue;
    return absl::DataLossError("the promotion has changed the copy of " + copy->name + ": " +
                               difference + "; delete it on the target");
  }
  for (const std::string& note : placed.notes) options_.print(note);
  for (const std::string& warning : placed.warnings) options_.print("warning: " + warning);
  options_.print("promoted: " + base::Counted(updates.size(), "stream") + ", " +
                 base::Counted(placed.consumers, "consumer"));
  if (absl::Status planned = planner_.Plan(); !planned.ok()) return planned;
  if (planner_.ReportMoved()) return Outcome::kSourceMoved;
  for (const Item& item : planner_.items()) {
    if (item.plan.action == Action::kNothing) continue;
    options_.print(item.stream.name + ": created on the source during the promotion; not copied");
    return Outcome::kSourceMoved;
  }
  if (absl::Status deleted = DeleteSource(); !deleted.ok()) return deleted;
  options_.progress("the promotion took " + Lasting(Now() - began_ns_));
  options_.print(planner_.crosses_gateway() && !options_.deletes_source
                     ? "next: delete the streams on the source, then start the applications"
                     : "next: start the applications on the target");
  return placed.warnings.empty() ? Outcome::kDone : Outcome::kWarnings;
}

// REQUIRES: the plan has just found all streams promoted, and the source unchanged since.
absl::Status Migration::DeleteSource() {
  if (!options_.deletes_source) return absl::OkStatus();
  std::vector<Request> deletes;
  for (const Item& item : planner_.items())
    deletes.push_back({"STREAM.DELETE." + item.stream.name});
  absl::Status status = PerformAll(source_, deletes, kStreamNotFound);
  if (status.ok())
    options_.print("deleted on the source: " + base::Counted(deletes.size(), "stream"));
  return status;
}

// The whole ---------------------------------------------------------------------------------------

absl::StatusOr<Outcome> Migration::Attempt() {
  absl::Status status = planner_.Plan();
  if (status.ok()) status = planner_.ShowPlan();
  if (!status.ok()) return status;
  if (planner_.ReportMoved()) return Outcome::kSourceMoved;
  if (options_.is_dry_run) return Outcome::kDone;
  if (std::ranges::all_of(planner_.items(),
                          [](auto& one) { return one.plan.action == Action::kNothing; })) {
    options_.print("all streams are promoted, and the source has not been used since");
    if (absl::Status deleted = DeleteSource(); !deleted.ok()) return deleted;
    return Outcome::kDone;
  }
  return options_.promotes ? Promote() : CatchUp();
}

absl::StatusOr<Outcome> Migration::Run() {
  if (absl::Status found = planner_.FindLinkApi(); !found.ok()) return found;
  if (options_.promotes && planner_.crosses_gateway() && needs_narrow_link())
    return Within("nothing was promoted", absl::FailedPreconditionError(kGatewayAdvice));
  absl::StatusOr<Outcome> outcome = Attempt();
  const uint64_t deadline = Now() + options_.wait_ns;
  while (absl::IsAborted(outcome.status()) && Now() < deadline) {
    Progress("waiting: " + std::string(outcome.status().message()), false);
    const absl::Status slept = source_.Sleep(kOneSecondNs / 10);
    outcome = slept.ok() ? Attempt() : slept;
  }
  if (outcome.ok() || !options_.promotes || options_.is_dry_run) return outcome;
  const bool is_partial =
      has_begun_promotion_ || std::ranges::any_of(planner_.items(), [](auto& one) {
        return one.plan.action == Action::kNothing;
      });
  return Within(is_partial ? "the promotion is not complete, so keep applications stopped and run "
                             "this again"
                           : "nothing was promoted",
                outcome.status());
}

// The numbers in a line also change during a stall, if applications go on publishing.
void Migration::Progress(const std::string& line, bool has_advanced) {
  if (Now() - progress_ns_ < (has_advanced ? kOneSecondNs : silence_ns_) || line == last_progress_)
    return;
  silence_ns_ = has_advanced ? 5 * kOneSecondNs : std::max(2 * silence_ns_, 5 * kOneSecondNs);
  last_progress_ = line;
  progress_ns_ = Now();
  options_.progress(line);
}

}  // namespace

absl::StatusOr<Outcome> Migrate(Api& source, Api& target, MigrationOptions options) {
  for (std::vector<std::string>* names : {&options.streams, &options.skipped}) {
    std::sort(names->begin(), names->end());
    names->erase(std::unique(names->begin(), names->end()), names->end());
  }
  return Migration(source, target, std::move(options)).Run();
}

}  // namespace martlet::migrate
