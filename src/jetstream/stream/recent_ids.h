// The message ids that a stream or a replica has seen within the duplicate window. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

namespace martlet::jetstream {

/// They include those of messages that have gone already, as in a work queue. A follower indexes
/// them in the background, so that it can begin to lead without reading its log.
///
/// They lie in chunks, which an upgrade passes on as they are, so this is a hand-over format:
///
///   chunk  sequence (8) | time (8) | ids                                    little endian
///   id     sequence and time less those of the chunk, size (varints) | text
///
/// Size:   the text, and about 20 bytes for each.
/// Source: reference storeMsgId, purgeMsgIds.
class RecentIds {
 public:
  struct Id {
    std::string_view text;  // valid until the next change
    uint64_t sequence = 0;
    int64_t time_ns = 0;
  };

  RecentIds();
  ~RecentIds();
  RecentIds(const RecentIds&) = delete;
  RecentIds& operator=(const RecentIds&) = delete;

  /// Find() has it after Index().
  void Add(std::string_view text, uint64_t sequence, int64_t time_ns);
  /// Takes those of messages before all others. REQUIRES: is_indexed().
  void AddOlder(RecentIds& older);
  bool is_indexed() const;
  void Index(size_t limit);
  /// On a fiber it yields.
  void IndexAll();
  /// The newest with that text.
  std::optional<Id> Find(std::string_view text) const;

  void ForgetUpTo(int64_t time_ns, size_t limit = SIZE_MAX);
  bool empty() const { return ids_ == nullptr; }
  /// REQUIRES: it is not empty.
  Id oldest() const;
  Id newest() const;
  void ForEach(absl::FunctionRef<void(const Id&)> visit) const;
  /// Those of later messages, while `visit` returns true.
  void ForEachAfter(uint64_t sequence, absl::FunctionRef<bool(const Id&)> visit) const;
  /// How many its tables have room for.
  size_t capacity() const;

  /// Leaves it empty.
  std::vector<std::string> TakeChunks();
  /// Whether AddChunks() can take it. The bytes are not trusted.
  static bool IsChunk(std::string_view chunk);
  /// As Add() for each.
  void AddChunks(std::vector<std::string> chunks);

 private:
  struct Ids;

  std::unique_ptr<Ids> ids_;  // null while there are none
};

}  // namespace martlet::jetstream
