#include "companion/migrate/planner.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "companion/migrate/survey.h"
#include "jetstream/deadline.h"
#include "subject/cluster_scope.h"

namespace martlet::migrate {
namespace {

bool Lists(const std::vector<std::string>& sorted, const std::string& name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

}  // namespace

absl::Status Planner::FindLinkApi() {
  const Answer source = source_.AskAll({{"INFO"}}, 1).front();
  if (!source.status.ok()) return source.status;
  const Answer target = target_.AskAll({{"INFO", CapacityQuery({})}}, 1).front();
  if (!target.status.ok()) return target.status;
  source_account_ = source.body;
  std::string& api = options_.copies.link_api;
  const std::string_view gateway = target.body.Text("martlet_gateway");
  if (!gateway.empty() && !source_.cluster().empty() && source_.cluster() != gateway) {
    // The two may also be joined by a leaf link, or the source may be no part of the supercluster.
    const std::string by_name = subject::ApiOfCluster(source_.cluster());
    const absl::StatusOr<std::string> info = target_.AskOnce(by_name + ".INFO", "{}");
    crosses_gateway_ = info.ok() && ReadAnswer(*info).status.ok();
    if (api.empty() && crosses_gateway_) api = by_name;
  }
  const bool is_shared = target.body.Text("martlet_scope") == "supercluster";
  if (crosses_gateway_ && is_shared && source.body.Text("martlet_scope") == "supercluster") {
    return absl::FailedPreconditionError(
        "both clusters are one JetStream. To move a stream, change its placement.cluster");
  }
  if (!gateway.empty() && !is_shared) {
    options_.print(
        "note: the target's jetstream.scope is cluster, so clients in other clusters need the "
        "domain " +
        subject::DomainOfCluster(gateway) + ". With supercluster they need none");
  }
  if (api.empty() && source.body.Text("domain").empty() && !gateway.empty()) {
    return absl::FailedPreconditionError(
        "the source has no JetStream domain, and is in no other cluster whose JetStream answers "
        "the target through a gateway. Check the gateways, or pass --link-api");
  }
  if (api.empty() && source.body.Text("domain").empty()) {
    return absl::FailedPreconditionError(
        "the source has no JetStream domain, and $JS.API does not cross a link. Give its account "
        R"(the mapping "$JS.old.API.CONSUMER.>": "$JS.API.CONSUMER.>", reload it, and pass )"
        "--link-api '$JS.old.API'");
  }
  if (api.empty()) api = "$JS." + std::string(source.body.Text("domain")) + ".API";
  if (api == "$JS.API" || api == "$JS." + std::string(target.body.Text("domain")) + ".API" ||
      api == subject::ApiOfCluster(gateway)) {
    return absl::FailedPreconditionError(api + " is the target's own API, not that of the source");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<StreamFacts>> Planner::SurveySource() {
  absl::StatusOr<std::vector<std::string>> names = options_.streams;
  if (names->empty()) names = ReadStreamNames(source_);
  if (!names.ok()) return names.status();
  std::erase_if(*names, [&](const std::string& name) { return Lists(options_.skipped, name); });
  auto streams = ReadStreams(source_, *names);
  if (!streams.ok()) return streams;
  if (absl::Status read = ReadConsumers(source_, *streams); !read.ok()) return read;
  return streams;
}

absl::Status Planner::Plan() {
  auto streams = SurveySource();
  if (!streams.ok()) return streams.status();
  surveyed_ns_ = base::MonotonicNanoseconds();
  if (streams->empty()) return absl::NotFoundError("the source has no stream to migrate");
  const auto names = ReadStreamNames(target_);
  if (!names.ok()) return names.status();
  std::vector<std::string> shared;
  for (const StreamFacts& stream : *streams) {
    if (Lists(*names, stream.name)) shared.push_back(stream.name);
  }
  // Before the copies, which grow: no byte of theirs may count as another stream's.
  const Answer account = target_.AskAll({{"INFO", CapacityQuery({})}}, 1).front();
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
  if (absl::Status checked = CheckServers(*copies); !checked.ok()) return checked;
  std::vector<std::string> others = *names;
  std::erase_if(others, [&](const std::string& name) { return Lists(shared, name); });
  return others.empty() ? absl::OkStatus() : CheckOtherStreams(others);
}

void Planner::CheckLimits(TargetAccount account, const std::vector<StreamFacts>& copies) {
  for (const StreamFacts& copy : copies) {
    if (ItemOf(copy.name).moves()) account.Release(copy);
  }
  for (Item& item : items_) {
    if (!item.moves()) continue;
    std::string refusal = ObstacleOnSource(source_account_, item.stream);
    const PayloadRisk risk =
        CheckPayload(item.stream, source_.max_payload(), target_.max_payload());
    if (!risk.text.empty()) item.plan.notes.push_back(risk.text);
    if (refusal.empty()) refusal = risk.is_certain ? risk.text : account.Admit(item.stream);
    if (!refusal.empty()) item.plan = {.refusal = std::move(refusal)};
  }
  for (Item& item : items_)
    item.plan.has_spare_bytes = item.is_mirrored() && account.AdmitSpareBytes(item.stream);
}

absl::StatusOr<std::optional<std::vector<std::string>>> Planner::AskForRoom(
    const std::vector<jetstream::PlannedStream>& streams) {
  std::string query = CapacityQuery(streams);
  if (query.size() > target_.max_payload()) return std::nullopt;
  const Answer answer = target_.AskAll({{"INFO", std::move(query)}}, 1).front();
  if (!answer.status.ok()) return answer.status;
  std::optional<jetstream::CapacityResponse> capacity = ReadCapacity(answer.body);
  if (!capacity || capacity->refusals.size() != streams.size()) return std::nullopt;
  return std::move(capacity->refusals);
}

absl::Status Planner::CheckServers(const std::vector<StreamFacts>& copies) {
  std::vector<Item*> moving;
  for (Item& item : items_) {
    if (item.moves()) moving.push_back(&item);
  }
  if (moving.empty()) return absl::OkStatus();
  // In the order of their creation, on which their servers depend.
  std::ranges::stable_partition(moving, &Item::is_mirrored);
  std::vector<jetstream::PlannedStream> planned;
  for (const Item* item : moving) {
    const auto copy = std::ranges::lower_bound(copies, item->stream.name, {}, &StreamFacts::name);
    const bool has_copy = copy != copies.end() && copy->name == item->stream.name;
    planned.push_back(Planned(item->stream, has_copy ? &*copy : nullptr, options_.copies));
  }
  const auto refusals = AskForRoom(planned);
  if (!refusals.ok()) return refusals.status();
  has_checked_servers_ = refusals->has_value();
  if (!has_checked_servers_) return absl::OkStatus();
  bool wants_spare_bytes = false;
  for (size_t i = 0; i < moving.size(); ++i) {
    if (const std::string& refusal = (**refusals)[i]; !refusal.empty()) {
      moving[i]->plan = {.refusal = "on the target: " + refusal + "; change that on its servers" +
                                    (planned[i].replicas > 1 ? ", or pass --replicas 1" : "")};
    } else if (moving[i]->plan.has_spare_bytes && planned[i].max_bytes > 0) {
      planned[i].max_bytes = jetstream::After(planned[i].max_bytes, planned[i].max_bytes);
      wants_spare_bytes = true;
    }
  }
  if (!wants_spare_bytes) return absl::OkStatus();
  // No mirror may take the room that another stream needs.
  const auto with_spare = AskForRoom(planned);
  if (!with_spare.ok()) return with_spare.status();
  if (!with_spare->has_value() || !std::ranges::all_of(**with_spare, &std::string::empty)) {
    for (Item* item : moving) item->plan.has_spare_bytes = false;
  }
  return absl::OkStatus();
}

// It is no refusal, because a cluster may begin to replicate with its first such stream.
void Planner::WarnOfReplicas() {
  constexpr uint64_t kNotClustered = 10074;
  if (std::ranges::none_of(items_, [&](const Item& item) {
        return item.moves() && ReplicasOf(item.stream, options_.copies) > 1;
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
void Planner::CheckOrigins(const std::vector<std::string>& on_target) {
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
absl::Status Planner::CheckOtherStreams(const std::vector<std::string>& others) {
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

absl::Status Planner::ShowPlan() {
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
      options_.print(stream.name + ": " + how + "; " +
                     base::Counted(stream.state.messages, "message") + ", " +
                     base::Counted(stream.state.bytes, "byte") + ", " +
                     base::Counted(stream.consumers.size(), "consumer"));
    }
    for (const std::string& note : plan.notes) options_.print(stream.name + ": note: " + note);
  }
  for (const std::string& name : std::exchange(leftovers_, {})) {
    options_.print(name + ": note: the source no longer has it; its copy stays as it is");
  }
  if (is_first && !has_checked_servers_) {
    options_.print(
        "note: the target has not told whether its servers have room. Compare their number, "
        "max_file, max_mem and jetstream.limits with the source's");
  }
  if (is_first && !options_.promotes) WarnOfReplicas();
  if (refused == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(base::Counted(refused, "stream") +
                                       " refused; --skip NAME leaves one out");
}

// Compares the source with what the promoted copies remember of it.
bool Planner::ReportMoved() {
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
        "used such a stream on the target yet, delete it there and migrate it again. That loses "
        "whatever was stored only on the target");
  }
  return has_moved;
}

Planner::Item& Planner::ItemOf(const std::string& name) {
  return *std::ranges::partition_point(items_, [&](auto& one) { return one.stream.name < name; });
}

}  // namespace martlet::migrate
