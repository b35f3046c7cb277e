// Which question a PONG answers.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include "handover/fields.h"

namespace martlet::session {

/// PONGs arrive in the order of the PINGs, some of which are sent for a requester. Pure.
class AwaitedPongs {
 public:
  /// A PING without a requester.
  void OnPingSent() { ++sent_; }
  /// A PING sent for the requester identified by `asker`.
  void OnPingSent(uint64_t asker) { awaited_.push_back({++sent_, asker}); }

  /// The numbers of the last PING, and of the last one that was answered.
  uint64_t sent() const { return sent_; }
  uint64_t answered() const { return got_; }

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

  void Export(handover::Writer& out) const {
    const handover::Writer::Group group(out);
    out.Number(sent_);
    out.Number(got_);
    const handover::Writer::Group all(out);
    for (const Awaited& awaited : awaited_) {
      out.Number(awaited.ping);
      out.Number(awaited.asker);
    }
  }
  void Import(handover::Reader& in) {
    handover::Reader fields = in.Group();
    sent_ = fields.Number();
    got_ = fields.Number();
    for (handover::Reader all = fields.Group(); all.more();) {
      const uint64_t ping = all.Number(sent_);
      awaited_.push_back({ping, all.Number()});
    }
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
