#include "jetstream/offload/offload_settings.h"

#include <chrono>

#include "base/go_parse.h"
#include "jetstream/own_metadata.h"
#include "jetstream/settings.h"

namespace martlet::jetstream {
namespace {

int64_t DurationOrZero(const std::string& text) {
  return base::ParseGoDuration(text).value_or(std::chrono::nanoseconds(0)).count();
}

// These remove messages all over a stream, or read old bodies for a publish.
const char* SettingAgainstOffload(const StreamConfig& config) {
  if (config.storage == Storage::kMemory) return "storage memory";
  if (config.retention != Retention::kLimits) return "a retention other than limits";
  if (config.max_messages_per_subject > 0) return "max_msgs_per_subject";
  if (config.allow_schedules) return "allow_msg_schedules";
  if (config.marker_ttl_ns > 0) return "subject_delete_marker_ttl";
  if (config.allow_rollup) return "allow_rollup_hdrs";
  if (config.allow_message_ttl) return "allow_msg_ttl";
  return config.allow_counter ? "allow_msg_counter" : nullptr;
}

}  // namespace

int64_t OffloadAfterNs(const StreamConfig& config) {
  // An earlier release may have stored the key unchecked.
  return config.offloads() && CheckOffloadKeys(config).empty()
             ? DurationOrZero(config.metadata.at(kOffloadAfterKey))
             : 0;
}

bool WantsRecall(const StreamConfig& config) { return config.metadata.contains(kOffloadRecallKey); }

std::string CheckOffloadKeys(const StreamConfig& config) {
  if (WantsRecall(config) && config.metadata.at(kOffloadRecallKey) != "true")
    return BadMetadataValue(kOffloadRecallKey, config.metadata.at(kOffloadRecallKey), "true");
  if (!config.offloads()) return {};
  if (const std::string& after = config.metadata.at(kOffloadAfterKey);
      DurationOrZero(after) < kSecondNs)
    return BadMetadataValue(kOffloadAfterKey, after,
                            "a duration of at least 1s, such as 30m or 168h");
  const char* const setting =
      WantsRecall(config) ? kOffloadRecallKey : SettingAgainstOffload(config);
  return setting == nullptr ? ""
                            : std::string(kOffloadAfterKey) + " cannot be used with " + setting;
}

}  // namespace martlet::jetstream
