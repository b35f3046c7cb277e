// The names in a stream's folder, and whose they are. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/offload/offload_state.h"

namespace martlet::jetstream {

/// In a folder without a manifest, a leader looks for its claim so often, and writes a new one if
/// that has gone.
inline constexpr uint64_t kClaimCheckMs = 30'000;
/// There, a run that has removed an inherited claim deletes no object for so long.
inline constexpr uint64_t kClaimGraceMs = 75'000;
/// An upload that has failed or was abandoned can still arrive. After this time it is looked for.
inline constexpr uint64_t kLateUploadMs = 75'000;

inline constexpr const char* kObjectPrefix = "data-";
inline constexpr const char* kClaimPrefix = "claim-";
inline constexpr const char* kRecalledPrefix = "recalled-";
inline constexpr const char* kManifestName = "manifest";
/// 0.3.0 takes it for the claim of another copy, and so deletes nothing.
inline constexpr const char* kPermanentClaim = "claim-manifest";

std::string ObjectName(const OffloadObject& object);
/// Whether that is the name of an object whose range has the sequence.
bool IsObjectOf(std::string_view name, uint64_t sequence);
/// REQUIRES: it has a removals_id.
std::string RemovalsName(const OffloadObject& object);
void AddFilesOf(const OffloadObject& object, std::vector<std::string>& names);
std::string ClaimName(uint64_t claim);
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

/// In a folder without a manifest, each copy of the stream keeps a *claim*. While there is a
/// foreign one, nobody deletes an object.
struct ListedClaims {
  ListedClaims(const std::vector<std::string>& names, const OffloadFolder& folder);

  bool has_own_claim = false;           // the one in force
  std::vector<std::string> old_claims;  // of this stream
  std::string foreign_claim;            // one of them
};

/// Adds a claim. Of the earlier ones it keeps those among `names`, and a few that may yet arrive.
void AddClaim(uint64_t claim, const std::vector<std::string>& names, OffloadFolder& folder);

/// Those that `names` lacks.
std::vector<OffloadObject> MissingObjects(const std::vector<std::string>& names,
                                          std::span<const OffloadObject> objects);

/// The files that the recorded owner has uploaded, and that are neither in use nor removals.
/// REQUIRES: the folder has a manifest, and no upload is under way.
std::vector<std::string> AbandonedUploads(const std::vector<std::string>& names,
                                          const OffloadState& state);
/// Files without messages that have served: parts of the manifest before `base`, drafts, and the
/// reports of a recall that has ended.
std::vector<std::string> ObsoleteFiles(const std::vector<std::string>& names,
                                       const OffloadFolder& folder, uint64_t base);

}  // namespace martlet::jetstream
