#include "jetstream/offload/object_scan.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string_view>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_format.h"
#include "jetstream/offload/object_format.h"

namespace martlet::jetstream {

absl::Status ScanObject(bucket::Bucket& bucket, const OffloadFolder& folder,
                        const OffloadObject& object,
                        absl::FunctionRef<void(const store::StoredMessage&)> visit) {
  constexpr size_t kRangeBytes = size_t{1} << 20;
  const std::string name = folder.name + "/" + ObjectName(object);
  const auto damaged = [&] { return absl::DataLossError("object " + name + " is damaged"); };
  std::string range;
  ObjectIndex index;
  if (absl::Status got =
          bucket.Get(name, object.bytes - object.index_bytes, object.index_bytes, range);
      !got.ok())
    return got;
  if (!OpenIndex(folder.key, object, range, index)) return damaged();
  for (std::span<const ChunkPlace> rest = index; !rest.empty();) {
    size_t count = 0;
    size_t bytes = 0;
    while (count < rest.size() && bytes < kRangeBytes) bytes += rest[count++].bytes;
    if (absl::Status got = bucket.Get(name, rest.front().offset, bytes, range); !got.ok())
      return got;
    for (const ChunkPlace& place : rest.first(count)) {
      ObjectChunk chunk;
      const auto sealed =
          std::string_view(range).substr(place.offset - rest.front().offset, place.bytes);
      if (!OpenChunk(folder.key, object, place, sealed, chunk)) return damaged();
      for (const uint32_t offset : chunk.offsets)
        visit(store::ReadRecord(std::string_view(chunk.records).substr(offset)));
    }
    rest = rest.subspan(count);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<store::SequenceRange>> ReadRangesLeft(bucket::Bucket& bucket,
                                                                 const OffloadFolder& folder,
                                                                 const OffloadObject& object) {
  const std::vector<store::SequenceRange> all = {
      {std::max(object.first, folder.first_sequence), object.last}};
  if (object.removals_id == 0) return store::CommonRanges(all, all);
  const std::string name = folder.name + "/" + RemovalsName(object);
  bucket::VersionedText file;
  if (absl::Status got = bucket.GetVersioned(name, file); !got.ok()) return got;
  const auto left = OpenRemovals(folder.key, object, file.text);
  if (!left) return absl::DataLossError(name + " is missing or damaged");
  return store::CommonRanges(all, *left);
}

}  // namespace martlet::jetstream
