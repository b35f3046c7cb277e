// A store of objects.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <martlet/options.h>

namespace martlet::bucket {

/// Another thread sets it to end the present call soon.
using Cancelled = std::atomic<bool>;

/// Begins the name of a file that a crash during Swap() can leave in its folder.
inline constexpr const char* kDraftPrefix = "draft-";

inline constexpr size_t kVersionedBytesMax = size_t{256} << 20;

struct VersionedText {
  std::string text;
  std::string version;  // empty: there is no such object
};

/// An object is named `FOLDER/NAME`, both of letters, digits and hyphens. Calls block.
///
/// Thread: one.
/// Errors: kNotFound only if the bucket is there and lacks the object. No text has a secret.
class Bucket {
 public:
  virtual ~Bucket() = default;

  /// Durably stores the parts as one object. A failure may leave all or some of it.
  virtual absl::Status Put(const std::string& name, std::span<const std::string> parts) = 0;
  /// Replaces `out` by exactly that range, which is not empty.
  virtual absl::Status Get(const std::string& name, uint64_t offset, size_t bytes,
                           std::string& out) = 0;
  /// It is no error if there is none.
  virtual absl::Status Delete(const std::string& name) = 0;
  /// The names in a folder that begin with `prefix`, without the folder.
  virtual absl::Status List(const std::string& folder, const std::string& prefix,
                            std::vector<std::string>& out) = 0;
  /// The folders, and anything else that has objects below it.
  virtual absl::Status ListFolders(std::vector<std::string>& out) = 0;

  /// Reads a whole object, which need not exist.
  virtual absl::Status GetVersioned(const std::string& name, VersionedText& out) = 0;
  /// Replaces or creates an object in one step, if it still has that `version`. A null one sets no
  /// condition. The text must differ from all that the object has had.
  /// kAborted: it has another version, perhaps through an attempt of this call.
  /// kUnimplemented: the service refuses conditions. Some ignore them instead.
  virtual absl::Status Swap(const std::string& name, const std::optional<std::string>& version,
                            const std::string& text) = 0;

  /// Put(), which then reads all of it back and compares.
  absl::Status PutVerified(const std::string& name, std::span<const std::string> parts);
  /// Writes, reads, lists and deletes a small object in that folder.
  absl::Status Probe(const std::string& folder);
};

/// It makes no request yet. `cancelled` is borrowed.
absl::StatusOr<std::unique_ptr<Bucket>> Open(const OffloadOptions& options,
                                             const Cancelled& cancelled);

/// Open() and Bucket::Probe().
absl::Status Probe(const OffloadOptions& options, const std::string& folder);

}  // namespace martlet::bucket
