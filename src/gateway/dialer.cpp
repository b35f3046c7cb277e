#include "gateway/dialer.h"

#include <algorithm>
#include <utility>

#include "cluster/dialing.h"
#include "cluster/route_url.h"

namespace martlet::gateway {
namespace {

constexpr uint64_t kRoundDelayMs = 1000;
constexpr uint64_t kRoundDelayMaxMs = 30'000;
// Whatever peers say, rounds begin no closer together.
constexpr uint64_t kRoundGapMs = 250;
// Those who have lost the same server do not all come to the next one at the same moment.
constexpr uint32_t kRedialSpreadMs = 100;
constexpr uint64_t kDormantMs = uint64_t{24} * 3600 * 1000;

std::string Describe(const Remote& remote) {
  return (remote.is_configured ? "explicit gateway " : "implicit gateway ") + Quoted(remote.name) +
         " (" + remote.url.host + ")";
}

std::string DescribeAttempt(const Remote& remote) {
  return Describe(remote) + " at " + cluster::JoinHostPort(remote.to.ip, remote.to.port) +
         " (attempt " + std::to_string(remote.rounds) + ")";
}

}  // namespace

void Dialer::Plan(Remote& remote, uint64_t delay_ms) {
  if (stopped_ || remote.dial != 0 || remote.outbound != 0) return;
  const uint64_t at_ms = core_.now_ms + delay_ms;
  if (!rounds_.IsSet(remote.name) || rounds_.at(remote.name) > at_ms)
    rounds_.Set(remote.name, at_ms);
}

void Dialer::Wake(Remote& remote) {
  const uint64_t since_ms = remote.rounds == 0 ? kRoundGapMs : core_.now_ms - remote.round_began_ms;
  if (std::exchange(remote.is_dormant, false)) remote.rounds = 1;
  Plan(remote, kRoundGapMs - std::min(kRoundGapMs, since_ms));
}

void Dialer::Forget(Remote& remote) {
  if (remote.dial != 0) core_.Do(cluster::Abandon{remote.dial});
  dials_.erase(remote.dial);
  rounds_.Clear(remote.name);
  core_.streams_changed = true;
  core_.remotes.erase(core_.remotes.find(remote.name));
}

void Dialer::Restart(Remote& remote) {
  if (remote.dial != 0) core_.Do(cluster::Abandon{remote.dial});
  EndAttempt(remote.dial);
  remote.round.clear();
  Plan(remote, 0);
}

void Dialer::Stop() {
  stopped_ = true;
  rounds_.ClearAll();
  while (!dials_.empty()) {
    core_.Do(cluster::Abandon{dials_.begin()->first});
    EndAttempt(dials_.begin()->first);
  }
}

void Dialer::OnTimer() {
  while (const auto name = rounds_.TakeDue(core_.now_ms)) BeginRound(core_.remotes.at(*name));
}

void Dialer::BeginRound(Remote& remote) {
  ++remote.rounds;
  remote.round_began_ms = core_.now_ms;
  std::vector<base::Url>& urls = remote.round = remote.Urls();
  for (auto left = static_cast<uint32_t>(urls.size()); left > 1; --left)
    std::swap(urls[left - 1], urls[random_.Below(left)]);
  TryNext(remote);
}

void Dialer::TryNext(Remote& remote) {
  if (stopped_) return;
  if (remote.round.empty()) return EndRound(remote);
  remote.url = std::move(remote.round.back());
  remote.round.pop_back();
  remote.dial = ++last_dial_;
  dials_.emplace(remote.dial, remote.name);
  const std::string host = remote.url.hostname();
  const uint16_t port = cluster::PortOf(remote.url).value_or(0);
  if (cluster::IsNumeric(host)) return ConnectTo(remote, {host, port});
  core_.Do(cluster::Resolve{.dial = remote.dial, .host = host, .port = port});
}

void Dialer::OnResolved(const cluster::Resolved& event) {
  const auto found = dials_.find(event.dial);
  if (found == dials_.end()) return;
  Remote& remote = core_.remotes.at(found->second);
  std::string failure = cluster::LookUpFailure(event, remote.url.hostname());
  if (failure.empty()) return ConnectTo(remote, cluster::ChooseAddress(event.addresses, random_));
  EndAttempt(event.dial);
  Report(remote, base::LogLevel::kError,
         "Error getting IP for " + Describe(remote) + ": " + failure);
  remote.error = std::move(failure);
  TryNext(remote);
}

void Dialer::ConnectTo(Remote& remote, cluster::Endpoint to) {
  remote.to = std::move(to);
  Report(remote, base::LogLevel::kInfo, "Connecting to " + DescribeAttempt(remote));
  core_.Do(cluster::Connect{.dial = remote.dial, .to = remote.to, .host = remote.url.hostname()});
}

void Dialer::OnDialFailed(const cluster::DialFailed& event) {
  Remote* const remote = EndAttempt(event.dial);
  if (remote == nullptr) return;
  Report(*remote, base::LogLevel::kError,
         "Error connecting to " + DescribeAttempt(*remote) + ": " + event.error);
  remote->error = event.error;
  TryNext(*remote);
}

const Remote* Dialer::OfDial(cluster::DialId dial) const {
  const auto found = dials_.find(dial);
  return found == dials_.end() ? nullptr : &core_.remotes.at(found->second);
}

Remote* Dialer::OnDialed(const cluster::Dialed& event) {
  Remote* const remote = EndAttempt(event.dial);
  if (remote != nullptr) remote->outbound = event.link;
  return remote;
}

Remote* Dialer::EndAttempt(cluster::DialId dial) {
  const auto attempt = dials_.extract(dial);
  if (!attempt) return nullptr;
  Remote& remote = core_.remotes.at(attempt.mapped());
  remote.dial = 0;
  return &remote;
}

void Dialer::OnClosed(const Link& link) {
  Remote* const remote = core_.FindRemote(link.cluster);
  if (remote == nullptr || remote->outbound != link.id) return;
  remote->outbound = 0;
  remote->error = link.error;
  remote->ended_early = !link.has_lasted;
  remote->was_rejected = link.was_rejected;
  if (!link.has_lasted) return TryNext(*remote);
  remote->is_first = false;
  remote->rounds = 0;
  Plan(*remote, random_.Below(kRedialSpreadMs));
}

void Dialer::EndRound(Remote& remote) {
  const auto retries = static_cast<uint64_t>(std::max<int64_t>(0, core_.options().connect_retries));
  if (!remote.is_configured && remote.inbound.empty() && remote.rounds > retries) {
    const bool is_hopeless =
        remote.discovered.empty() || core_.now_ms - remote.down_since_ms > kDormantMs;
    if (is_hopeless) return Forget(remote);
    remote.is_dormant = remote.is_untold = true;
  }
  // What the round took counts, so that a network that is back does not wait for a further delay.
  const uint64_t delay_ms = DelayMs(remote);
  Plan(remote, delay_ms - std::min(delay_ms - 1, core_.now_ms - remote.round_began_ms));
}

uint64_t Dialer::DelayMs(const Remote& remote) const {
  if (remote.is_dormant && remote.was_rejected) return kRoundDelayMaxMs;
  if (remote.is_dormant)
    return std::clamp((core_.now_ms - remote.down_since_ms) / 4, kRoundDelayMs, kRoundDelayMaxMs);
  if (!core_.options().connect_backoff) return kRoundDelayMs;
  const uint64_t doublings = std::clamp<uint64_t>(remote.rounds, 1, 6) - 1;
  return std::min(kRoundDelayMs << doublings, kRoundDelayMaxMs);
}

void Dialer::Report(const Remote& remote, base::LogLevel level, std::string text) {
  const Settings& settings = core_.settings;
  const int64_t every =
      remote.is_first ? settings.connect_error_reports : settings.reconnect_error_reports;
  const bool is_reported = !remote.is_dormant && cluster::IsFailureReported(remote.rounds, every);
  core_.Say(is_reported ? level : base::LogLevel::kDebug, 0, std::move(text));
}

}  // namespace martlet::gateway
