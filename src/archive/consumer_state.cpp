#include "archive/consumer_state.h"

#include "archive/field_reader.h"

namespace martlet::archive {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;

// Times beyond those of the clock are no times.
int64_t Nanoseconds(int64_t seconds) {
  constexpr int64_t kSecondsMax = INT64_MAX / kSecondNs;
  return seconds < 0 || seconds > kSecondsMax ? 0 : seconds * kSecondNs;
}

}  // namespace

std::optional<ConsumerState> ReadConsumerState(std::string_view text) {
  constexpr char kMagic = 22;
  constexpr uint64_t kSequenceMax = uint64_t{1} << 63U;
  if (text.size() < 2 || text[0] != kMagic || (text[1] != 1 && text[1] != 2)) return std::nullopt;
  const bool is_old = text[1] == 1;
  FieldReader numbers(text.substr(2));
  ConsumerState state;
  state.floor.consumer = numbers.Next();
  state.floor.stream = numbers.Next();
  state.delivered.consumer = numbers.Next();
  state.delivered.stream = numbers.Next();
  if (is_old) {  // it counts from the floor, and names the next one
    if (state.floor.consumer > 1) state.delivered.consumer += state.floor.consumer - 1;
    if (state.floor.stream > 1) state.delivered.stream += state.floor.stream - 1;
  }
  if (state.floor.stream >= kSequenceMax || state.delivered.stream >= kSequenceMax) {
    return std::nullopt;
  }
  uint64_t left = numbers.Next();
  const auto base = left > 0 ? static_cast<uint64_t>(numbers.NextSigned()) : 0;
  for (; left > 0 && !numbers.failed(); --left) {
    ConsumerState::Pending one;
    one.sequence = numbers.Next() + state.floor.stream;
    if (!is_old) one.delivery = numbers.Next() + state.floor.consumer;
    const auto seconds = static_cast<uint64_t>(numbers.NextSigned());
    one.time_ns = Nanoseconds(static_cast<int64_t>(is_old ? base + seconds : base - seconds));
    if (one.sequence == 0) return std::nullopt;
    state.pending.push_back(one);
  }
  for (left = numbers.Next(); left > 0 && !numbers.failed(); --left) {
    const uint64_t sequence = numbers.Next() + state.floor.stream;
    state.redelivered.push_back({sequence, numbers.Next()});
  }
  if (numbers.failed()) return std::nullopt;
  return state;
}

}  // namespace martlet::archive
