// The configuration of a stream.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/value_members.h"
#include "jetstream/api_error.h"
#include "jetstream/fields.h"
#include "jetstream/settings.h"
#include "jetstream/shared/move_state.h"

namespace martlet::jetstream {

inline constexpr const char* kOffloadAfterKey = "martlet.offload_after";
inline constexpr const char* kOffloadRecallKey = "martlet.offload_recall";

enum class Retention : uint8_t { kLimits, kInterest, kWorkQueue };
enum class Discard : uint8_t { kOld, kNew };
enum class Storage : uint8_t { kFile, kMemory };
enum class Compression : uint8_t { kNone, kS2 };
enum class PersistMode : uint8_t { kDefault, kAsync };

constexpr std::array<std::string_view, 3> NamesOf(Retention) {
  return {"limits", "interest", "workqueue"};
}
constexpr std::array<std::string_view, 2> NamesOf(Discard) { return {"old", "new"}; }
constexpr std::array<std::string_view, 2> NamesOf(Storage) { return {"file", "memory"}; }
constexpr std::array<std::string_view, 2> NamesOf(Compression) { return {"none", "s2"}; }
constexpr std::array<std::string_view, 2> NamesOf(PersistMode) { return {"default", "async"}; }
constexpr PersistMode DefaultOf(PersistMode) { return PersistMode::kDefault; }

struct SubjectMapping {
  using IsObject = void;
  std::string source;
  std::string destination;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("src", self.source);
    field("dest", self.destination);
  }
  friend bool operator==(const SubjectMapping&, const SubjectMapping&) = default;
};

struct Republish {
  using IsObject = void;
  std::string source;
  std::string destination;
  bool headers_only = false;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field.Optional("src", self.source);
    field("dest", self.destination);
    field.Optional("headers_only", self.headers_only);
  }
  friend bool operator==(const Republish&, const Republish&) = default;
};

struct Placement {
  using IsObject = void;
  std::string cluster;
  std::vector<std::string> tags;
  std::string preferred;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field.Optional("cluster", self.cluster);
    field.Optional("tags", self.tags);
    field.Optional("preferred", self.preferred);
  }
  friend bool operator==(const Placement&, const Placement&) = default;
};

struct ConsumerLimits {
  using IsObject = void;
  int64_t inactive_threshold_ns = 0;
  int64_t max_ack_pending = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field.Optional("inactive_threshold", self.inactive_threshold_ns);
    field.Optional("max_ack_pending", self.max_ack_pending);
  }
  friend bool operator==(const ConsumerLimits&, const ConsumerLimits&) = default;
};

/// The streams of another domain.
struct ExternalStream {
  using IsObject = void;
  std::string api_prefix;
  std::string deliver_prefix;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("api", self.api_prefix);
    field("deliver", self.deliver_prefix);
  }
  friend bool operator==(const ExternalStream&, const ExternalStream&) = default;
};

/// A consumer that a user has created for a mirror or source.
struct SourceConsumer {
  using IsObject = void;
  std::string name;
  std::string deliver_subject;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field.Optional("name", self.name);
    field.Optional("deliver_subject", self.deliver_subject);
  }
  friend bool operator==(const SourceConsumer&, const SourceConsumer&) = default;
};

/// The origin of a mirror or source. Messages that match no transform are not copied.
struct StreamSource {
  using IsObject = void;
  DECLARE_VALUE_MEMBERS(StreamSource);

  std::string name;
  uint64_t start_sequence = 0;
  std::string start_time;
  std::string filter;
  std::vector<SubjectMapping> transforms;
  std::optional<ExternalStream> external;
  std::optional<SourceConsumer> consumer;

  /// The identity of a source: name, filters and destinations, as they appear in
  /// `Nats-Stream-Source`. Source: reference composeIName.
  std::string Key() const;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("name", self.name);
    field.Optional("opt_start_seq", self.start_sequence);
    field.Optional("opt_start_time", self.start_time);
    field.Optional("filter_subject", self.filter);
    field.Optional("subject_transforms", self.transforms);
    field.Optional("external", self.external);
    field.Optional("consumer", self.consumer);
  }
  friend bool operator==(const StreamSource&, const StreamSource&) = default;
};

/// As clients send it, and as answers show it. Numbers below 0: no limit. Times are in nanoseconds.
///
/// Source: docs/internals/spec/jetstream-api.md section 3.
struct StreamConfig {
  using IsObject = void;
  DECLARE_VALUE_MEMBERS(StreamConfig);

  std::string name;
  std::string description;
  std::vector<std::string> subjects;
  Retention retention = Retention::kLimits;
  int64_t max_consumers = 0;
  int64_t max_messages = 0;
  int64_t max_bytes = 0;
  int64_t max_age_ns = 0;
  int64_t max_messages_per_subject = 0;
  int32_t max_message_bytes = 0;
  Discard discard = Discard::kOld;
  Storage storage = Storage::kFile;
  int64_t replicas = 0;
  bool no_ack = false;
  int64_t duplicate_window_ns = 0;
  std::optional<Placement> placement;
  std::optional<StreamSource> mirror;
  std::vector<StreamSource> sources;
  Compression compression = Compression::kNone;
  uint64_t first_sequence = 0;
  std::optional<SubjectMapping> transform;
  std::optional<Republish> republish;
  bool allow_direct = false;
  bool mirror_direct = false;
  bool discard_new_per_subject = false;
  bool sealed = false;
  bool deny_delete = false;
  bool deny_purge = false;
  bool allow_rollup = false;
  ConsumerLimits consumer_limits;
  bool allow_message_ttl = false;
  int64_t marker_ttl_ns = 0;
  bool allow_counter = false;
  bool allow_atomic = false;
  bool allow_schedules = false;
  PersistMode persist_mode = PersistMode::kDefault;
  bool allow_batched = false;
  std::map<std::string, std::string> metadata;
  // Only servers set these; see KeepPlace().
  std::optional<MoveState> move;
  std::vector<FormerHome> homes;  // the first one, and the latest ones
  std::optional<Replacement> replacement;

  bool Is(MoveStage stage) const { return move && move->stage == stage; }
  bool is_leaving() const { return Is(MoveStage::kCopying) || Is(MoveStage::kFrozen); }
  /// Whether requests are not for this copy.
  bool is_hidden() const {
    return Is(MoveStage::kFrozen) || Is(MoveStage::kIncoming) || replacement;
  }
  /// How many moves it has taken to bring this copy here.
  uint64_t moves() const {
    return (homes.empty() ? 0 : homes.back().number) + (Is(MoveStage::kIncoming) ? 1 : 0);
  }
  /// Takes from `other` what servers have recorded about the stream's place among the clusters.
  void KeepPlace(const StreamConfig& other) {
    move = other.move;
    homes = other.homes;
    replacement = other.replacement;
  }
  bool offloads() const { return !metadata.empty() && metadata.contains(kOffloadAfterKey); }
  /// What it reserves on each of its servers.
  int64_t local_max_bytes() const { return max_bytes <= 0 || offloads() ? 0 : max_bytes; }

  template <class F, class Self>
  static void Fields(F& field, Self& self);
  bool operator==(const StreamConfig&) const;
};

/// As clients see it, who may pass it on to a server that refuses unknown fields.
inline StreamConfig WithoutHomes(StreamConfig config) {
  config.homes.clear();
  return config;
}

/// Finds a stream of the same account. Null: there is none.
using FindConfig = std::function<const StreamConfig*(std::string_view name)>;

/// Fills in defaults, and returns the first fault. `pedantic`: corrections are faults, too.
/// Source: reference checkStreamCfg.
ApiError Normalize(const Settings& settings, const AccountLimits& limits, const FindConfig& find,
                   bool pedantic, StreamConfig& config);

/// Whether a normalized configuration may take the place of another one; adjusts it if the stream
/// is sealed. Source: reference configUpdateCheck.
ApiError CheckUpdate(const StreamConfig& before, StreamConfig& after);
/// Applications that declare or update a migrated stream know nothing of the metadata that
/// `martlet jetstream migrate` has left there. Adds it to theirs, unless they name a stage.
void KeepMigrationState(const StreamConfig& present, StreamConfig& wanted);

/// One sentence for each setting that is accepted for compatibility but has no effect.
/// `why_no_direct`: see WhyNoMirrorDirect(). `is_placed`: by a cluster.
std::vector<std::string> IgnoredSettings(const StreamConfig& config, std::string_view why_no_direct,
                                         bool is_placed = false);

/// A subject from JSON or from a header has not passed the protocol parser. Whitespace in it would
/// add arguments or lines to what clients and routes receive.
bool HasWhitespace(std::string_view subject);
/// subject::IsValidFilter() and subject::IsValidLiteral() for such subjects.
bool IsFilterSubject(std::string_view subject);
bool IsPublishSubject(std::string_view subject);

/// A name of a stream or consumer: not empty, no blanks, wildcards, dots or slashes.
bool IsAssetName(std::string_view name);

inline constexpr size_t kNameBytesMax = 255;
inline constexpr size_t kDescriptionBytesMax = 4096;
inline constexpr size_t kMetadataBytesMax = size_t{128} << 10U;

/// Metadata of the server about the version that an asset needs. `level` is the lowest API level.
void StampMetadata(int level, std::map<std::string, std::string>& metadata);
/// As shown in answers: with the present version.
std::map<std::string, std::string> ShownMetadata(std::map<std::string, std::string> metadata);

}  // namespace martlet::jetstream
