// Writes JSON that is identical to the output of Go's encoding/json.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace martlet::json {

/// Appends `text` as a JSON string with Go's escapes: `"` and `\`, control characters (\b \f \n \r
/// \t short, others \u00XX), `<` `>` `&` as \u003c \u003e \u0026, U+2028 and U+2029, and \ufffd for
/// each invalid byte of UTF-8.
void AppendQuoted(std::string_view text, std::string& out);

/// Appends `number` as Go prints a float64: with the fewest digits that identify the number, and
/// with an exponent below 1e-6 and from 1e21 on. NaN and infinities become null, because JSON lacks
/// them and Go refuses them.
void AppendNumber(double number, std::string& out);

/// Appends one JSON value to a borrowed string, piece by piece.
///
/// It adds the commas. The caller must match each Begin with an End and give each value in an
/// object a Key.
class Writer {
 public:
  /// kIndented: one line for each member and element, indented by two blanks per level, like Go's
  /// MarshalIndent(value, "", "  "). kCompact: no blanks.
  enum class Layout : uint8_t { kCompact, kIndented };

  explicit Writer(std::string& out, Layout layout = Layout::kCompact)
      : out_(out), layout_(layout) {}

  void BeginObject() { Open('{'); }
  void EndObject() { Close('}'); }
  void BeginArray() { Open('['); }
  void EndArray() { Close(']'); }
  void Key(std::string_view name);

  void Value(std::string_view text);
  void Value(const char* text) { Value(std::string_view(text)); }
  template <std::integral T>
  void Value(T value) {
    if constexpr (std::same_as<T, bool>) {
      Raw(value ? "true" : "false");
    } else if constexpr (std::signed_integral<T>) {
      Signed(value);
    } else {
      Unsigned(value);
    }
  }
  void Value(double number);
  void Null() { Raw("null"); }
  /// A value that is JSON already.
  void Json(std::string_view value) { Raw(value); }

  template <typename T>
  void Member(std::string_view name, const T& value) {
    Key(name);
    Value(value);
  }
  /// As Go's `omitempty`: writes nothing for an empty string, false and 0.
  template <typename T>
  void OptionalMember(std::string_view name, const T& value) {
    if (!(value == T())) Member(name, value);
  }
  /// The same for an array of strings.
  template <typename List>
  void OptionalList(std::string_view name, const List& list) {
    if (list.empty()) return;
    Key(name);
    BeginArray();
    for (const auto& text : list) Value(std::string_view(text));
    EndArray();
  }

 private:
  void Open(char bracket);
  void Close(char bracket);
  void Raw(std::string_view value);
  void Signed(int64_t number);
  void Unsigned(uint64_t number);
  void BeginItem();
  void BreakLine();

  std::string& out_;
  const Layout layout_;
  bool comma_ = false;      // whether this level already has an element
  bool after_key_ = false;  // whether the next value belongs to a key
  size_t depth_ = 0;        // number of open brackets
};

}  // namespace martlet::json
