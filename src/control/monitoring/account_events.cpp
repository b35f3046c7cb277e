#include "control/monitoring/account_events.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace martlet::control {

void AccountEvents::Start() {
  if (!repeat_timer_.armed()) timers_.Arm(repeat_timer_, kRepeatMs);
}

void AccountEvents::Stop() {
  gap_timer_.Disarm();
  repeat_timer_.Disarm();
  inquiries_.Forget(*this);
}

void AccountEvents::OnChanged(delivery::Account& account) {
  changed_.insert(&account);
  if (!gap_timer_.armed()) Walk();
}

void AccountEvents::OnRepeatTimer() {
  Start();
  repeats_ = true;
  if (!gap_timer_.armed()) Walk();
}

void AccountEvents::Walk() {
  if (walks_ || is_suspended_ || (changed_.empty() && due_.empty() && !repeats_)) return;
  walks_ = true;
  for (delivery::Account* const account : std::exchange(changed_, {})) {
    account->clients_changed.store(false);
    due_.insert(account->name);
  }
  inquiries_.Summarize(
      *this, [this](const monitor::Summary& summary, const monitor::ServerSnapshot& server) {
        for (const auto& [name, sum] : summary.accounts) {
          if (repeats_ && sum.total_connections() > 0 && name != subject::kGlobalAccountName)
            due_.emplace(name);
        }
        repeats_ = false;
        for (const std::string& name : std::exchange(due_, {})) {
          if (server.accounts.contains(name)) publish_(name, summary, server);
        }
        return monitor::NoAnswer();
      });
}

void AccountEvents::Respond(http::Response /*response*/) {
  walks_ = false;
  timers_.Arm(gap_timer_, kGapMs);
}

void AccountEvents::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  std::vector<std::string> names(due_.begin(), due_.end());
  for (const delivery::Account* const account : changed_) names.push_back(account->name);
  out.Texts(names);
  out.Flag(repeats_);
  out.Number(repeat_timer_.armed() ? timers_.Left(repeat_timer_) : kRepeatMs);
}

void AccountEvents::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  for (const std::string& name : fields.Texts()) due_.insert(name);
  repeats_ = fields.Flag();
  const uint64_t left_ms = std::min(fields.Number(), kRepeatMs);
  if (repeat_timer_.armed()) timers_.Arm(repeat_timer_, left_ms);
  if (repeats_ || !due_.empty()) timers_.Arm(gap_timer_, kGapMs);
}

}  // namespace martlet::control
