#include "jetstream/stream/stream_config.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <martlet/version.h>

#include "base/go_text.h"
#include "jetstream/own_metadata.h"
#include "jetstream/rfc3339.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/stream/durability.h"
#include "subject/subject.h"
#include "subject/transform_check.h"

namespace martlet::jetstream {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;

constexpr int64_t kShortestNs = nanoseconds(milliseconds(100)).count();
constexpr int64_t kDefaultWindowNs = nanoseconds(minutes(2)).count();

// 0 and everything below it mean no limit.
template <class Number>
ApiError Unlimited(std::string_view name, bool pedantic, Number& limit) {
  if (limit > 0 || limit == -1) return {};
  if (pedantic && limit < -1) return Pedantic(std::string(name) + " must be set to -1");
  limit = -1;
  return {};
}

size_t BytesOf(const std::map<std::string, std::string>& metadata) {
  size_t bytes = 0;
  for (const auto& [name, value] : metadata) bytes += name.size() + value.size();
  return bytes;
}

ApiError CheckCounter(const StreamConfig& config) {
  const std::string about = "counter stream can";
  if (config.discard == Discard::kNew) return InvalidStream(about + "not use discard new");
  if (config.allow_message_ttl) return InvalidStream(about + "not use message TTLs");
  if (config.allow_schedules) return InvalidStream(about + "not use message schedules");
  if (config.retention != Retention::kLimits) {
    return InvalidStream(about + " only use limits retention");
  }
  return {};
}

ApiError CheckSchedules(bool pedantic, StreamConfig& config) {
  if (!config.allow_schedules) return {};
  if (config.discard == Discard::kNew) {
    return InvalidStream("message scheduling cannot use discard new");
  }
  if (config.allow_rollup) return {};
  if (pedantic) return InvalidStream("message scheduling cannot be set if roll-ups are disabled");
  // A new schedule takes the place of the one before.
  config.allow_rollup = true;
  config.deny_purge = false;
  return {};
}

ApiError CheckLimits(const Settings& settings, bool pedantic, StreamConfig& config) {
  if (config.replicas == 0) config.replicas = 1;
  if (config.replicas > 5) return InvalidStream("maximum replicas is 5");
  if (config.replicas < 0) return {10133, "replicas count cannot be negative"};
  for (ApiError error :
       {Unlimited("max_msgs", pedantic, config.max_messages),
        Unlimited("max_msgs_per_subject", pedantic, config.max_messages_per_subject),
        Unlimited("max_bytes", pedantic, config.max_bytes),
        Unlimited("max_msg_size", pedantic, config.max_message_bytes),
        Unlimited("max_consumers", pedantic, config.max_consumers)}) {
    if (error) return error;
  }
  if (config.max_age_ns < 0) return InvalidStream("max age can not be negative");
  if (config.max_age_ns != 0 && config.max_age_ns < kShortestNs) {
    return InvalidStream("max age needs to be >= 100ms");
  }
  const int64_t window_max = settings.options.max_duplicate_window.count();
  const bool is_copy = config.mirror || !config.sources.empty();
  if (config.duplicate_window_ns == 0 && !is_copy) {
    int64_t window = kDefaultWindowNs;
    if (window_max > 0 && window > window_max) {
      if (pedantic) return Pedantic("duplicate window limits are higher than current limits");
      window = window_max;
    }
    if (config.max_age_ns != 0 && config.max_age_ns < window) {
      if (pedantic) return Pedantic("duplicate window cannot be bigger than max age");
      window = config.max_age_ns;
    }
    config.duplicate_window_ns = window;
  }
  const std::string about = "duplicates window ";
  if (config.duplicate_window_ns < 0) return InvalidStream(about + "can not be negative");
  if (config.max_age_ns != 0 && config.duplicate_window_ns > config.max_age_ns) {
    return InvalidStream(about + "can not be larger then max age");
  }
  if (window_max > 0 && config.duplicate_window_ns > window_max) {
    return InvalidStream(about + "can not be larger then server limit of " +
                         base::GoDuration(nanoseconds(window_max)));
  }
  if (config.duplicate_window_ns != 0 && config.duplicate_window_ns < kShortestNs) {
    return InvalidStream(about + "needs to be >= 100ms");
  }
  return {};
}

ApiError CheckPolicies(bool pedantic, StreamConfig& config) {
  if (config.deny_purge && config.allow_rollup) {
    return InvalidStream("roll-ups require the purge permission");
  }
  if (config.allow_counter) {
    if (ApiError error = CheckCounter(config)) return error;
  }
  if (config.discard_new_per_subject) {
    if (config.discard != Discard::kNew) {
      return InvalidStream("discard new per subject requires discard new policy to be set");
    }
    if (config.max_messages_per_subject <= 0) {
      return InvalidStream("discard new per subject requires max msgs per subject > 0");
    }
  }
  if (config.marker_ttl_ns < 0) {
    return InvalidStream("subject delete marker TTL must not be negative");
  }
  if (config.marker_ttl_ns > 0) {
    if (config.marker_ttl_ns < kSecondNs) {
      return InvalidStream("subject delete marker TTL must be at least 1 second");
    }
    const std::string about = "subject delete marker cannot be set if ";
    if (!config.allow_message_ttl && pedantic) {
      return InvalidStream(about + "message TTLs are disabled");
    }
    config.allow_message_ttl = true;
    if (!config.allow_rollup) {
      if (pedantic) return InvalidStream(about + "roll-ups are disabled");
      config.allow_rollup = true;
      config.deny_purge = false;
    }
  }
  if (config.persist_mode == PersistMode::kAsync) {
    const std::string about = "async persist mode is ";
    if (config.storage != Storage::kFile) {
      return InvalidStream(about + "only supported on file storage");
    }
    if (config.allow_atomic) {
      return InvalidStream(about + "not supported with atomic batch publish");
    }
  }
  return {};
}

// Of the server's own subjects, those of events may be stored.
ApiError CheckReserved(const StreamConfig& config, const std::string& subject) {
  if (config.no_ack) return {};
  for (const std::string_view space : {"$JS.>", "$JSC.>", "$NRG.>"}) {
    if (subject::Overlap(subject, space) && !subject::Covers("$JS.EVENT.>", subject)) {
      return InvalidStream("subjects that overlap with jetstream api require no-ack to be true");
    }
  }
  if (subject::Overlap(subject, "$SYS.>") && !subject::Covers("$SYS.ACCOUNT.>", subject)) {
    return InvalidStream("subjects that overlap with system api require no-ack to be true");
  }
  return {};
}

ApiError CheckSubjects(StreamConfig& config) {
  std::vector<std::string>& subjects = config.subjects;
  if (subjects.empty() && !config.mirror && config.sources.empty()) {
    subjects.push_back(config.name);
  }
  for (size_t i = 0; i < subjects.size(); ++i) {
    const std::string& subject = subjects[i];
    if (!IsFilterSubject(subject)) return InvalidStream("invalid subject");
    if (subject == ">" && !config.no_ack) {
      return InvalidStream("capturing all subjects requires no-ack to be true");
    }
    if (subject == ">" && config.replicas != 1) {
      return InvalidStream("capturing all subjects requires replicas of 1");
    }
    if (ApiError error = CheckReserved(config, subject)) return error;
    for (size_t other = i + 1; other < subjects.size(); ++other) {
      if (!subject::Overlap(subject, subjects[other])) continue;
      return InvalidStream("subject " + base::GoQuote(subject) + " overlaps with " +
                           base::GoQuote(subjects[other]));
    }
  }
  return {};
}

ApiError CheckMappings(bool pedantic, StreamConfig& config) {
  if (config.transform) {
    const SubjectMapping& mapping = *config.transform;
    if (!mapping.source.empty() && !IsFilterSubject(mapping.source)) {
      return {10155, "stream transform source: invalid subject " + mapping.source};
    }
    const std::string wrong = subject::CheckMapping(mapping.source, mapping.destination);
    if (!wrong.empty()) return {10156, "stream transform: " + wrong};
  }
  if (!config.republish) return {};
  Republish& republish = *config.republish;
  if (republish.source.empty()) {
    if (pedantic) return Pedantic("republish source can not be empty");
    republish.source = ">";
  }
  // If the transform renames every message, "all as they are" means its destination.
  if (republish.source == ">" && republish.destination == ">" && config.transform &&
      !config.transform->destination.empty() && config.subjects.size() == 1 &&
      config.subjects[0] == config.transform->source) {
    if (pedantic) return Pedantic("implicit republish based on subject transform");
    republish.source = republish.destination = config.transform->destination;
  }
  const bool cycle = std::any_of(
      config.subjects.begin(), config.subjects.end(),
      [&](const std::string& subject) { return subject::Overlap(republish.destination, subject); });
  const std::string about = "stream configuration for republish ";
  if (cycle) return InvalidStream(about + "destination forms a cycle");
  if (!subject::CheckMapping(republish.source, republish.destination).empty()) {
    return InvalidStream(about + "with transform from '" + republish.source + "' to '" +
                         republish.destination + "' not valid");
  }
  return {};
}

int RequiredApiLevel(const StreamConfig& config) {
  if (config.allow_batched) return 4;
  if (config.allow_atomic || config.allow_counter || config.allow_schedules ||
      config.persist_mode == PersistMode::kAsync) {
    return 2;
  }
  return config.allow_message_ttl || config.marker_ttl_ns > 0 ? 1 : 0;
}

}  // namespace

DEFINE_VALUE_MEMBERS(StreamSource);

DEFINE_VALUE_MEMBERS(StreamConfig);

template <class F, class Self>
void StreamConfig::Fields(F& field, Self& self) {
  field("name", self.name);
  field.Optional("description", self.description);
  field.Optional("subjects", self.subjects);
  field("retention", self.retention);
  field("max_consumers", self.max_consumers);
  field("max_msgs", self.max_messages);
  field("max_bytes", self.max_bytes);
  field("max_age", self.max_age_ns);
  field("max_msgs_per_subject", self.max_messages_per_subject);
  field.Optional("max_msg_size", self.max_message_bytes);
  field("discard", self.discard);
  field("storage", self.storage);
  field("num_replicas", self.replicas);
  field.Optional("no_ack", self.no_ack);
  field.Optional("duplicate_window", self.duplicate_window_ns);
  field.Optional("placement", self.placement);
  field.Optional("mirror", self.mirror);
  field.Optional("sources", self.sources);
  field("compression", self.compression);
  field.Optional("first_seq", self.first_sequence);
  field.Optional("subject_transform", self.transform);
  field.Optional("republish", self.republish);
  field("allow_direct", self.allow_direct);
  field("mirror_direct", self.mirror_direct);
  field.Optional("discard_new_per_subject", self.discard_new_per_subject);
  field("sealed", self.sealed);
  field("deny_delete", self.deny_delete);
  field("deny_purge", self.deny_purge);
  field("allow_rollup_hdrs", self.allow_rollup);
  field("consumer_limits", self.consumer_limits);
  field("allow_msg_ttl", self.allow_message_ttl);
  field.Optional("subject_delete_marker_ttl", self.marker_ttl_ns);
  field.Optional("allow_msg_counter", self.allow_counter);
  field.Optional("allow_atomic", self.allow_atomic);
  field.Optional("allow_msg_schedules", self.allow_schedules);
  field.Optional("persist_mode", self.persist_mode);
  field.Optional("allow_batched", self.allow_batched);
  field.Optional("metadata", self.metadata);
  field.Optional("martlet_move", self.move);
  field.Optional("martlet_homes", self.homes);
  field.Optional("martlet_replacement", self.replacement);
}
template void StreamConfig::Fields(FieldReader&, StreamConfig&);
template void StreamConfig::Fields(FieldWriter&, const StreamConfig&);

bool StreamConfig::operator==(const StreamConfig&) const = default;

std::vector<std::string> IgnoredSettings(const StreamConfig& config, std::string_view why_no_direct,
                                         bool is_placed) {
  std::vector<std::string> ignored;
  const auto note = [&](bool applies, std::string setting, std::string_view why) {
    if (applies) ignored.push_back(setting.append(" has no effect: ").append(why));
  };
  note(config.placement && !is_placed, "placement", "one server holds all streams");
  note(config.persist_mode == PersistMode::kAsync && is_placed && !WhyReplicasSync(config).empty(),
       "persist_mode", WhyReplicasSync(config));
  note(config.mirror_direct && !why_no_direct.empty(), "mirror_direct", why_no_direct);
  note(config.republish && config.republish->destination.empty(), "republish", "it has no dest");
  const auto check = [&](const StreamSource& source) {
    note(!source.start_time.empty() && !ParseTime(source.start_time), "opt_start_time",
         "it is not an RFC 3339 time");
  };
  if (config.mirror) check(*config.mirror);
  for (const StreamSource& source : config.sources) check(source);
  return ignored;
}

bool HasWhitespace(std::string_view subject) {
  return subject.find_first_of(" \t\r\n\f") != subject.npos;
}

bool IsFilterSubject(std::string_view subject) {
  return subject::IsValidFilter(subject) && !HasWhitespace(subject);
}

bool IsPublishSubject(std::string_view subject) {
  return subject::IsValidLiteral(subject) && !HasWhitespace(subject);
}

bool IsAssetName(std::string_view name) {
  return !name.empty() && name.find_first_of(" \t\r\n\f.*>/\\") == name.npos;
}

ApiError Normalize(const Settings& settings, const AccountLimits& limits, const FindConfig& find,
                   bool pedantic, StreamConfig& config) {
  if (!IsAssetName(config.name)) {
    return InvalidStream("stream name is required and can not contain '.', '*', '>', '\\', '/'");
  }
  if (config.name.size() > kNameBytesMax) {
    return InvalidStream("stream name is too long, maximum allowed is 255");
  }
  if (config.description.size() > kDescriptionBytesMax) {
    return InvalidStream("stream description is too long, maximum allowed is 4096");
  }
  if (BytesOf(config.metadata) > kMetadataBytesMax) {
    return InvalidStream("stream metadata exceeds maximum size of 131072 bytes");
  }
  if (ApiError error = CheckLimits(settings, pedantic, config)) return error;
  if (ApiError error = CheckPolicies(pedantic, config)) return error;
  if (ApiError error = CheckSchedules(pedantic, config)) return error;
  if (ApiError error = CheckSources(settings, find, pedantic, config)) return error;
  if (ApiError error = CheckSubjects(config)) return error;
  if (limits.max_bytes_required && config.max_bytes <= 0) {
    return {10113, "account requires a stream config to have max bytes set"};
  }
  const int64_t bytes_max = config.storage == Storage::kMemory ? limits.max_memory_stream_bytes
                                                               : limits.max_store_stream_bytes;
  if (bytes_max > 0 && config.max_bytes > bytes_max) {
    return {10122, "stream max bytes exceeds account limit max stream bytes"};
  }
  if (ApiError error = CheckMappings(pedantic, config)) return error;
  if (config.placement == Placement()) config.placement.reset();
  if (config.placement && !config.placement->preferred.empty()) {
    return InvalidStream("preferred server not permitted in placement");
  }
  StampMetadata(RequiredApiLevel(config), config.metadata);
  return {};
}

void KeepMigrationState(const StreamConfig& present, StreamConfig& wanted) {
  const auto stage = present.metadata.find("martlet.migrate.stage");
  if (stage == present.metadata.end() || stage->second != "promoted" ||
      wanted.metadata.contains(stage->first)) {
    return;
  }
  for (const auto& entry : present.metadata) {
    if (entry.first.starts_with("martlet.migrate.")) wanted.metadata.insert(entry);
  }
}

ApiError CheckUpdate(const StreamConfig& before, StreamConfig& after) {
  KeepMigrationState(before, after);
  KeepPinnedSettings(before.metadata, after.metadata);
  const auto refused = [](const std::string& what) {
    return InvalidStream("stream configuration update can not " + what);
  };
  // Without it the stream is promoted.
  if (after.mirror && after.mirror != before.mirror) {
    return {10055, "stream mirror configuration can not be updated"};
  }
  if (after.storage != before.storage) return refused("change storage type");
  if (after.retention != before.retention &&
      (after.retention == Retention::kWorkQueue || before.retention == Retention::kWorkQueue)) {
    return refused("change retention policy to/from workqueue");
  }
  if (before.sealed && !after.sealed) return refused("unseal a sealed stream");
  if (before.deny_delete && !after.deny_delete) return refused("cancel deny message deletes");
  if (before.deny_purge && !after.deny_purge) return refused("cancel deny purge");
  if (before.allow_message_ttl && !after.allow_message_ttl) {
    return InvalidStream("message TTL status can not be disabled");
  }
  if (after.allow_counter != before.allow_counter) {
    return refused("change message counter setting");
  }
  if (before.allow_schedules && !after.allow_schedules) {
    return InvalidStream("message schedules can not be disabled");
  }
  if (after.persist_mode != before.persist_mode) return refused("change persist mode");
  if (after.sealed) {
    after.max_age_ns = 0;
    after.discard = Discard::kNew;
    after.deny_delete = after.deny_purge = true;
    after.allow_rollup = false;
  }
  return {};
}

void StampMetadata(int level, std::map<std::string, std::string>& metadata) {
  metadata.erase("_nats.ver");
  metadata.erase("_nats.level");
  metadata["_nats.req.level"] = std::to_string(level);
}

std::map<std::string, std::string> ShownMetadata(std::map<std::string, std::string> metadata) {
  EraseEndedSettings(metadata);
  metadata["_nats.ver"] = kReferenceVersion;
  metadata["_nats.level"] = std::to_string(kApiLevel);
  return metadata;
}

}  // namespace martlet::jetstream
