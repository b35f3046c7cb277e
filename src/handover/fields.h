// The fields of a hand-over record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace martlet::handover {

/// Fields have no names: a reader takes them in the order in which they were written. A reader
/// ignores fields at the end of a group that it does not know, and gets zero or empty values for
/// those that are missing there. So appending a field to a group keeps the format, in both
/// directions. Any other change needs a new one, and so does renumbering an enum that is exported.
inline constexpr uint32_t kFormat = 1;

/// Thread: any, but one at a time.
class Writer {
 public:
  /// The fields that are written during its life are one field of the group around it.
  class [[nodiscard]] Group {
   public:
    explicit Group(Writer& writer);
    ~Group();
    Group(const Group&) = delete;
    Group& operator=(const Group&) = delete;

   private:
    Writer& writer_;
    const size_t start_;
  };

  void Number(uint64_t value);
  void Signed(int64_t value);
  void Flag(bool value) { Number(value ? 1 : 0); }
  template <class Value>
  void Enum(Value value) {
    Number(static_cast<uint64_t>(value));
  }
  void Text(std::string_view text);
  void Texts(const std::vector<std::string>& texts);
  /// A descriptor that stays open for the next binary. -1: none.
  void Descriptor(int fd);
  /// Spares the copies of a growing buffer.
  void Reserve(size_t bytes) { bytes_.reserve(bytes); }

  const std::string& bytes() const { return bytes_; }
  const std::vector<int>& descriptors() const { return descriptors_; }

 private:
  std::string bytes_;
  std::vector<int> descriptors_;
};

/// Whether a client can have sent it as one field of a control line, where a carriage return counts
/// as a letter.
inline bool IsWord(std::string_view text) { return text.find_first_of(" \t\n") == text.npos; }

/// The first error in reading a record.
///
/// Thread: that of its readers.
struct Failure {
  std::string reason;  // empty: there is none
  /// Called with the first reason. A server returns to the previous binary in it, so that nothing
  /// closes a descriptor that was handed over. Null: the readers go on with zero and empty values.
  void (*handler)(std::string_view reason) = nullptr;
  // Of Reader::Isolate().
  size_t items_lost = 0;
  std::string first_loss = {};

  /// The reason, or else how many items were lost and why. Empty: all was read.
  std::string DescribeLosses() const;
};

/// Reads the fields of one group. Its texts are views of the record.
///
/// Thread: that of its Failure.
class Reader {
 public:
  Reader(std::string_view bytes, Failure& failure) : rest_(bytes), failure_(&failure) {}

  /// Whether the group has another field. False after a failure, so that loops end.
  bool more() const { return !rest_.empty() && ok(); }
  bool ok() const { return failure_->reason.empty(); }
  /// For a value that the caller cannot accept.
  void Fail(std::string_view reason);

  uint64_t Number(uint64_t most = UINT64_MAX);
  template <class Unsigned>
  Unsigned As() {
    static_assert(std::is_unsigned_v<Unsigned>);
    return static_cast<Unsigned>(Number(std::numeric_limits<Unsigned>::max()));
  }
  int64_t Signed();
  bool Flag() { return Number(1) != 0; }
  template <class Value>
  Value Enum(Value last) {
    return static_cast<Value>(Number(static_cast<uint64_t>(last)));
  }
  std::string_view Text();
  std::vector<std::string> Texts();
  /// -1: none. The caller owns it.
  int Descriptor();
  Reader Group();
  /// The same fields for another thread.
  Reader With(Failure& failure) const { return {rest_, failure}; }
  /// Calls `read` with the remaining fields, as an item that the server can do without: a failure
  /// in it is only counted. Returns whether there was none.
  template <class Read>
  bool Isolate(Read read) const {
    if (!ok()) return false;
    Failure own;
    Reader item(rest_, own);
    read(item);
    return CountLosses(own);
  }
  /// The same for a `read` that takes the next group. This reader goes on behind that.
  template <class Read>
  bool IsolateNext(Read read) {
    const bool is_read = Isolate(read);
    Group();
    return is_read;
  }

 private:
  bool CountLosses(const Failure& item) const;
  bool Begin(char type);
  uint64_t Varint();
  std::string_view Take(uint64_t bytes);

  std::string_view rest_;
  Failure* failure_;
};

}  // namespace martlet::handover
