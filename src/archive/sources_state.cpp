#include "archive/sources_state.h"

#include <utility>

#include "archive/field_reader.h"

namespace martlet::archive {

std::optional<SourcesState> ReadSourcesState(std::string_view text) {
  constexpr uint8_t kVersion = 1;
  constexpr uint64_t kSequenceMax = uint64_t{1} << 62U;
  FieldReader fields(text);
  if (fields.NextFixed<uint8_t>() != kVersion) return std::nullopt;
  auto left = fields.NextFixed<uint64_t>();
  const auto next_sequence = fields.NextFixed<uint64_t>();
  if (next_sequence == 0 || next_sequence > kSequenceMax) return std::nullopt;
  SourcesState state;
  state.last_sequence = next_sequence - 1;
  for (; left > 0 && !fields.failed(); --left) {
    const std::string_view name = fields.NextText();
    SourcesState::Position position;
    position.sequence = fields.Next();
    position.identity = fields.NextText();
    if (position.sequence > kSequenceMax ||
        !state.positions.emplace(name, std::move(position)).second) {
      return std::nullopt;
    }
  }
  // Bytes that are left over mean that the count is too low.
  if (fields.failed() || !fields.at_end()) return std::nullopt;
  return state;
}

}  // namespace martlet::archive
