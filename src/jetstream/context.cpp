#include "jetstream/context.h"

#include <algorithm>
#include <cstdlib>

#include "auth/nkey.h"

namespace martlet::jetstream {

void Context::ArmAt(base::Timer& timer, int64_t at_ns) {
  constexpr int64_t kLongestNs = kSecondNs * 3600 * 24 * 365 * 50;  // within the wheel's range
  const int64_t wait_ns = std::clamp<int64_t>(After(at_ns, -now()), 1, kLongestNs);
  timers.Arm(timer, static_cast<uint64_t>((wait_ns + kMillisecondNs - 1) / kMillisecondNs));
}

bool Context::HasDiskRoom(uint64_t bytes) {
  constexpr uint64_t kReservedBytes = uint64_t{16} << 20U;
  constexpr int64_t kCheckedEveryNs = 100'000'000;
  unchecked_bytes_ += bytes;
  if (disk != nullptr && (unchecked_bytes_ > kReservedBytes / 16 ||
                          std::abs(now() - room_checked_ns_) > kCheckedEveryNs)) {
    unchecked_bytes_ = 0;
    room_checked_ns_ = now();
    has_room_ = disk->FreeBytes() > kReservedBytes + bytes;
  }
  return has_room_;
}

std::string Context::NewId() { return auth::NewNuid(); }

Inlet::Inlet(Context& context, AccountId account, std::string_view subject, Handler handler)
    : context_(context) {
  // A stored stream may have such a subject. Nobody can publish to it, and a route would misread
  // it.
  if (subject::BreaksControlLine(subject)) return;
  subscription_ = context.host.Subscribe(account, subject);
  context_.handlers.emplace(subscription_, handler);
}

Inlet::~Inlet() {
  context_.handlers.erase(subscription_);
  context_.host.Unsubscribe(subscription_);
}

}  // namespace martlet::jetstream
