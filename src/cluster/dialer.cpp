#include "cluster/dialer.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"
#include "cluster/dialing.h"
#include "cluster/route_url.h"

namespace martlet::cluster {
namespace {

using base::GoQuote;
using base::LogLevel;

constexpr uint64_t kRetryDelayMinMs = 1000;
constexpr uint64_t kRetryDelayMaxMs = 30'000;
// Gossip may not make us dial without end.
constexpr size_t kLoopsMax = 1024;

void Say(LogLevel level, std::string text, Dialer::Actions& out) {
  out.emplace_back(LogLine{.level = level, .link = 0, .text = std::move(text)});
}

std::string InSmallLetters(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  });
  return text;
}

}  // namespace

std::string Dialer::Key(const base::Url& url, const std::string& account) {
  return InSmallLetters(url.host) + ' ' + account;
}

bool Dialer::Start(Target target, uint64_t delay_ms, uint64_t now_ms, Actions& out) {
  const std::string key = Key(target.url, target.account);
  if (!target.configured && loops_.size() >= kLoopsMax && !loops_.contains(key)) return false;
  const auto [at, fresh] = loops_.try_emplace(key);
  Loop& loop = at->second;
  // After a reload, the loop may have the same address with the previous login.
  const bool is_current = loop.target.configured && IsConfigured(loop.target.url);
  if (fresh || (target.configured && !is_current)) {
    loop.target = std::move(target);
  } else {
    if (target.gossip_mode == proto::kGossipOverride) loop.target.gossip_mode = target.gossip_mode;
    // Gossip may name the successor of the server that a late redial is looking for.
    if (!target.sought.empty() && (!target.told_by.empty() || loop.target.told_by.empty())) {
      loop.target.sought = target.sought;
      loop.target.told_by = target.told_by;
    }
    loop.target.left &= target.left;
  }
  if (loop.dial != 0) return false;
  if (suspended_) delay_ms = 0;
  if (!fresh && loop.due_ms <= now_ms + delay_ms) return false;
  if (delay_ms == 0 && !suspended_) {
    Try(at, now_ms, out);
  } else {
    Wait(at, delay_ms, now_ms);
  }
  return fresh;
}

void Dialer::Try(Loops::iterator at, uint64_t now_ms, Actions& out) {
  waiting_.Clear(at->first);
  Loop& loop = at->second;
  if (!IsAllowed(loop.target, out)) return End(at);
  loop.dial = ++last_dial_;
  loop.began_ms = now_ms;
  dials_.emplace(loop.dial, at->first);
  const std::optional<uint16_t> port = PortOf(loop.target.url);
  if (!port) {
    return Fail(at, "address " + loop.target.url.host + ": missing port in address", now_ms, out);
  }
  const std::string host = loop.target.url.hostname();
  // An address is dialled as it stands; what is behind it shows in the INFO.
  if (IsNumeric(host)) return ConnectTo(at, Endpoint{.ip = host, .port = *port}, out);
  out.emplace_back(Resolve{.dial = loop.dial, .host = host, .port = *port});
}

bool Dialer::IsAllowed(const Target& target, Actions& out) const {
  if (!target.configured) return true;
  const std::string url = GoQuote(target.url.Redacted());
  if (!IsConfigured(target.url)) {
    Say(LogLevel::kDebug,
        "Not attempting to connect to explicit route " + url +
            ", no longer part of configured routes",
        out);
    return false;
  }
  if (!target.account.empty() && !dedicated_.contains(target.account)) {
    Say(LogLevel::kDebug,
        "Not attempting to connect to route " + url + " for account " + GoQuote(target.account) +
            ", no longer a per-account route",
        out);
    return false;
  }
  return true;
}

void Dialer::ConnectTo(Loops::iterator at, Endpoint to, Actions& out) {
  Loop& loop = at->second;
  loop.to = std::move(to);
  Say(LogLevel::kDebug,
      "Trying to connect to route on " + loop.target.url.host + " (" +
          JoinHostPort(loop.to.ip, loop.to.port) + ")",
      out);
  out.emplace_back(Connect{.dial = loop.dial, .to = loop.to, .host = loop.target.url.hostname()});
}

void Dialer::OnResolved(const Resolved& event, uint64_t now_ms, Actions& out) {
  const auto at = Find(event.dial);
  if (at == loops_.end()) return;
  const std::string failure = LookUpFailure(event, at->second.target.url.hostname());
  if (!failure.empty()) return Fail(at, failure, now_ms, out);
  if (at->second.target.configured) RememberAddresses(at->second.target.url, event.addresses);
  std::vector<Endpoint> others;
  for (const Endpoint& address : event.addresses) {
    if (!IsOwn(address)) others.push_back(address);
  }
  if (others.empty()) return LookAgain(at, now_ms);
  if (std::exchange(at->second.leads_here, false)) at->second.delay_ms = kRetryDelayMinMs;
  ConnectTo(at, ChooseAddress(others, random_), out);
}

void Dialer::RememberAddresses(const base::Url& url, const std::vector<Endpoint>& addresses) {
  std::erase_if(addresses_, [&](const auto& known) {
    return known.first == url.host ||
           std::ranges::count(settings_.routes, known.first, &base::Url::host) == 0;
  });
  for (const Endpoint& address : addresses) addresses_[url.host].push_back(address.ip);
}

bool Dialer::HasAddress(const base::Url& url, const std::string& ip) const {
  if (!IsConfigured(url)) return false;
  const auto known = addresses_.find(url.host);
  return known == addresses_.end() ? url.hostname() == ip
                                   : std::ranges::count(known->second, ip) != 0;
}

/// A route to ourselves, and nothing to say about. But where servers come and go the name may mean
/// another member in a moment, which the reference never finds out.
void Dialer::LookAgain(Loops::iterator at, uint64_t now_ms) {
  Loop& loop = at->second;
  if (!loop.target.configured) return End(at);
  dials_.erase(loop.dial);
  loop.dial = 0;
  if (!std::exchange(loop.leads_here, true)) loop.delay_ms = kRetryDelayMinMs;
  Wait(at, loop.delay_ms, now_ms);
  loop.delay_ms = std::min(loop.delay_ms * 2, kRetryDelayMaxMs);
}

bool Dialer::LeadsHere(const base::Url& url) const {
  const auto at = loops_.find(Key(url, ""));
  return at != loops_.end() && at->second.leads_here;
}

bool Dialer::IsOwnRoute(const base::Url& url) const {
  const std::optional<uint16_t> port = PortOf(url);
  // Another server may have the same port on another address of this host.
  const bool listens = base::IsWildcardHost(settings_.host) || settings_.host == url.hostname();
  return LeadsHere(url) || (port && listens && IsOwn({.ip = url.hostname(), .port = *port}));
}

bool Dialer::IsOwn(const Endpoint& address) const {
  const bool own_port = address.port == settings_.port ||
                        (settings_.advertise_port != 0 && address.port == settings_.advertise_port);
  return own_port && std::find(settings_.own_ips.begin(), settings_.own_ips.end(), address.ip) !=
                         settings_.own_ips.end();
}

std::optional<Dialer::Reached> Dialer::OnDialed(DialId dial) {
  const auto at = Find(dial);
  if (at == loops_.end()) return std::nullopt;
  Reached reached{.target = std::move(at->second.target), .remote = std::move(at->second.to)};
  End(at);
  return reached;
}

void Dialer::OnDialFailed(const DialFailed& event, uint64_t now_ms, Actions& out) {
  const auto at = Find(event.dial);
  if (at != loops_.end()) Fail(at, event.error, now_ms, out);
}

void Dialer::Fail(Loops::iterator at, const std::string& error, uint64_t now_ms, Actions& out) {
  Loop& loop = at->second;
  dials_.erase(loop.dial);
  loop.dial = 0;
  ++loop.failures;
  failures_.push_back({loop.target, error});
  Say(ToBeReported(loop) ? LogLevel::kError : LogLevel::kDebug,
      "Error trying to connect to route (attempt " + std::to_string(loop.failures) + "): " + error,
      out);
  const uint64_t took_ms = now_ms - loop.began_ms;
  const auto retries = static_cast<uint64_t>(std::max<int64_t>(0, settings_.connect_retries));
  if (!loop.target.configured && loop.failures > retries) {
    // Nobody listens where the peer had said goodbye: it is gone for good.
    const bool gone = loop.target.left && error.find("refused") != error.npos;
    if (!gone) given_up_.push_back({loop.target, took_ms});
    return End(at);
  }
  // What the attempt took counts: a network that is back must not wait for us longer than one
  // delay, and an attempt that times out took a second (the reference waits another one then).
  Wait(at, loop.delay_ms - std::min(loop.delay_ms, took_ms), now_ms);
  if (settings_.connect_backoff) loop.delay_ms = std::min(loop.delay_ms * 2, kRetryDelayMaxMs);
}

bool Dialer::ToBeReported(const Loop& loop) const {
  return !loop.target.quiet &&
         IsFailureReported(loop.failures, loop.target.first ? settings_.connect_error_reports
                                                            : settings_.reconnect_error_reports);
}

void Dialer::Wait(Loops::iterator at, uint64_t delay_ms, uint64_t now_ms) {
  at->second.due_ms = now_ms + delay_ms;
  waiting_.Set(at->first, at->second.due_ms);
}

void Dialer::OnTimer(uint64_t now_ms, Actions& out) {
  while (const std::optional<std::string> key = waiting_.TakeDue(now_ms)) {
    const auto at = loops_.find(*key);
    if (at != loops_.end()) Try(at, now_ms, out);
  }
}

void Dialer::ForgetGossip(Actions& out) {
  for (auto at = loops_.begin(); at != loops_.end();) {
    const auto loop = at++;
    if (loop->second.target.configured) continue;
    if (loop->second.dial != 0) out.emplace_back(Abandon{.dial = loop->second.dial});
    End(loop);
  }
}

void Dialer::Stop(Actions& out) {
  for (const auto& [dial, key] : dials_) out.emplace_back(Abandon{.dial = dial});
  loops_.clear();
  dials_.clear();
  waiting_.ClearAll();
  given_up_.clear();
}

bool Dialer::IsConfigured(const base::Url& url) const {
  return std::any_of(settings_.routes.begin(), settings_.routes.end(),
                     [&](const base::Url& route) { return SameUrl(route, url); });
}

void Dialer::End(Loops::iterator at) {
  dials_.erase(at->second.dial);
  waiting_.Clear(at->first);
  loops_.erase(at);
}

Dialer::Loops::iterator Dialer::Find(DialId dial) {
  const auto found = dials_.find(dial);
  return found == dials_.end() ? loops_.end() : loops_.find(found->second);
}

// An upgrade -------------------------------------------------------------------------------------

void ExportTarget(const Target& target, handover::Writer& out) {
  const handover::Writer::Group group(out);
  ExportUrl(target.url, out);
  out.Flag(target.configured);
  out.Text(target.account);
  out.Signed(target.gossip_mode);
  out.Flag(target.first);
  out.Flag(target.quiet);
  out.Flag(target.left);
  out.Number(target.early_ends);
  out.Text(target.sought);
  out.Text(target.told_by);
}

Target ImportTarget(handover::Reader& in) {
  handover::Reader fields = in.Group();
  return {.url = ImportUrl(fields),
          .configured = fields.Flag(),
          .account = std::string(fields.Text()),
          .gossip_mode = fields.Signed(),
          .first = fields.Flag(),
          .quiet = fields.Flag(),
          .left = fields.Flag(),
          .early_ends = fields.Number(),
          .sought = std::string(fields.Text()),
          .told_by = std::string(fields.Text())};
}

void Dialer::Suspend(uint64_t now_ms, Actions& out) {
  suspended_ = true;
  for (const auto& [dial, key] : std::exchange(dials_, {})) {
    out.emplace_back(Abandon{.dial = dial});
    const auto at = loops_.find(key);
    at->second.dial = 0;
    Wait(at, 0, now_ms);
  }
}

void Dialer::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto& [key, loop] : loops_) {
    const handover::Writer::Group one(out);
    ExportTarget(loop.target, out);
    out.Number(loop.failures);
    out.Number(loop.delay_ms);
    out.Flag(loop.leads_here);
    out.Number(loop.due_ms);
  }
}

void Dialer::Import(handover::Reader& in, const TimeShift& times) {
  suspended_ = true;
  for (handover::Reader loops = in.Group(); loops.more();) {
    handover::Reader fields = loops.Group();
    Target target = ImportTarget(fields);
    const std::string key = Key(target.url, target.account);
    Loop& loop = loops_[key];
    loop.target = std::move(target);
    loop.failures = fields.Number();
    loop.delay_ms = std::clamp(fields.Number(), kRetryDelayMinMs, kRetryDelayMaxMs);
    loop.leads_here = fields.Flag();
    loop.due_ms = times.Read(fields);
    waiting_.Set(key, loop.due_ms);
  }
}

void Dialer::ExportAddresses(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto& [host, ips] : addresses_) {
    out.Text(host);
    out.Texts(ips);
  }
}

void Dialer::ImportAddresses(handover::Reader& in) {
  for (handover::Reader hosts = in.Group(); hosts.more();) {
    const std::string host(hosts.Text());
    addresses_[host] = hosts.Texts();
  }
}

}  // namespace martlet::cluster
