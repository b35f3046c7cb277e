// Reads and changes the manifest of a folder. Calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "bucket/bucket.h"
#include "jetstream/offload/manifest_format.h"

namespace martlet::jetstream {

struct StoredHead {
  bool exists() const { return !file.version.empty(); }
  bool is_damaged() const { return exists() && head.token == 0; }
  bool IsOwnedBy(const ManifestRecord& own) const {
    return OwnsFolder(own, exists() ? &head : nullptr);
  }

  bucket::VersionedText file;
  ManifestHead head;  // blank if it is missing or damaged
};

absl::Status ReadHead(bucket::Bucket& bucket, const std::string& folder, StoredHead& out);

struct Manifest {
  std::string config;
  std::vector<OffloadObject> objects;  // in order
};

/// Reads the parts on which the head builds.
absl::StatusOr<Manifest> ReadManifest(bucket::Bucket& bucket, const ManifestHead& head,
                                      const FolderSecrets& secrets);

/// One generation, which a store has recorded.
struct Publication {
  FolderSecrets secrets;
  ManifestRecord record;
  ManifestHead head;        // with the stream's identity and totals
  ManifestContent content;  // the changes since `record.written`, or all objects
  bool has_all = false;
};

/// Writes it, unless it is there already or the store does not own the folder. `found` is then the
/// head as the bucket has it. kOutOfRange: it must be repeated with all objects.
absl::Status Publish(bucket::Bucket& bucket, const Publication& publication, StoredHead& found);

/// Also writes the permanent claim. False: the service ignores or refuses conditions.
absl::StatusOr<bool> HonorsConditions(bucket::Bucket& bucket, const std::string& folder);
absl::Status PutPermanentClaim(bucket::Bucket& bucket, const std::string& folder);

/// For an operator: makes the store with that token the owner, and every other one a reader.
absl::Status GrantFolder(bucket::Bucket& bucket, const std::string& folder, uint64_t token);
/// Grants a folder that has no head to one of its claims. kAborted: it has a head by now.
absl::Status GrantFirstHead(bucket::Bucket& bucket, const std::string& folder, uint64_t claim);
/// Records the removal of the whole folder. kAborted: the head is another one by now.
absl::Status MarkRemoved(bucket::Bucket& bucket, const std::string& folder,
                         const StoredHead& stored);
/// Deletes all files that a server has made, and the head last. REQUIRES: MarkRemoved().
absl::Status EmptyFolder(bucket::Bucket& bucket, const std::string& folder);

/// It goes on past a few files that the service refuses to delete, and calls `on_tried` for each.
absl::Status DeleteAll(bucket::Bucket& bucket, const std::string& folder,
                       const std::vector<std::string>& names,
                       const std::function<void(const std::string&, bool is_gone)>& on_tried = {});

}  // namespace martlet::jetstream
