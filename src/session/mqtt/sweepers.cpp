#include "session/mqtt/sweepers.h"

#include <algorithm>

#include "session/mqtt/import_spool.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/sweeper.h"

namespace martlet::session {

Sweepers::Sweepers(MqttService& service) : service_(service) {
  Watch(subject::kGlobalAccount);
  service.context().versions.ForEach([this](const accounts::Version& one) { Watch(one.id); });
}

Sweepers::~Sweepers() = default;

void Sweepers::OnAccountsChanged(const accounts::Changes& changes) {
  for (const accounts::Change& change : changes)
    change.version != nullptr ? Watch(change.id) : void(accounts_.erase(change.id));
  // An importer may be loaded after its exporter.
  for (const accounts::Change& change : changes) {
    if (change.version == nullptr || change.version->routing == nullptr) continue;
    if (!change.version->routing->services.empty()) ScanSpool(change.id);
    for (const accounts::LinkPointer& link : change.version->routing->streams)
      ScanSpool(link->exporter());
  }
}

void Sweepers::ScanSpool(AccountId exporter) {
  const auto found = accounts_.find(exporter);
  if (found != accounts_.end() && found->second.sweeper != nullptr &&
      service_.importers().HasAny(exporter))
    service_.SpoolOf(exporter).Scan();
}

void Sweepers::Watch(AccountId account) {
  constexpr uint64_t kFirstMs = 500;
  constexpr uint64_t kSoughtMs = 600'000;
  ShardContext& context = service_.context();
  if (accounts_.contains(account) ||
      context.accounts[account].name == context.options->system_account)
    return;
  Watched& watched = accounts_[account];
  service_.bus().Open(watched.wake_ups, account, MqttAccount::kSweepSubject,
                      [this, account](const BusMessage&) { Wake(account); });
  watched.sought_until_ms = context.timers.now() + kSoughtMs;
  sought_.push_back(account);
  interval_ms_ = kFirstMs;
  if (!timer_.armed() || context.timers.Left(timer_) > kFirstMs)
    context.timers.Arm(timer_, kFirstMs);
}

void Sweepers::Wake(AccountId account) {
  std::unique_ptr<Sweeper>& sweeper = accounts_[account].sweeper;
  if (sweeper != nullptr) {
    sweeper->Read();
  } else {
    sweeper = std::make_unique<Sweeper>(service_.AccountOf(account));
  }
  ScanSpool(account);
}

void Sweepers::Seek() {
  constexpr uint64_t kLongestMs = 15'000;
  ShardContext& context = service_.context();
  std::erase_if(sought_, [&](AccountId account) {
    const auto found = accounts_.find(account);
    if (found == accounts_.end() || found->second.sweeper != nullptr) return true;
    const std::string subject =
        std::string(mqtt::kSessionPrefix) + MqttAccount::DomainToken(context, account) + "x";
    if (!service_.bus().HasInterest(account, subject, mqtt::kSessionPrefix))
      return context.timers.now() >= found->second.sought_until_ms;
    Wake(account);
    return true;
  });
  interval_ms_ = std::min(interval_ms_ * 3 / 2, kLongestMs);
  if (!sought_.empty()) context.timers.Arm(timer_, interval_ms_);
}

void Sweepers::Restart() {
  for (auto& [account, watched] : accounts_) {
    if (watched.sweeper == nullptr) continue;
    watched.sweeper.reset();
    Wake(account);
  }
}

}  // namespace martlet::session
