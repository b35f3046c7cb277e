// Which question a PONG answers.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

namespace martlet::session {

/// PONGs arrive in the order of the PINGs, some of which are sent for a requester. Pure.
class AwaitedPongs {
 public:
  /// A PING without a requester.
  void OnPingSent() { ++sent_; }
  /// A PING sent for the requester identified by `asker`.
  void OnPingSent(uint64_t asker) { awaited_.push_back({++sent_, asker}); }

  /// Calls `answer(asker)` for each request that this PONG answers.
  template <class Answer>
  void OnPong(Answer&& answer) {
    ++got_;
    while (!awaited_.empty() && awaited_.front().ping <= got_) {
      const uint64_t asker = awaited_.front().asker;
      awaited_.pop_front();
      answer(asker);
    }
  }
  /// No more PONGs will arrive.
  template <class Drop>
  void Clear(Drop&& drop) {
    for (const Awaited& awaited : std::exchange(awaited_, {})) drop(awaited.asker);
  }

 private:
  struct Awaited {
    uint64_t ping;  // its number
    uint64_t asker;
  };
  uint64_t sent_ = 0;
  uint64_t got_ = 0;
  std::deque<Awaited> awaited_;
};

}  // namespace martlet::session
