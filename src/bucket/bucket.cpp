#include "bucket/bucket.h"

#include <string_view>

#include "bucket/file_bucket.h"
#include "bucket/location.h"
#include "bucket/s3_bucket.h"

namespace martlet::bucket {

absl::Status Bucket::PutVerified(const std::string& name, std::span<const std::string> parts) {
  constexpr size_t kRangeBytes = size_t{8} << 20;
  if (absl::Status put = Put(name, parts); !put.ok()) return put;
  std::string range;
  for (uint64_t offset = 0; !parts.empty(); offset += range.size()) {
    size_t count = 0;
    size_t bytes = 0;
    while (count < parts.size() && bytes < kRangeBytes) bytes += parts[count++].size();
    if (absl::Status got = Get(name, offset, bytes, range); !got.ok()) return got;
    for (std::string_view rest = range; const std::string& part : parts.first(count)) {
      if (!rest.starts_with(part))
        return absl::DataLossError("object " + name + " differs from what was uploaded");
      rest.remove_prefix(part.size());
    }
    parts = parts.subspan(count);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Bucket>> Open(const OffloadOptions& options,
                                             const Cancelled& cancelled) {
  if (options.url.empty())
    return absl::FailedPreconditionError("this server has no jetstream.offload block");
  absl::StatusOr<Location> location = ParseLocation(options);
  if (!location.ok()) return location.status();
  if (location->bucket.empty()) return OpenDirectory(location->path, cancelled);
  return OpenS3(options, *location, cancelled);
}

absl::Status Probe(const OffloadOptions& options, const std::string& folder) {
  const Cancelled never = false;
  const auto opened = Open(options, never);
  return opened.ok() ? (*opened)->Probe(folder) : opened.status();
}

absl::Status Bucket::Probe(const std::string& folder) {
  const std::string name = folder + "/probe";
  std::vector<std::string> names;
  absl::Status status = PutVerified(name, {&name, 1});
  if (absl::IsUnavailable(status)) return status;
  if (status.ok()) status = List(folder, "", names);
  if (status.ok() && names.empty())
    status = absl::FailedPreconditionError("a new object is missing in the list");
  status.Update(Delete(name));
  return status;
}

}  // namespace martlet::bucket
