// The bytes that a parser has received and not yet split into operations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::proto {

/// The last pushed chunk and, before it, the bytes held of an operation that began in earlier
/// chunks.
///
/// Memory:     none unless an operation is incomplete; then the bytes received so far. The memory
///             grows as they arrive, because an announced size is not trusted.
/// Invariants: an operation lies either in the chunk or in the held bytes, never in both.
class PendingInput {
 public:
  enum class Step : uint8_t { kDone, kMore, kFail };
  /// Returns the part of an incomplete line that must be kept.
  using Compact = std::string_view (*)(std::string_view pending);

  explicit PendingInput(Compact compact) : compact_(compact) {}
  PendingInput(const PendingInput&) = delete;
  PendingInput& operator=(const PendingInput&) = delete;

  /// REQUIRES: nothing is left of the previous chunk.
  void Push(std::string_view bytes);
  /// The rest of the chunk.
  std::string_view chunk() const { return chunk_; }
  /// Removes bytes from the front of the chunk.
  void Consume(size_t bytes) { chunk_.remove_prefix(bytes); }

  /// Takes the next operation with `parse`, which has the form `Step parse(std::string_view in,
  /// size_t& consumed, size_t& need)`. For kDone it sets `consumed` to the size of the operation,
  /// for kMore `need` to the size that it will have, or to 0 if it ends with a line end. It can be
  /// called several times, each time with more bytes.
  template <typename Parse>
  Step Cut(size_t line_bytes_max, Parse parse) {
    DropUsed();
    size_t consumed = 0;
    size_t need = 0;
    if (held_.empty()) {
      const Step step = parse(chunk_, consumed, need);
      if (step == Step::kDone) chunk_.remove_prefix(consumed);
      return step;
    }
    for (;;) {
      need = 0;
      const Step step = parse(held(), consumed, need);
      if (step == Step::kDone) held_used_ = consumed;
      if (step != Step::kMore) return step;
      if (!Refill(need, line_bytes_max)) return Step::kMore;
    }
  }

  /// Keeps the rest of the chunk, which can then be freed.
  void Save();
  /// An alternative to Save(): returns the rest of the chunk, to be pushed again.
  std::string_view TakeRest();

  /// The first unread byte, or -1.
  int first_byte() const;
  /// Whether the last operation lies in the held memory.
  bool holds() const { return !held_.empty(); }
  /// Hands over that memory if it contains only the operation and is large. Else returns an empty
  /// string.
  std::string TakeHeld();
  size_t held_bytes() const { return held_.size() - held_start_; }
  /// The start of an operation whose end has not come. REQUIRES: after Save().
  std::string_view unfinished() const { return held(); }
  /// The offset of `at` in the pushed bytes, or 0 if it is not there.
  size_t OffsetOf(const char* at) const;

 private:
  std::string_view held() const { return std::string_view(held_).substr(held_start_); }
  bool Refill(size_t need, size_t line_bytes_max);
  void DropUsed();

  const Compact compact_;
  std::string_view chunk_;   // the rest of the pushed chunk
  size_t pushed_bytes_ = 0;  // size of that chunk
  std::string held_;         // the start of an incomplete operation; precedes chunk_
  size_t held_start_ = 0;    // bytes of held_ that belong to earlier operations
  size_t held_used_ = 0;     // bytes after them that belong to the last operation
};

}  // namespace martlet::proto
