// How a stream is copied, and what its copy says about itself. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "companion/migrate/answers.h"

namespace martlet::migrate {

/// What the user chooses for all copies.
struct CopySettings {
  std::string link_api;      // the prefix under which the target reaches the source's API
  std::string link_deliver;  // the mirrors' deliver prefix, or empty
  uint64_t replicas = 0;     // 0: as on the source
};

/// Why a stream cannot be mirrored, and is copied from a snapshot while writers pause. Empty: it
/// is mirrored.
std::string_view WhyNotMirrored(const StreamFacts& stream);
bool FollowsOthers(const JsonObject& config);
/// The streams of its own account that it mirrors or sources.
std::vector<std::string> LocalOrigins(const JsonObject& config);
/// Of its copy; at least 1.
uint64_t ReplicasOf(const StreamFacts& stream, const CopySettings& settings);
/// Whether messages disappear by themselves.
bool Expires(const JsonObject& config);

/// What changes when somebody uses a stream.
struct Fingerprint {
  uint64_t last = 0;
  uint64_t messages = 0;  // 0 if they expire
  std::string config = {};
  std::string consumers = {};
};
Fingerprint FingerprintOf(const StreamFacts& stream);
/// Says how the stream was used in between. Empty: not at all.
std::string Movement(const Fingerprint& before, const Fingerprint& after);

enum class Stage : uint8_t { kForeign, kMirroring, kRestored, kPromoted };

/// The state of a migration, from the metadata of a stream on the target.
struct Marker {
  Stage stage = Stage::kForeign;
  std::string origin = {};    // OriginOf() the source, when `verified` was written
  uint64_t verified = 0;      // the contents are equal up to this sequence
  Fingerprint promoted = {};  // of the source
};
/// A copy that somebody has put to use by hand is foreign.
Marker ReadMarker(const JsonObject& config);
/// Changes when the stream is created anew or gets other settings, which voids a verification.
std::string OriginOf(const StreamFacts& source);

enum class Action : uint8_t {
  kCreateMirror,
  kContinueMirror,
  kSnapshot,
  kNothing,  // it is promoted
  kRefuse,
};

struct StreamPlan {
  Action action = Action::kRefuse;
  bool deletes_copy = false;     // first
  bool updates_copy = false;     // kContinueMirror: the source has changed
  bool has_spare_bytes = false;  // the account has room for a mirror with twice its max_bytes
  Marker marker = {};
  std::string refusal = {};
  std::vector<std::string> notes = {};
};
/// `target` is the stream of the same name there, or null.
StreamPlan PlanStream(const StreamFacts& source, const StreamFacts* target);
/// A mirror cannot change its prefixes. If the copy has others than `settings`, it is made again
/// while it is empty, and else refused.
void CheckPrefixes(const StreamFacts& target, const CopySettings& settings, StreamPlan& plan);

/// The configuration of a copy until its promotion: it takes no publishes, repeats none, and
/// removes nothing that the source may keep. `spare_bytes` asks for room beyond max_bytes.
JsonObject MirrorConfig(const StreamFacts& source, const CopySettings& settings, uint64_t verified,
                        bool spare_bytes);
JsonObject RestoreConfig(const StreamFacts& source, const CopySettings& settings);
/// The configuration that promotes a copy.
JsonObject PromotedConfig(const StreamFacts& source, const CopySettings& settings);

}  // namespace martlet::migrate
