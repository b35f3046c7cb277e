#include "companion/cli/bench_flags.h"

#include <CLI/CLI.hpp>
#include <limits>
#include <string_view>

#include "companion/cli/text.h"
#include "companion/cli/units.h"
#include "companion/compare/command.h"
#include "companion/compare/shown_command.h"
#include "companion/load/mix_layout.h"

namespace martlet::cli {
namespace {

using load::Plan;

/// Sets `out` to the count in `text`, where there is one; a fraction only where `out` has one.
template <typename T>
absl::Status SetCount(const char* flag, const std::string& text, T& out) {
  if (text.empty()) return absl::OkStatus();
  const auto count = ParseCount(text);
  if (!count.ok()) return InFlag(flag, count.status());
  if (*count > static_cast<double>(std::numeric_limits<T>::max())) {
    return InFlag(flag, absl::InvalidArgumentError("\"" + text + "\" is too large"));
  }
  out = static_cast<T>(*count);
  return absl::OkStatus();
}

absl::Status SetDuration(const char* flag, const std::string& text, std::chrono::nanoseconds& out) {
  if (text.empty()) return absl::OkStatus();
  const auto duration = ParseDuration(text);
  if (!duration.ok()) return InFlag(flag, duration.status());
  out = *duration;
  return absl::OkStatus();
}

/// The first of some steps that failed, or OK.
absl::Status FirstError(std::initializer_list<absl::Status> steps) {
  for (const absl::Status& step : steps) {
    if (!step.ok()) return step;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status InFlag(const char* flag, const absl::Status& why) {
  return absl::InvalidArgumentError(std::string(flag) + ": " + std::string(why.message()));
}

void PlanFlags::AddTo(CLI::App& app) {
  CLI::Option_group& load = *app.add_option_group("Load");
  load.add_option("--pubs,--requesters,--clients", pubs_,
                  "Number of publishers, requesters or clients of a stream")
      ->type_name("N");
  load.add_option("--subs,--responders,--connections", subs_,
                  "Number of subscribers, responders or connections")
      ->type_name("N");
  load.add_option("--size", size_, "Payload size: 128, 16KiB")->type_name("BYTES");
  load.add_option("--headers", headers_, "Number of headers in each message")->type_name("N");
  load.add_option("--rate", rate_, "Open loop: messages per second of all publishers together")
      ->type_name("N");
  load.add_flag("--poisson", poisson_, "With --rate: random gaps instead of even ones");
  load.add_option("--depth,--batch", depth_,
                  "Requests in flight for each requester; with streams and mix, messages")
      ->type_name("N");
  load.add_option("--subject", subject_, "First part of all subjects")->type_name("SUBJECT");
  load.add_option("--subjects", subjects_, "Number of subjects for each publisher")->type_name("N");
  load.add_option("--order", order_, "Order of the subjects: rotate, uniform, zipf")
      ->check(CLI::IsMember({"rotate", "uniform", "zipf"}))
      ->type_name("ORDER");
  load.add_option("--zipf", zipf_, "Exponent for --order zipf (1.0)")->type_name("X");
  load.add_flag("--wildcard", wildcard_, "Subscribe to ROOT.* instead of each subject");
  load.add_option("--queue", queue_, "Queue group of all subscribers")->type_name("NAME");
  load.add_flag("--pairs", pairs_, "Connect each publisher with one subscriber");
  load.add_flag("--distinct-sids", distinct_sids_, "Give every subscriber a different sid");
  load.add_option("--stuck", stuck_, "Additional subscribers that never read")->type_name("N");
  load.add_option("--stuck-for", stuck_for_,
                  "Time after which stuck subscribers reconnect (default: never)")
      ->type_name("TIME");
  load.add_option("--churn", churn_, "Additional SUB/UNSUB pairs per second")->type_name("N");
  load.add_option("--flood", flood_, "Additional large messages per second, one to one")
      ->type_name("N");
  load.add_option("--flood-size", flood_size_, "Payload size of these messages (64KiB)")
      ->type_name("BYTES");
  load.add_option("--subscriptions", subscriptions_,
                  "Number of subscriptions, in total or per connection")
      ->type_name("N");
  load.add_option("--at-once", at_once_, "Number of connects in progress at the same time")
      ->type_name("N");

  CLI::Option_group& streams = *app.add_option_group("JetStream");
  streams.add_option("--stream,--bucket", stream_, "Name of the stream or bucket to make")
      ->type_name("NAME");
  streams.add_option("--storage", storage_, "Where it is stored: file (default) or memory")
      ->check(CLI::IsMember({"file", "memory"}))
      ->type_name("KIND");
  streams.add_option("--replicas", replicas_, "Number of its replicas (1)")
      ->check(CLI::Range(1, 5))
      ->type_name("N");
  streams.add_flag("--persistasync", persists_async_, "Let it acknowledge before the sync");
  streams.add_flag("--purge", purge_, "Remove a stream of this name first");
  streams.add_option("--acks", acks_, "Acknowledgments of consumers: explicit (default) or none")
      ->check(CLI::IsMember({"explicit", "none"}))
      ->type_name("KIND");
  streams.add_flag("--create")->group("");  // what it always does; `nats` has it

  CLI::Option_group& run = *app.add_option_group("Run");
  run.add_option("--duration", duration_, "Duration of the measurement (3s)")->type_name("TIME");
  run.add_option("--warmup", warmup_, "Duration of the warm-up (500ms)")->type_name("TIME");
  run.add_option("--interval", interval_, "Interval for progress and time series (1s)")
      ->type_name("TIME");
  run.add_option("--patience", patience_,
                 "Time without progress after which missing messages count as lost (15s)")
      ->type_name("TIME");
  run.add_option("--msgs", messages_, "Stop after this number of messages instead")->type_name("N");
  run.add_option("--seed", seed_, "Seed for the schedule and the message contents")->type_name("N");
  run.add_option("--threads", threads_, "Threads of this client; with mix, each runs one")
      ->type_name("N");
  run.add_flag("--no-spin", no_spin_, "Open loop: sleep between messages (adds wake-up time)");
}

void PlanFlags::AddSubjectTo(CLI::App& app) {
  // From CLI11 2.4 on, it must not have the name of an option.
  app.add_option("SUBJECT", subject_, "Subject to publish to (bench)");
}

absl::Status PlanFlags::ApplyCounts(Plan& plan) const {
  return FirstError({
      SetCount("--pubs", pubs_, plan.publishers),
      SetCount("--subs", subs_, plan.subscribers),
      SetCount("--headers", headers_, plan.header_count),
      SetCount("--rate", rate_, plan.rate),
      SetCount("--depth", depth_, plan.depth),
      SetCount("--subjects", subjects_, plan.subjects),
      SetCount("--zipf", zipf_, plan.zipf_exponent),
      SetCount("--stuck", stuck_, plan.stuck_subscribers),
      SetCount("--churn", churn_, plan.churn_per_second),
      SetCount("--flood", flood_, plan.flood_per_second),
      SetCount("--subscriptions", subscriptions_, plan.subscriptions),
      SetCount("--at-once", at_once_, plan.connects_at_once),
      SetCount("--threads", threads_, plan.threads),
      SetCount("--replicas", replicas_, plan.replicas),
      SetCount("--seed", seed_, plan.seed),
      SetCount("--msgs", messages_, plan.messages),
  });
}

absl::Status PlanFlags::ApplyTimes(Plan& plan) const {
  return FirstError({
      SetDuration("--duration", duration_, plan.duration),
      SetDuration("--warmup", warmup_, plan.warmup),
      SetDuration("--interval", interval_, plan.interval),
      SetDuration("--patience", patience_, plan.patience),
      SetDuration("--stuck-for", stuck_for_, plan.stuck_for),
  });
}

absl::Status PlanFlags::ApplyShape(Plan& plan) const {
  if (!size_.empty()) {
    const auto size = ParseSize(size_);
    if (!size.ok()) return InFlag("--size", size.status());
    plan.size_bytes = *size;
  }
  if (!flood_size_.empty()) {
    const auto size = ParseSize(flood_size_);
    if (!size.ok()) return InFlag("--flood-size", size.status());
    plan.flood_bytes = *size;
  }
  if (pairs_) plan.topology = load::Topology::kPairs;
  if (poisson_) plan.arrival = load::Arrival::kPoisson;
  if (wildcard_) plan.wildcard = true;
  if (distinct_sids_) plan.distinct_sids = true;
  if (no_spin_) plan.spin = false;
  if (!subject_.empty()) plan.subject = subject_;
  if (!queue_.empty()) plan.queue = queue_;
  if (!stream_.empty()) plan.stream = stream_;
  if (storage_ == "memory") plan.in_memory = true;
  if (persists_async_) plan.persists_async = true;
  if (acks_ == "none") plan.acknowledge = false;
  if (purge_) plan.replace_stream = true;
  if (order_ == "rotate") plan.subject_order = load::SubjectOrder::kRotate;
  if (order_ == "uniform") plan.subject_order = load::SubjectOrder::kUniform;
  if (order_ == "zipf") plan.subject_order = load::SubjectOrder::kZipf;
  return absl::OkStatus();
}

absl::StatusOr<Plan> PlanFlags::Make(const Preset& preset) const {
  Plan plan;
  preset.apply(plan);
  absl::Status applied = FirstError({ApplyCounts(plan), ApplyTimes(plan), ApplyShape(plan)});
  if (!applied.ok()) return applied;
  // Pairs and one-to-one shapes follow the one count that was given.
  if (plan.topology == load::Topology::kPairs && subs_.empty()) plan.subscribers = plan.publishers;
  if (plan.topology == load::Topology::kPairs && pubs_.empty()) plan.publishers = plan.subscribers;
  if (plan.scenario == load::Scenario::kMix) applied = load::CheckMix(plan);
  if (!applied.ok()) return applied;
  return plan;
}

absl::StatusOr<Plan> ParseScenario(const std::string& text) {
  CLI::App app;
  app.set_help_flag();
  PlanFlags flags;
  const Preset* chosen = nullptr;
  for (const Preset& preset : BenchPresets()) {
    AddScenario(app, preset).callback([&chosen, &preset] { chosen = &preset; });
  }
  flags.AddTo(app);
  const std::string quoted = "\"" + compare::ShownCommand(text) + "\"";
  try {
    app.parse(text);
  } catch (const CLI::ParseError& error) {
    const auto words = compare::SplitWords(text);
    if (!words.ok()) return absl::InvalidArgumentError("a scenario has an open quote");
    return absl::InvalidArgumentError(quoted + ": " + compare::ShownText(error.what(), *words));
  }
  if (chosen == nullptr) {
    return absl::InvalidArgumentError(quoted + " names no scenario, see martlet bench --help");
  }
  auto plan = flags.Make(*chosen);
  if (!plan.ok()) {
    return absl::InvalidArgumentError(quoted + ": " + std::string(plan.status().message()));
  }
  return plan;
}

}  // namespace martlet::cli
