#include "control/lame_duck.h"

#include <algorithm>

namespace martlet::control {

void LameDuck::Begin(std::chrono::nanoseconds grace) {
  begun_ = true;
  timers_.Arm(grace_timer_, static_cast<uint64_t>(grace / std::chrono::milliseconds(1)));
}

void LameDuck::Cancel() {
  grace_timer_.Disarm();
  close_timer_.Disarm();
}

void LameDuck::OnGraceOver() {
  left_ = handlers_.grace_over();
  CloseBatch();
}

// Takes from the fullest shard each time, so that all of them empty at the same rate.
void LameDuck::CloseBatch() {
  std::vector<int64_t>& clients = left_.clients;
  for (int64_t i = 0; i < left_.pace.batch; ++i) {
    const auto fullest = std::max_element(clients.begin(), clients.end());
    if (*fullest <= 0) break;
    --*fullest;
    handlers_.close_one(static_cast<unsigned>(fullest - clients.begin()));
  }
  if (*std::max_element(clients.begin(), clients.end()) <= 0) return handlers_.finished();
  const auto pause_ms = static_cast<uint64_t>(left_.pace.pause / std::chrono::milliseconds(1));
  const auto half = static_cast<uint32_t>(std::max<uint64_t>(1, pause_ms / 2));
  timers_.Arm(close_timer_, half + random_.Below(half));
}

}  // namespace martlet::control
