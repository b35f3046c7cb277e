// Whether a shard with `busy_poll` waits in the kernel, where it polls the network card.
#pragma once

#include <cstdint>
#include <utility>

namespace martlet::shard {

/// Decides by where the input of the last window came from. Pure: it reads no clock.
///
/// A shard that polls in the kernel is asleep to the others, which need a system call to reach it.
/// That pays only if at least half of its input comes through a card.
///
/// Thread: its shard's.
class PollPolicy {
 public:
  static constexpr uint64_t kWindowNs = 10'000'000;

  void OnCardInput(uint64_t bytes) { card_bytes_ += bytes; }

  bool WindowEnds(uint64_t now_ns) const { return now_ns - begin_ns_ >= kWindowNs; }
  /// Ends the window. `received_bytes` is the total of all connections since the start. A window
  /// without input changes nothing.
  void Judge(uint64_t now_ns, uint64_t received_bytes) {
    const uint64_t bytes = received_bytes - std::exchange(begin_bytes_, received_bytes);
    if (bytes != 0) polls_ = 2 * card_bytes_ >= bytes;
    card_bytes_ = 0;
    begin_ns_ = now_ns;
  }
  bool polls() const { return polls_; }

 private:
  uint64_t begin_ns_ = 0;
  uint64_t begin_bytes_ = 0;
  uint64_t card_bytes_ = 0;
  bool polls_ = false;
};

}  // namespace martlet::shard
