// The names in a stream's folder, and whose they are. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/offload/offload_state.h"

namespace martlet::jetstream {

/// An upload that has failed or was abandoned can still arrive. After this time it is looked for.
inline constexpr uint64_t kLateUploadMs = 75'000;

inline constexpr const char* kObjectPrefix = "data-";
inline constexpr const char* kClaimPrefix = "claim-";
inline constexpr const char* kRecalledPrefix = "recalled-";
inline constexpr const char* kManifestName = "manifest";
/// Conditional writes are tried on it. A store that knows no manifest takes it for a foreign claim,
/// and so neither converts the folder nor, under release 0.4.0, deletes anything.
inline constexpr const char* kPermanentClaim = "claim-manifest";

std::string ObjectName(const OffloadObject& object);
/// Whether that is the name of an object whose range has the sequence.
bool IsObjectOf(std::string_view name, uint64_t sequence);
/// REQUIRES: it has a removals_id.
std::string RemovalsName(const OffloadObject& object);
void AddFilesOf(const OffloadObject& object, std::vector<std::string>& names);
/// A member writes it when it needs no object any more.
std::string RecalledName(uint64_t recall, uint64_t member);
/// An earlier head, on which later ones build.
std::string ManifestPartName(uint64_t number, uint64_t token);

/// Whether a server can have made that file. Such a name is safe in a path.
bool IsOwnName(std::string_view name);
/// An id for a file that this ManifestRecord::owner uploads.
inline uint64_t UploadId(uint64_t owner, uint64_t random) {
  return owner << 32U | (random & UINT32_MAX);
}

/// In the layout of 0.3.0, each copy of a store that has run has left a *claim* in the folder.
/// Returns this stream's latest one if `names` has no other claim, and otherwise what is in the
/// way.
std::expected<uint64_t, std::string> UncontestedClaim(const std::vector<std::string>& names,
                                                      const OffloadFolder& folder);

/// Those that `names` lacks.
std::vector<OffloadObject> MissingObjects(const std::vector<std::string>& names,
                                          std::span<const OffloadObject> objects);

/// The files that the recorded owner has uploaded, and that are neither in use nor removals.
/// REQUIRES: the folder has a manifest, and no upload is under way.
std::vector<std::string> AbandonedUploads(const std::vector<std::string>& names,
                                          const OffloadState& state);
/// Files without messages that have served: parts of the manifest before `base`, drafts, claims,
/// and the reports of a recall that has ended.
std::vector<std::string> ObsoleteFiles(const std::vector<std::string>& names,
                                       const OffloadFolder& folder, uint64_t base);

}  // namespace martlet::jetstream
