// The bytes of an object: chunks of records, and then their index. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/offload/offload_state.h"
#include "store/record.h"

namespace martlet::jetstream {

struct ChunkPlace {
  uint64_t last = 0;  // sequence
  uint64_t offset = 0;
  uint64_t bytes = 0;
  uint64_t plain_bytes = 0;  // it is compressed if that is more than what was encrypted
};
using ObjectIndex = std::vector<ChunkPlace>;

struct ObjectChunk {
  /// False if it has no such message.
  bool Find(uint64_t sequence, store::StoredMessage& message) const;

  std::string records;
  std::vector<uint32_t> offsets;
};

/// For OffloadFolder::key and OffloadFolder::name.
std::string RandomHex(size_t bytes);
std::string NewObjectKey();

/// Under such a key. Nothing: the key is invalid, or is not the one that has sealed the text with
/// that context.
std::optional<std::string> SealText(const std::string& key, std::string_view context,
                                    std::string text);
std::optional<std::string> OpenText(const std::string& key, std::string_view context,
                                    std::string_view sealed);

class ObjectBuilder {
 public:
  ObjectBuilder(uint64_t id, size_t chunk_bytes) : object_{.id = id}, chunk_bytes_(chunk_bytes) {}

  /// Seal() then uses a random key, which object() has, in place of the folder's.
  void UseOwnKey();
  const OffloadObject& object() const { return object_; }
  /// In order.
  void Add(const store::StoredMessage& message);
  /// Returns all bytes of the object, and gives object() its sizes. Empty: the key is invalid.
  std::vector<std::string> Seal(const std::string& key, bool compresses);

 private:
  OffloadObject object_;
  const size_t chunk_bytes_;
  std::vector<std::string> chunks_;
  std::vector<uint64_t> lasts_;
};

/// False: the bytes are not those that were stored at this place of this object.
bool OpenIndex(const std::string& key, const OffloadObject& object, std::string_view sealed,
               ObjectIndex& index);
bool OpenChunk(const std::string& key, const OffloadObject& object, const ChunkPlace& place,
               std::string_view sealed, ObjectChunk& chunk);

/// Their parts that follow the decryption.
bool ParseIndex(std::string_view text, ObjectIndex& index);
bool ParseChunk(uint64_t plain_bytes, ObjectChunk& chunk);

}  // namespace martlet::jetstream
