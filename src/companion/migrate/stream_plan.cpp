#include "companion/migrate/stream_plan.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "auth/nkey.h"
#include "base/go_parse.h"
#include "companion/migrate/consumer_plan.h"
#include "json/writer.h"

namespace martlet::migrate {
namespace {

constexpr std::string_view kMarkerPrefix = "martlet.migrate.";

std::string MarkerKey(std::string_view name) { return std::string(kMarkerPrefix).append(name); }

// A stream without subjects would listen on its name.
std::string UnusedSubject(std::string_view stream) { return "$MIGRATE." + std::string(stream); }

// The source's configuration as the target can take it. `marker` has keys without their prefix.
JsonObject TargetConfig(const StreamFacts& source, const CopySettings& settings,
                        std::initializer_list<std::pair<std::string_view, std::string>> marker) {
  JsonObject config = source.config;
  config.Erase("placement");
  config.Erase("template_owner");
  if (settings.replicas != 0) config.SetCount("num_replicas", settings.replicas);
  JsonObject metadata = config.Object("metadata");
  metadata.EraseWithPrefix(kMarkerPrefix);
  for (const auto& [name, value] : marker) metadata.SetText(MarkerKey(name), value);
  config.SetJson("metadata", metadata.Write());
  return config;
}

// The migration removes what the source has removed. These limits only bound a copy that is left
// alone.
void Widen(JsonObject& config, std::string_view limit, uint64_t more) {
  const uint64_t value = config.Count(limit).value_or(0);
  if (value > 0 && value < std::numeric_limits<int64_t>::max() / 4) {
    config.SetCount(limit, 2 * value + more);
  }
}

void MakePassive(JsonObject& config) {
  constexpr uint64_t kMinuteNs = 60'000'000'000;
  for (const char* name : {"republish", "subject_transform", "sealed", "deny_delete", "deny_purge",
                           "subject_delete_marker_ttl"}) {
    config.Erase(name);
  }
  Widen(config, "max_age", kMinuteNs);
}

std::vector<JsonObject> OriginsOf(const JsonObject& config) {
  std::vector<JsonObject> origins;
  if (config.Has("mirror")) origins.push_back(config.Object("mirror"));
  for (const std::string& one : config.List("sources")) {
    origins.push_back(JsonObject::Read(one).value_or(JsonObject()));
  }
  return origins;
}

std::vector<std::string> NotesOn(const StreamFacts& source) {
  const JsonObject& config = source.config;
  std::vector<std::string> notes;
  const auto note = [&](bool applies, std::string text) {
    if (applies) notes.push_back(std::move(text));
  };
  const JsonObject placement = config.Object("placement");
  note(!placement.Text("cluster").empty() || placement.Has("tags"), "its placement is left out");
  note(config.Text("storage") == "memory" && !WhyNotMirrored(source).empty(),
       "older servers have no snapshots of memory streams: there it must be empty in the pause");
  note(config.IsTrue("allow_msg_schedules"),
       "its schedules also go on firing on the source. Purge those that would fire during the "
       "promotion, and publish them again on the target");
  const bool is_external = LocalOrigins(config).size() < OriginsOf(config).size();
  note(is_external, "its external origin must pause too, and the target must reach it");
  for (const ConsumerFacts& consumer : source.consumers) {
    note(HoldsForFollower(consumer),
         "consumer " + consumer.name + " holds messages for " + consumer.follower +
             "; unless that moves in this run or reaches the target, delete the consumer there");
  }
  return notes;
}

}  // namespace

bool FollowsOthers(const JsonObject& config) {
  return config.Has("mirror") || !config.List("sources").empty();
}

std::vector<std::string> LocalOrigins(const JsonObject& config) {
  std::vector<std::string> names;
  for (const JsonObject& origin : OriginsOf(config)) {
    if (!origin.Has("external")) names.emplace_back(origin.Text("name"));
  }
  return names;
}

uint64_t ReplicasOf(const StreamFacts& stream, const CopySettings& settings) {
  if (settings.replicas != 0) return settings.replicas;
  return std::max<uint64_t>(stream.config.Count("num_replicas").value_or(1), 1);
}

bool Expires(const JsonObject& config) {
  return config.Count("max_age").value_or(0) > 0 || config.IsTrue("allow_msg_ttl");
}

std::string_view WhyNotMirrored(const StreamFacts& stream) {
  const JsonObject& config = stream.config;
  // A mirror's consumer would take or hold their messages.
  if (config.Text("retention") == "workqueue") return "a work queue";
  if (config.Text("retention") != "limits") return "interest retention";
  // A promoted mirror cannot get these settings, or would lack their state.
  if (FollowsOthers(config)) return config.Has("mirror") ? "a mirror" : "has sources";
  if (config.IsTrue("allow_msg_counter")) return "counters";
  if (config.IsTrue("allow_msg_schedules")) return "schedules";
  if (stream.refuses_mirror) return "max_consumers is reached";
  // A mirror's consumer would expire before its subscription has crossed the link.
  constexpr uint64_t kShortestThresholdNs = 1'000'000'000;
  const uint64_t threshold =
      config.Object("consumer_limits").Count("inactive_threshold").value_or(0);
  if (threshold > 0 && threshold < kShortestThresholdNs) return "a short inactive_threshold";
  return {};
}

Fingerprint FingerprintOf(const StreamFacts& stream) {
  const bool expires = Expires(stream.config);
  std::string consumers;
  for (const ConsumerFacts& consumer : stream.consumers) {
    if (!IsCarriedOver(consumer)) continue;
    consumers += consumer.name + consumer.config.Write() + std::to_string(consumer.deliveries);
    // Expiry changes it as an acknowledgement does.
    if (!expires) consumers += " " + std::to_string(consumer.unacknowledged);
    consumers += "\n";
  }
  return {stream.state.last, expires ? 0 : stream.state.messages,
          auth::ShortHash(stream.config.Write()), auth::ShortHash(consumers)};
}

std::string Movement(const Fingerprint& before, const Fingerprint& after) {
  const auto went = [](const char* what, uint64_t from, uint64_t to) {
    return what + (" went from " + std::to_string(from)) + " to " + std::to_string(to);
  };
  if (before.last != after.last) return went("its last sequence", before.last, after.last);
  if (before.config != after.config) return "its configuration has changed";
  if (before.messages != after.messages) {
    return went("its number of messages", before.messages, after.messages);
  }
  return before.consumers != after.consumers ? "its consumers were used or changed" : "";
}

Marker ReadMarker(const JsonObject& config) {
  const JsonObject metadata = config.Object("metadata");
  const auto text = [&](std::string_view name) {
    return std::string(metadata.Text(MarkerKey(name)));
  };
  const auto number = [&](std::string_view name) {
    return static_cast<uint64_t>(std::max<int64_t>(base::ParseGoInt(text(name)).value_or(0), 0));
  };
  const std::string stage = text("stage");
  if (stage == "promoted") {
    return {
        .stage = Stage::kPromoted,
        .promoted = {number("last_seq"), number("messages"), text("config"), text("consumers")}};
  }
  if (stage == "mirroring" && config.Has("mirror")) {
    return {Stage::kMirroring, text("origin"), number("verified")};
  }
  const std::vector<std::string> subjects = config.List("subjects");
  const bool is_unused = subjects.empty() || (subjects.size() == 1 &&
                                              subjects[0] == UnusedSubject(config.Text("name")));
  return {stage == "restored" && is_unused ? Stage::kRestored : Stage::kForeign};
}

std::string OriginOf(const StreamFacts& source) {
  return auth::ShortHash(source.created + source.config.Write());
}

StreamPlan PlanStream(const StreamFacts& source, const StreamFacts* target) {
  const Stage of_source = ReadMarker(source.config).stage;
  if (of_source == Stage::kMirroring || of_source == Stage::kRestored) {
    return {.refusal = "on the source it is the unfinished copy of a migration"};
  }
  StreamPlan plan = {.marker = target != nullptr ? ReadMarker(target->config) : Marker()};
  const Stage stage = plan.marker.stage;
  if (target != nullptr && stage == Stage::kForeign) {
    return {.refusal = "the target has a stream of this name that is not a copy of this command"};
  }
  if (stage == Stage::kPromoted) {
    plan.action = Action::kNothing;
    return plan;
  }
  plan.notes = NotesOn(source);
  if (!WhyNotMirrored(source).empty()) {
    plan.action = Action::kSnapshot;
  } else {
    plan.action = stage == Stage::kMirroring ? Action::kContinueMirror : Action::kCreateMirror;
  }
  plan.deletes_copy = target != nullptr && plan.action != Action::kContinueMirror;
  plan.updates_copy =
      plan.action == Action::kContinueMirror && plan.marker.origin != OriginOf(source);
  if (plan.action != Action::kContinueMirror || plan.updates_copy) plan.marker.verified = 0;
  return plan;
}

void CheckPrefixes(const StreamFacts& target, const CopySettings& settings, StreamPlan& plan) {
  if (plan.action != Action::kContinueMirror) return;
  const JsonObject external = target.config.Object("mirror").Object("external");
  const std::string api(external.Text("api"));
  const std::string deliver(external.Text("deliver"));
  if (api == settings.link_api && deliver == settings.link_deliver) return;
  if (target.state.messages == 0) {
    plan = {.action = Action::kCreateMirror, .deletes_copy = true, .notes = plan.notes};
    return;
  }
  plan = {.refusal = "its copy was made with --link-api '" + api + "'" +
                     (deliver.empty() ? "" : " --link-deliver '" + deliver + "'") +
                     "; pass the same, or delete the copy on the target"};
}

JsonObject MirrorConfig(const StreamFacts& source, const CopySettings& settings, uint64_t verified,
                        bool spare_bytes) {
  JsonObject config = TargetConfig(source, settings,
                                   {{"stage", "mirroring"},
                                    {"origin", OriginOf(source)},
                                    {"verified", std::to_string(verified)}});
  // Where the source can lose a subject's newer message first, it keeps an older one that the same
  // limit would remove from the copy.
  const bool loses_oldest_first = config.IsTrue("deny_delete") && !config.IsTrue("allow_msg_ttl");
  if (config.Count("max_msgs_per_subject") != 1 && !loses_oldest_first) {
    config.Erase("max_msgs_per_subject");
  }
  MakePassive(config);
  for (const char* name : {"subjects", "first_seq", "discard", "discard_new_per_subject",
                           "max_msg_size", "allow_atomic", "allow_batched", "mirror_direct"}) {
    config.Erase(name);
  }
  Widen(config, "max_msgs", 0);
  if (spare_bytes) Widen(config, "max_bytes", 0);
  JsonObject external;
  external.SetText("api", settings.link_api);
  if (!settings.link_deliver.empty()) external.SetText("deliver", settings.link_deliver);
  JsonObject mirror;
  mirror.SetText("name", source.name);
  mirror.SetJson("external", external.Write());
  config.SetJson("mirror", mirror.Write());
  return config;
}

JsonObject RestoreConfig(const StreamFacts& source, const CopySettings& settings) {
  JsonObject config = TargetConfig(source, settings, {{"stage", "restored"}});
  MakePassive(config);
  if (!config.List("subjects").empty()) {
    std::string subjects = "[";
    json::AppendQuoted(UnusedSubject(source.name), subjects);
    config.SetJson("subjects", subjects + "]");
  }
  return config;
}

JsonObject PromotedConfig(const StreamFacts& source, const CopySettings& settings) {
  const Fingerprint print = FingerprintOf(source);
  // The server continues after last_seq, also if the mirror has not seen a message there.
  return TargetConfig(source, settings,
                      {{"stage", "promoted"},
                       {"last_seq", std::to_string(print.last)},
                       {"messages", std::to_string(print.messages)},
                       {"config", print.config},
                       {"consumers", print.consumers}});
}

}  // namespace martlet::migrate
