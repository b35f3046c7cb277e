#include "companion/migrate/migration.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/clock.h"
#include "base/go_text.h"
#include "companion/migrate/admission.h"
#include "companion/migrate/link_probe.h"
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

uint64_t Now() { return base::MonotonicNanoseconds(); }

std::string Counted(uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

std::string Lasting(uint64_t ns) {
  return base::GoDuration(std::chrono::milliseconds(static_cast<int64_t>(ns / 1'000'000)));
}

bool Lists(const std::vector<std::string>& sorted, const std::string& name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

// One run of the command. kAborted from a step means that the steps may begin again.
class Migration {
 public:
  Migration(Api& source, Api& target, MigrationOptions options)
      : source_(source), target_(target), options_(std::move(options)) {}

  absl::StatusOr<Outcome> Run();

 private:
  struct Item {
    StreamFacts stream;  // on the source
    StreamPlan plan;

    bool is_mirrored() const {
      return plan.action == Action::kCreateMirror || plan.action == Action::kContinueMirror;
    }
  };

  absl::Status FindLinkApi();
  absl::StatusOr<std::vector<StreamFacts>> SurveySource();
  absl::Status Plan();
  absl::Status CheckOtherStreams(const std::vector<std::string>& others);
  void CheckOrigins(const std::vector<std::string>& on_target);
  void CheckLimits(TargetAccount account, const std::vector<StreamFacts>& copies);
  void WarnOfReplicas();
  absl::Status ShowPlan();
  bool ReportMoved();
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

  Item& ItemOf(const std::string& name);
  void Progress(const std::string& line);

  Api& source_;
  Api& target_;
  MigrationOptions options_;
  std::vector<Item> items_;  // sorted by name
  std::vector<std::string> leftovers_;
  JsonObject source_account_;
  std::string last_progress_;
  bool has_shown_plan_ = false;
  bool was_in_use_ = false;
  bool has_begun_promotion_ = false;
  const uint64_t began_ns_ = Now();
  uint64_t surveyed_ns_ = 0;
  uint64_t progress_ns_ = began_ns_;
};

// Planning ----------------------------------------------------------------------------------------

absl::Status Migration::FindLinkApi() {
  const Answer source = source_.AskAll({{"INFO"}}, 1).front();
  if (!source.status.ok()) return source.status;
  const Answer target = target_.AskAll({{"INFO"}}, 1).front();
  if (!target.status.ok()) return target.status;
  source_account_ = source.body;
  std::string& api = options_.copies.link_api;
  if (api.empty() && source.body.Text("domain").empty()) {
    return absl::FailedPreconditionError(
        "the source has no JetStream domain, and $JS.API does not cross a link. Give its account "
        R"(the mapping "$JS.old.API.CONSUMER.>": "$JS.API.CONSUMER.>", reload it, and pass )"
        "--link-api '$JS.old.API'");
  }
  if (api.empty()) api = "$JS." + std::string(source.body.Text("domain")) + ".API";
  if (api == "$JS.API" || api == "$JS." + std::string(target.body.Text("domain")) + ".API") {
    return absl::FailedPreconditionError(api + " is the target's own API, not that of the source");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<StreamFacts>> Migration::SurveySource() {
  absl::StatusOr<std::vector<std::string>> names = options_.streams;
  if (names->empty()) names = ReadStreamNames(source_);
  if (!names.ok()) return names.status();
  std::erase_if(*names, [&](const std::string& name) { return Lists(options_.skipped, name); });
  auto streams = ReadStreams(source_, *names);
  if (!streams.ok()) return streams;
  if (absl::Status read = ReadConsumers(source_, *streams); !read.ok()) return read;
  return streams;
}

absl::Status Migration::Plan() {
  auto streams = SurveySource();
  if (!streams.ok()) return streams.status();
  surveyed_ns_ = Now();
  if (streams->empty()) return absl::NotFoundError("the source has no stream to migrate");
  const auto names = ReadStreamNames(target_);
  if (!names.ok()) return names.status();
  std::vector<std::string> shared;
  for (const StreamFacts& stream : *streams) {
    if (Lists(*names, stream.name)) shared.push_back(stream.name);
  }
  // Before the copies, which grow: no byte of theirs may count as another stream's.
  const Answer account = target_.AskAll({{"INFO"}}, 1).front();
  if (!account.status.ok()) return account.status;
  const auto copies = ReadStreams(target_, shared);
  if (!copies.ok()) return copies.status();
  items_.clear();
  auto copy = copies->begin();
  for (StreamFacts& stream : *streams) {
    const bool exists = copy != copies->end() && copy->name == stream.name;
    // A mirror that has its consumer already keeps it.
    const bool follows =
        exists && ReadMarker(copy->config).stage == Stage::kMirroring && copy->mirror_error.empty();
    stream.refuses_mirror = !follows && RefusesMirror(source_account_, stream);
    StreamPlan plan = PlanStream(stream, exists ? &*copy : nullptr);
    if (exists) CheckPrefixes(*copy++, options_.copies, plan);
    items_.push_back({std::move(stream), std::move(plan)});
  }
  CheckOrigins(*names);
  CheckLimits(TargetAccount(account.body, options_.copies), *copies);
  std::vector<std::string> others = *names;
  std::erase_if(others, [&](const std::string& name) { return Lists(shared, name); });
  return others.empty() ? absl::OkStatus() : CheckOtherStreams(others);
}

void Migration::CheckLimits(TargetAccount account, const std::vector<StreamFacts>& copies) {
  const auto moves = [](const Item& item) {
    return item.is_mirrored() || item.plan.action == Action::kSnapshot;
  };
  for (const StreamFacts& copy : copies) {
    if (moves(ItemOf(copy.name))) account.Release(copy);
  }
  for (Item& item : items_) {
    if (!moves(item)) continue;
    std::string refusal = ObstacleOnSource(source_account_, item.stream);
    if (refusal.empty()) refusal = account.Admit(item.stream);
    if (!refusal.empty()) item.plan = {.refusal = std::move(refusal)};
  }
  for (Item& item : items_)
    item.plan.has_spare_bytes = item.is_mirrored() && account.AdmitSpareBytes(item.stream);
}

// It is no refusal, because a cluster may begin to replicate with its first such stream.
void Migration::WarnOfReplicas() {
  constexpr uint64_t kNotClustered = 10074;
  if (std::ranges::none_of(items_, [&](const Item& item) {
        return item.plan.action != Action::kNothing && ReplicasOf(item.stream, options_.copies) > 1;
      })) {
    return;
  }
  // The update of a consumer without a name changes nothing, and its replicas are checked first.
  const Request probe = {
      "CONSUMER.CREATE.$MIGRATE",
      R"({"stream_name":"$MIGRATE","action":"update","config":{"num_replicas":3}})"};
  if (target_.AskAll({probe}, 1).front().error != kNotClustered) return;
  options_.print(
      "note: the target does not replicate streams; if it is a single server, pass --replicas 1");
}

// An origin that came later would count as a new stream, and be copied from its beginning.
void Migration::CheckOrigins(const std::vector<std::string>& on_target) {
  for (Item& item : items_) {
    if (item.plan.action != Action::kSnapshot) continue;
    for (const std::string& origin : LocalOrigins(item.stream.config)) {
      const bool is_left_out = Lists(options_.skipped, origin) ||
                               (!options_.streams.empty() && !Lists(options_.streams, origin));
      if (!is_left_out || Lists(on_target, origin)) continue;
      item.plan = {.refusal = "its origin " + origin + " must be migrated with it"};
    }
  }
}

// Their subjects would fail a promotion when others have already succeeded.
absl::Status Migration::CheckOtherStreams(const std::vector<std::string>& others) {
  std::vector<Request> requests;
  std::vector<Item*> owners;
  for (Item& item : items_) {
    if (item.plan.action == Action::kNothing || item.plan.action == Action::kRefuse) continue;
    for (const std::string& subject : item.stream.config.List("subjects")) {
      JsonObject filter;
      filter.SetText("subject", subject);
      requests.push_back({"STREAM.NAMES", filter.Write()});
      owners.push_back(&item);
    }
  }
  const std::vector<Answer> answers = target_.AskAll(requests, Api::kWindowMax);
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].status.ok()) return answers[i].status;
    for (const std::string& name : answers[i].body.List("streams")) {
      if (!Lists(others, name)) continue;
      owners[i]->plan = {.refusal =
                             "its subjects overlap with those of " + name + " on the target"};
    }
  }
  if (!options_.streams.empty() || has_shown_plan_) return absl::OkStatus();
  std::vector<std::string> unknown = others;
  std::erase_if(unknown, [&](const std::string& name) { return Lists(options_.skipped, name); });
  const auto streams = ReadStreams(target_, unknown);
  if (!streams.ok()) return streams.status();
  for (const StreamFacts& stream : *streams) {
    const Stage stage = ReadMarker(stream.config).stage;
    if (stage == Stage::kMirroring || stage == Stage::kRestored) leftovers_.push_back(stream.name);
  }
  return absl::OkStatus();
}

absl::Status Migration::ShowPlan() {
  const bool is_first = !std::exchange(has_shown_plan_, true);
  size_t refused = 0;
  for (const auto& [stream, plan] : items_) {
    if (plan.action == Action::kRefuse) {
      ++refused;
      options_.print(stream.name + ": refused: " + plan.refusal);
    }
    if (!is_first || plan.action == Action::kRefuse) continue;
    if (options_.is_dry_run) {
      std::string how = plan.action == Action::kNothing ? "promoted" : "mirror";
      if (plan.action == Action::kSnapshot) {
        how = "snapshot in the pause (" + std::string(WhyNotMirrored(stream)) + ")";
      } else if (plan.action == Action::kContinueMirror) {
        how += ", verified up to sequence " + std::to_string(plan.marker.verified);
      }
      options_.print(stream.name + ": " + how + "; " + Counted(stream.state.messages, "message") +
                     ", " + Counted(stream.state.bytes, "byte") + ", " +
                     Counted(stream.consumers.size(), "consumer"));
    }
    for (const std::string& note : plan.notes) options_.print(stream.name + ": note: " + note);
  }
  for (const std::string& name : std::exchange(leftovers_, {})) {
    options_.print(name + ": note: the source no longer has it; its copy stays as it is");
  }
  if (is_first && !options_.promotes) WarnOfReplicas();
  if (refused == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(Counted(refused, "stream") +
                                       " refused; --skip NAME leaves one out");
}

// Compares the source with what the promoted copies remember of it.
bool Migration::ReportMoved() {
  bool has_moved = false;
  for (const auto& [stream, plan] : items_) {
    if (plan.action != Action::kNothing) continue;
    const std::string movement = Movement(plan.marker.promoted, FingerprintOf(stream));
    if (movement.empty()) continue;
    has_moved = true;
    options_.print(stream.name + ": the source was used after the promotion: " + movement);
  }
  if (has_moved) {
    options_.print(
        "the target lacks these changes, unless they came from there over the link. If nobody has "
        "used such a stream on the target yet, delete it there and migrate it again");
  }
  return has_moved;
}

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
  for (const Item& item : items_) {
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
    Item& item = ItemOf(check.name);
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
    Progress(std::to_string(checks.size() - open) + " of " + Counted(checks.size(), "stream") +
             " done, lag " + std::to_string(lag) + ", unverified " + std::to_string(unverified) +
             "; " + waiting);
    const bool has_advanced = std::exchange(before, position) != position;
    if (has_advanced) advanced_ns = Now();
    // Writers must not wait for what cannot heal; a change of leader only looks so for a moment.
    const uint64_t wait_ns = writers == Writers::kPaused && slowest->needs_new_copy()
                                 ? std::min(options_.wait_ns, 3 * kOneSecondNs)
                                 : options_.wait_ns;
    const bool is_stuck = Now() - advanced_ns > wait_ns;
    if (is_stuck || Now() - saved_ns > kSaveEveryNs) {
      if (absl::Status saved = SaveProgress(checks); !saved.ok()) return saved;
      saved_ns = Now();
    }
    if (is_stuck) {
      return absl::FailedPreconditionError(Counted(open, "stream") + " made no progress for " +
                                           Lasting(wait_ns) + "; " + waiting);
    }
    if (absl::Status slept = target_.Sleep(has_advanced ? 0 : kPollNs); !slept.ok()) return slept;
  }
}

std::vector<Check> Migration::ChecksOf(bool mirrored) const {
  std::vector<Check> checks;
  for (const Item& item : items_) {
    if (mirrored ? item.is_mirrored() : item.plan.action == Action::kSnapshot) {
      checks.push_back({item.stream.name, item.plan.marker.verified, item.stream.state.last});
    }
  }
  return checks;
}

absl::StatusOr<Outcome> Migration::CatchUp() {
  if (absl::Status started = StartMirrors(); !started.ok()) return started;
  const absl::Status link =
      options_.allows_open_link ? absl::OkStatus() : CheckLinkIsNarrow(source_, target_);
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
  for (const Item& item : items_) {
    if (item.plan.action == Action::kSnapshot) bytes += item.stream.state.bytes;
  }
  options_.print("mirrored and verified: " + Counted(checks.size(), "stream"));
  if (const size_t later = ChecksOf(false).size(); later > 0) {
    options_.print("to copy in the pause: " + Counted(later, "stream") + ", " +
                   Counted(bytes, "byte"));
  }
  if (!link.ok()) options_.print("warning: " + std::string(link.message()) + kOpenLinkAdvice);
  options_.print("next: stop publishers and consumers, and run this again with --promote");
  return link.ok() ? Outcome::kDone : Outcome::kWarnings;
}

// Promoting ---------------------------------------------------------------------------------------

absl::Status Migration::TakeSnapshots() {
  std::vector<const StreamFacts*> streams;
  std::vector<Request> empty;
  for (const auto& [stream, plan] : items_) {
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
          Progress("snapshot of " + stream->name + ": " + Counted(sent += bytes, "byte"));
        });
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// Repeats the survey until one begins a quiet time after the plan's.
absl::Status Migration::CheckUnchanged() {
  for (uint64_t step_ns = kOneSecondNs / 4;; step_ns *= 2) {
    const uint64_t left_ns = options_.quiet_ns - std::min(options_.quiet_ns, Now() - surveyed_ns_);
    absl::Status status = source_.Sleep(std::min(left_ns, step_ns));
    if (status.ok()) status = CompareWithPlan();
    if (!status.ok() || left_ns <= step_ns) return status;
  }
}

absl::Status Migration::CompareWithPlan() {
  const auto streams = SurveySource();
  if (!streams.ok()) return streams.status();
  if (!std::ranges::equal(*streams, items_, {}, &StreamFacts::name,
                          [](const Item& item) { return item.stream.name; })) {
    return absl::AbortedError("streams were created or deleted on the source");
  }
  for (size_t i = 0; i < items_.size(); ++i) {
    const std::string movement =
        Movement(FingerprintOf(items_[i].stream), FingerprintOf((*streams)[i]));
    if (movement.empty()) continue;
    return absl::AbortedError("stream " + items_[i].stream.name +
                              " is in use on the source: " + movement);
  }
  return absl::OkStatus();
}

// A restored stream continues after the last copy that it contains, and others may be gone.
absl::Status Migration::CheckFollowers() {
  std::vector<std::string> names;
  for (const auto& [stream, plan] : items_) {
    if (plan.action == Action::kSnapshot && FollowsOthers(stream.config)) {
      names.push_back(stream.name);
    }
  }
  const auto copies = ReadStreams(target_, names);
  if (!copies.ok()) return copies.status();
  for (const StreamFacts& copy : *copies) {
    if (copy.state.last <= ItemOf(copy.name).stream.state.last) continue;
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
  if (status.ok() && !options_.allows_open_link) {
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
  for (const Item& item : items_) {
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
  for (const auto& [stream, plan] : items_) {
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
  options_.print("promoted: " + Counted(updates.size(), "stream") + ", " +
                 Counted(placed.consumers, "consumer"));
  if (absl::Status planned = Plan(); !planned.ok()) return planned;
  if (ReportMoved()) return Outcome::kSourceMoved;
  for (const Item& item : items_) {
    if (item.plan.action == Action::kNothing) continue;
    options_.print(item.stream.name + ": created on the source during the promotion; not copied");
    return Outcome::kSourceMoved;
  }
  options_.progress("the promotion took " + Lasting(Now() - began_ns_));
  options_.print("next: start the applications on the target");
  return placed.warnings.empty() ? Outcome::kDone : Outcome::kWarnings;
}

// The whole ---------------------------------------------------------------------------------------

absl::StatusOr<Outcome> Migration::Attempt() {
  absl::Status status = Plan();
  if (status.ok()) status = ShowPlan();
  if (!status.ok()) return status;
  if (ReportMoved()) return Outcome::kSourceMoved;
  if (options_.is_dry_run) return Outcome::kDone;
  if (std::ranges::all_of(items_, [](auto& one) { return one.plan.action == Action::kNothing; })) {
    options_.print("all streams are promoted, and the source has not been used since");
    return Outcome::kDone;
  }
  return options_.promotes ? Promote() : CatchUp();
}

absl::StatusOr<Outcome> Migration::Run() {
  if (absl::Status found = FindLinkApi(); !found.ok()) return found;
  absl::StatusOr<Outcome> outcome = Attempt();
  const uint64_t deadline = Now() + options_.wait_ns;
  while (absl::IsAborted(outcome.status()) && Now() < deadline) {
    Progress("waiting: " + std::string(outcome.status().message()));
    const absl::Status slept = source_.Sleep(kOneSecondNs / 10);
    outcome = slept.ok() ? Attempt() : slept;
  }
  if (outcome.ok() || !options_.promotes || options_.is_dry_run) return outcome;
  const bool is_partial = has_begun_promotion_ || std::ranges::any_of(items_, [](auto& one) {
                            return one.plan.action == Action::kNothing;
                          });
  return Within(is_partial ? "the promotion is not complete, so keep applications stopped and run "
                             "this again"
                           : "nothing was promoted",
                outcome.status());
}

Migration::Item& Migration::ItemOf(const std::string& name) {
  return *std::ranges::partition_point(items_, [&](auto& one) { return one.stream.name < name; });
}

void Migration::Progress(const std::string& line) {
  if (Now() - progress_ns_ < kOneSecondNs || line == last_progress_) return;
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
