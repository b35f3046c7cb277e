// Splits the configuration language into items: keys, values, brackets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/cursor.h"

namespace martlet::config {

/// Reads the language of the reference's files. Its grammar is defined by the states of the
/// reference's lexer, so this one has the same states and the same error texts. It handles keys,
/// maps, arrays, blocks and comments, and scalars.h the values that consist of one item.
///
/// Ownership:  borrows the text.
/// Bound:      kDepthMax levels of nesting; more are an error. The reference has no limit.
/// Source:     docs/internals/spec/config-and-cli.md section 2; reference conf/lex.go.
class Lexer {
 public:
  static constexpr size_t kDepthMax = 1000;

  explicit Lexer(std::string_view text) : cursor_(text) {}

  /// Returns the next item. REQUIRES: the last one was neither kError nor kEnd.
  Item Next();

 private:
  // What is expected next. A block is a pair of braces around the whole top level or a part of it.
  enum class State : uint8_t {
    kTop,
    kTopValueEnd,
    kBlock,
    kBlockValueEnd,
    kBlockEnd,  // after a block in a block
    kKey,       // at the top level or in a block
    kKeyEnd,
    kValue,
    kInclude,
    kMapKey,
    kMapKeyEnd,
    kMapValue,
    kMapValueEnd,
    kArrayValue,
    kArrayValueEnd,
    kComment,
  };

  State Step();
  State TopOrBlock();
  State MapKey();
  State Key(bool in_map);
  State BareKey(bool in_map);
  State KeyEnd(State value);
  State Value();
  State MapValue();
  State ArrayValue();
  State ValueEnd();
  bool AtComment(uint32_t rune, State then);
  State Comment();

  State Pop();
  State Skip(State next);
  State Bracket(ItemType type, State next);
  State Emit(Item item, State next);
  State Fail(std::string text);

  Cursor cursor_;
  State state_ = State::kTop;
  std::vector<State> stack_;  // the states to return to after a value, a block or a comment
  std::optional<Item> item_;
};

}  // namespace martlet::config
