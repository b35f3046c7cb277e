#include "jetstream/context.h"

#include <algorithm>
#include <utility>

namespace martlet::jetstream {

void Timer::OnDue() {
  timers_->due_.Add(due_);
  timers_->context_.WantWork();
}

Context::Context(EngineContext& its_engine, std::string its_account, std::string its_name)
    : account_name(std::move(its_account)), name(std::move(its_name)), engine(its_engine) {}

bool Context::is_current() const {
  const base::Fiber* const fiber = base::Fiber::Current();
  return fiber != nullptr && fiber->owner() == this;
}

void Context::ArmAt(Timer& timer, int64_t at_ns) {
  constexpr int64_t kLongestNs = kSecondNs * 3600 * 24 * 365 * 50;  // within the wheel's range
  const int64_t wait_ns = std::clamp<int64_t>(After(at_ns, -now()), 1, kLongestNs);
  timers.Arm(timer, static_cast<uint64_t>((wait_ns + kMillisecondNs - 1) / kMillisecondNs));
}

bool Context::AwaitsLink(std::shared_ptr<LinkSender>& sender, Timer& wake, AccountId account,
                         std::string_view subject, int64_t bytes) {
  if (sender == nullptr) sender = std::make_shared<LinkSender>(LinkSender{timers, wake});
  if (engine.link_turns.Admit(sender, account, subject, bytes, is_ahead_of_links())) return false;
  timers.Arm(wake, LinkTurns::kRecheckMs);
  return true;
}

std::string Context::NewId() { return host.NewId(); }

Inlet::Inlet(EngineContext& engine, AccountId account, std::string_view subject,
             EngineContext::Receiver receiver)
    : engine_(engine) {
  // A stored stream may have such a subject. Nobody can publish to it, and a route would misread
  // it.
  if (subject::BreaksControlLine(subject)) return;
  if (auto* const prepared =
          receiver.context != nullptr && !receiver.is_shared && !receiver.is_client
              ? receiver.context->prepared_inlets
              : nullptr) {
    if (const auto found = prepared->find(subject); found != prepared->end()) {
      subscription_ = std::exchange(found->second.subscription_, 0);
      prepared->erase(found);
      engine.receivers.insert_or_assign(subscription_, receiver);
      return;
    }
  }
  subscription_ = receiver.is_shared   ? engine.host.SubscribeInGroup(account, subject)
                  : receiver.is_client ? engine.host.SubscribeAsClient(account, subject)
                                       : engine.host.Subscribe(account, subject);
  engine.receivers.emplace(subscription_, receiver);
}

void Inlet::Redirect(Handler handler) {
  if (subscription_ != 0) engine_.receivers.at(subscription_).handler = handler;
}

Inlet::~Inlet() {
  if (subscription_ == 0) return;
  engine_.receivers.erase(subscription_);
  engine_.host.Unsubscribe(subscription_);
}

}  // namespace martlet::jetstream
