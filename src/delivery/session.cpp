#include "delivery/session.h"

#include <string>
#include <vector>

#include "base/go_text.h"

namespace martlet::delivery {

void Session::OnWriteDeadline(size_t chunks, size_t bytes) {
  Log(base::LogLevel::kInfo, "Slow Consumer Detected: WriteDeadline of " +
                                 base::GoDuration(write_limit().deadline) + " exceeded with " +
                                 std::to_string(chunks) + " chunks of " + std::to_string(bytes) +
                                 " total bytes.");
  slow_count().Add();
  Close(CloseReason::kSlowConsumerWriteDeadline);
}

void Session::CloseAsSlow(std::string_view limit, uint64_t bytes_max) {
  Log(base::LogLevel::kInfo, "Slow Consumer Detected: " + std::string(limit) + " of " +
                                 std::to_string(bytes_max) + " Exceeded");
  slow_count().Add();
  ++core_.slow_outputs;
  Close(CloseReason::kSlowConsumerPendingBytes);
}

void Session::DropOutput() {
  outbound_.Clear();
  if (closing_ && close_reason_ == CloseReason::kSlowConsumerPendingBytes) --core_.slow_outputs;
}

void Session::PauseForRings() {
  if ((waits_ & static_cast<uint8_t>(Wait::kRings)) != 0) return;
  core_.waiting_for_rings.push_back(this);
  Pause(Wait::kRings);
}

void Session::ForgetRings() { std::erase(core_.waiting_for_rings, this); }

}  // namespace martlet::delivery
