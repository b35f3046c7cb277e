#include "jetstream/context.h"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "auth/nkey.h"

namespace martlet::jetstream {

void Outbox::Send(const Outgoing& message) {
  if (open_) {
    host_.Publish(message);
    return;
  }
  Item item{.account = message.account, .is_copy = message.is_copy, .sizes = {}};
  size_t part = 0;
  for (const std::string_view text :
       {message.subject, message.shown_subject, message.reply, message.headers, message.body}) {
    text_.append(text);
    item.sizes[part++] = static_cast<uint32_t>(text.size());
  }
  items_.push_back(item);
}

void Outbox::Open(std::string_view refusal) {
  open_ = true;
  // What is published may come back as a message to a stream, but not in here.
  const std::string text = std::exchange(text_, {});
  std::string_view rest = text;
  for (const Item& item : std::exchange(items_, {})) {
    std::array<std::string_view, 5> parts;
    for (size_t i = 0; i < parts.size(); ++i) {
      parts[i] = rest.substr(0, item.sizes[i]);
      rest.remove_prefix(item.sizes[i]);
    }
    if (refusal.empty()) {
      host_.Publish({item.account, parts[0], parts[1], parts[2], parts[3], parts[4]});
    } else if (!item.is_copy && !parts[0].starts_with("$JS.EVENT.")) {
      host_.Publish({.account = item.account, .subject = parts[0], .body = refusal});
    }
  }
}

void Context::ArmAt(base::Timer& timer, int64_t at_ns) {
  constexpr int64_t kNsInMs = 1'000'000;
  const int64_t wait_ms = (at_ns - now() + kNsInMs - 1) / kNsInMs;
  timers.Arm(timer, static_cast<uint64_t>(std::max<int64_t>(wait_ms, 1)));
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
    : context_(context), subscription_(context.host.Subscribe(account, subject)) {
  context_.handlers.emplace(subscription_, handler);
}

Inlet::~Inlet() {
  context_.handlers.erase(subscription_);
  context_.host.Unsubscribe(subscription_);
}

}  // namespace martlet::jetstream
