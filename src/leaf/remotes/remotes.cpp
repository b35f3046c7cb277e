#include "leaf/remotes/remotes.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/go_text.h"
#include "base/leaf_remote.h"
#include "cluster/dialing.h"
#include "cluster/exported_values.h"
#include "cluster/route_url.h"
#include "leaf/remotes/credentials.h"

namespace martlet::leaf {
namespace {

uint64_t WholeMs(std::chrono::nanoseconds time) {
  const int64_t ms = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  return static_cast<uint64_t>(std::max<int64_t>(0, ms));
}

// A link changes between the levels of S2 by itself. Whether it compresses at all is settled in its
// handshake.
bool NeedsHandshake(const std::string& mode, const std::string& wanted) {
  return mode != wanted && !(mode.starts_with("s2_") && wanted.starts_with("s2_"));
}

// On top of `reconnect`.
uint64_t DelayMsAfter(Refusal refusal) {
  switch (refusal) {
    case Refusal::kNone:
      return 0;
    case Refusal::kVersion:
      return 5000;
    case Refusal::kLoop:
    case Refusal::kSameCluster:
    case Refusal::kPermissions:
      break;
  }
  return 30'000;
}

// With a proxy, only the proxy needs to know the hub's name.
cluster::Resolve FirstHop(const LeafRemoteOptions& options, const base::Url& hub) {
  const base::Url url =
      options.proxy.url.empty() ? hub : base::ParseUrl(options.proxy.url).value_or(base::Url());
  const uint16_t usual = url.scheme == "https" ? 443 : 80;
  const uint16_t port = url.port().empty() ? usual : cluster::PortOf(url).value_or(0);
  return {.dial = 0, .host = url.hostname(), .port = port};
}

std::string OfFirstHop(const LeafRemoteOptions& options, const std::string& error) {
  return options.proxy.url.empty() ? error : "failed to connect to proxy: " + error;
}

}  // namespace

// Settings ---------------------------------------------------------------------------------------

void Remotes::Configure(const Options& options, uint64_t now_ms, Actions& out) {
  constexpr uint64_t kSystemAccountDelayMs = 250;  // routes come first
  const LeafOptions& leaf = options.leafnodes;
  reconnect_ms_ = std::max<uint64_t>(1, WholeMs(leaf.reconnect));
  dial_timeout_ms_ = WholeMs(leaf.dial_timeout);
  connect_error_reports_ = options.connect_error_reports;
  reconnect_error_reports_ = options.reconnect_error_reports;
  if (NeedsHandshake(compression_, leaf.compression)) accepted_.CloseAll(out);
  compression_ = leaf.compression;

  std::map<std::string, RemoteId> left;
  for (const auto& [id, remote] : remotes_) left.emplace(base::RemoteKey(*remote.options), id);
  order_.clear();
  for (const LeafRemoteOptions& wanted : leaf.remotes) {
    const auto known = left.extract(base::RemoteKey(wanted));
    const RemoteId id = known ? known.mapped() : ++last_remote_;
    Remote& remote = remotes_.try_emplace(id, id, wanted, random_).first->second;
    remote.index = order_.size();
    order_.push_back(id);
    remote.is_of_system_account =
        !wanted.account.empty() && wanted.account == options.system_account;
    const bool waits = options.cluster.port != 0 && remote.is_of_system_account;
    Update(remote, wanted, waits ? kSystemAccountDelayMs : 0, now_ms, out);
  }
  for (const auto& [key, id] : left) {
    Disable(remotes_.at(id), out);
    remotes_.erase(id);
  }
  OnTimer(now_ms, out);
}

void Remotes::Update(Remote& remote, const LeafRemoteOptions& wanted, uint64_t first_delay_ms,
                     uint64_t now_ms, Actions& out) {
  if (remote.options != nullptr && *remote.options == wanted) return;
  const auto before = std::exchange(remote.options, std::make_shared<LeafRemoteOptions>(wanted));
  if (wanted.disabled) return Disable(remote, out);
  if (before != nullptr && !before->disabled) {
    if (NeedsHandshake(before->compression, wanted.compression)) {
      Close(remote, CloseLink::Why::kRemoved, out);
    }
    return;
  }
  if (wanted.tls.insecure || wanted.proxy.tls.insecure) {
    Say(base::LogLevel::kWarning,
        "TLS certificate chain and hostname of solicited leafnodes will not be verified. DO NOT "
        "USE IN PRODUCTION!",
        out);
  }
  if (remote.is_of_system_account && !wanted.deny_exports.empty())
    Say(base::LogLevel::kInfo, "Remote for System Account uses restricted export permissions", out);
  if (remote.is_of_system_account && !wanted.deny_imports.empty())
    Say(base::LogLevel::kInfo, "Remote for System Account uses restricted import permissions", out);
  remote.is_first = true;
  remote.failures = 0;
  remote.down_since_ms = now_ms;
  remote.error.clear();
  // Else the end of the link from before it was disabled sets the timer.
  if (remote.link == 0) Wait(remote, now_ms + first_delay_ms);
}

void Remotes::Disable(Remote& remote, Actions& out) {
  if (remote.link != 0) removed_links_[remote.link] = base::LocalAccountOf(*remote.options);
  attempts_.Clear(remote.id);
  if (remote.dial != 0) out.emplace_back(cluster::Abandon{.dial = remote.dial});
  EndAttempt(remote);
  Close(remote, CloseLink::Why::kRemoved, out);
  remote.is_up = false;
  SetBarsLeaders(remote, false, out);
}

void Remotes::Close(Remote& remote, CloseLink::Why why, Actions& out) {
  if (remote.link == 0 || std::exchange(remote.is_closing, true)) return;
  out.emplace_back(CloseLink{.link = remote.link, .why = why});
}

void Remotes::Stop(Actions& out) {
  stopped_ = true;
  attempts_.ClearAll();
  migrations_.ClearAll();
  while (!dials_.empty()) {
    out.emplace_back(cluster::Abandon{.dial = dials_.begin()->first});
    EndAttempt(remotes_.at(dials_.begin()->second));
  }
}

// Attempts ---------------------------------------------------------------------------------------

void Remotes::OnTimer(uint64_t now_ms, Actions& out) {
  while (const auto id = attempts_.TakeDue(now_ms)) {
    Remote& remote = remotes_.at(*id);
    const auto is_of_account = [&](const auto& link) {
      return link.second == base::LocalAccountOf(*remote.options);
    };
    // Else PlanReplacements() sets the timer again.
    if (std::ranges::none_of(removed_links_, is_of_account)) Try(remote, out);
  }
  while (const auto id = migrations_.TakeDue(now_ms)) SetBarsLeaders(remotes_.at(*id), true, out);
}

uint64_t Remotes::NextTimer() const { return std::min(attempts_.next(), migrations_.next()); }

void Remotes::Try(Remote& remote, Actions& out) {
  remote.dial = ++last_dial_;
  dials_.emplace(remote.dial, remote.id);
  remote.urls.Next();
  const std::string& path = remote.options->credentials_file;
  if (path.empty()) return LookUp(remote, out);
  Say(base::LogLevel::kDebug, "Authenticating with credentials file " + base::GoQuote(path), out);
  out.emplace_back(ReadCredentials{.dial = remote.dial, .path = path});
}

void Remotes::OnCredentials(CredentialsRead event, uint64_t now_ms, Actions& out) {
  Remote* const remote = OfDial(event.dial);
  if (remote == nullptr) return;
  if (!event.error.empty()) return Fail(*remote, std::move(event.error), true, now_ms, out);
  const bool was_restricted = std::exchange(remote->is_restricted, HasRestrictions(event.jwt));
  if (remote->is_restricted && !was_restricted) {
    const std::string account = remote->is_of_system_account
                                    ? "System Account"
                                    : "Account " + base::LocalAccountOf(*remote->options);
    Say(base::LogLevel::kInfo,
        "LeafNode Remote for " + account + " uses credentials file " +
            base::GoQuote(remote->options->credentials_file) + " with restricted permissions",
        out);
  }
  remote->credentials = std::move(event);
  LookUp(*remote, out);
}

void Remotes::LookUp(Remote& remote, Actions& out) {
  cluster::Resolve hop = FirstHop(*remote.options, remote.urls.current());
  if (cluster::IsNumeric(hop.host)) return ConnectTo(remote, {hop.host, hop.port}, out);
  hop.dial = remote.dial;
  out.emplace_back(std::move(hop));
}

void Remotes::OnResolved(const cluster::Resolved& event, uint64_t now_ms, Actions& out) {
  Remote* const remote = OfDial(event.dial);
  if (remote == nullptr) return;
  const LeafRemoteOptions& options = *remote->options;
  const std::string failure =
      cluster::LookUpFailure(event, FirstHop(options, remote->urls.current()).host);
  if (!failure.empty()) return Fail(*remote, OfFirstHop(options, failure), false, now_ms, out);
  ConnectTo(*remote, cluster::ChooseAddress(event.addresses, random_), out);
}

void Remotes::ConnectTo(Remote& remote, cluster::Endpoint to, Actions& out) const {
  const std::string& host = remote.urls.current().host;
  const std::string address = cluster::JoinHostPort(to.ip, to.port);
  Say(base::LogLevel::kDebug,
      "Trying to connect as leafnode to remote server on " + base::GoQuote(host) +
          (address == host ? "" : " (" + address + ")"),
      out);
  uint64_t timeout_ms = WholeMs(remote.options->proxy.timeout);
  if (timeout_ms == 0) timeout_ms = WholeMs(remote.options->dial_timeout);
  if (timeout_ms == 0) timeout_ms = dial_timeout_ms_;
  out.emplace_back(cluster::Connect{
      .dial = remote.dial, .to = std::move(to), .host = {}, .timeout_ms = timeout_ms});
}

std::optional<Solicitation> Remotes::OnDialed(const cluster::Dialed& event) {
  Remote* const remote = OfDial(event.dial);
  if (remote == nullptr) return std::nullopt;
  Solicitation solicitation;
  solicitation.remote = remote->id;
  solicitation.options = remote->options;
  solicitation.index = remote->index;
  solicitation.url = remote->urls.current();
  solicitation.tls_hosts = remote->urls.TlsHosts();
  solicitation.jwt = remote->credentials.jwt;
  solicitation.seed =
      solicitation.jwt.empty() ? remote->options->nkey_seed : remote->credentials.seed;
  EndAttempt(*remote);
  remote->link = event.link;
  return solicitation;
}

void Remotes::OnDialFailed(const cluster::DialFailed& event, uint64_t now_ms, Actions& out) {
  Remote* const remote = OfDial(event.dial);
  if (remote == nullptr) return;
  Fail(*remote, OfFirstHop(*remote->options, event.error), false, now_ms, out);
}

void Remotes::Fail(Remote& remote, std::string error, bool of_file, uint64_t now_ms, Actions& out) {
  EndAttempt(remote);
  ++remote.failures;
  // Whoever has repaired the file should see what fails next, and the other way round.
  const bool is_new_kind = std::exchange(remote.file_failed, of_file) != of_file;
  const int64_t every = remote.is_first ? connect_error_reports_ : reconnect_error_reports_;
  const bool is_reported = is_new_kind || cluster::IsFailureReported(remote.failures, every);
  Say(is_reported ? base::LogLevel::kError : base::LogLevel::kDebug,
      "Error trying to connect as leafnode to remote server " +
          base::GoQuote(remote.urls.current().host) + " (attempt " +
          std::to_string(remote.failures) + "): " + error,
      out);
  remote.error = std::move(error);
  Wait(remote, now_ms + reconnect_ms_ + Jitter());
  PlanMigration(remote);
}

void Remotes::EndAttempt(Remote& remote) {
  dials_.erase(std::exchange(remote.dial, 0));
  remote.credentials = {};
}

void Remotes::Wait(const Remote& remote, uint64_t until_ms) {
  if (!stopped_) attempts_.Set(remote.id, until_ms);
}

uint64_t Remotes::Jitter() { return random_.Next() % reconnect_ms_; }

// Links ------------------------------------------------------------------------------------------

void Remotes::OnEvent(const Event& event, uint64_t now_ms, Actions& out) {
  if (const auto* up = std::get_if<LinkUp>(&event)) On(*up, now_ms, out);
  if (const auto* urls = std::get_if<UrlsCame>(&event)) On(*urls, out);
  if (const auto* closed = std::get_if<LinkClosed>(&event)) On(*closed, now_ms);
}

void Remotes::On(const LinkUp& event, uint64_t now_ms, Actions& out) {
  if (event.remote == 0) return accepted_.OnUp(event, now_ms, out);
  Remote* const remote = Find(event.remote);
  if (remote == nullptr || remote->link != event.link || remote->is_closing) return;
  if (accepted_.HasLeafOf(event.account, event.peer_cluster)) {
    return Close(*remote, CloseLink::Why::kLoop, out);
  }
  remote->is_up = true;
  remote->error.clear();
  SetBarsLeaders(*remote, false, out);
}

void Remotes::On(const UrlsCame& event, Actions& out) {
  Remote* const remote = Find(event.remote);
  if (remote == nullptr || remote->options->ignore_discovered) return;
  const size_t unusable = remote->urls.Discover(event, random_);
  if (unusable == 0) return;
  Say(base::LogLevel::kWarning,
      "Ignoring " + std::to_string(unusable) + " of the addresses that remote server " +
          base::GoQuote(remote->urls.current().host) + " announces: invalid, or too many",
      out);
}

void Remotes::On(const LinkClosed& event, uint64_t now_ms) {
  if (const auto removed = removed_links_.extract(event.link))
    PlanReplacements(removed.mapped(), now_ms);
  if (event.remote == 0) return accepted_.OnClosed(event.link);
  Remote* const remote = Find(event.remote);
  if (remote == nullptr || remote->link != event.link) return;
  remote->link = 0;
  remote->is_closing = false;
  const bool was_up = std::exchange(remote->is_up, false);
  if (remote->options->disabled) return;
  if (was_up) remote->down_since_ms = now_ms;
  remote->error = event.error;
  remote->is_first = false;
  remote->failures = 0;
  // Two servers that found their loop at the same moment would do so again and again.
  const uint64_t jitter_ms = event.refusal == Refusal::kLoop ? Jitter() : 0;
  // A busy hub may still have had the replaced link. A real loop shows again at the next attempt.
  const bool is_doubtful =
      std::exchange(remote->is_replacement, false) && event.refusal == Refusal::kLoop;
  Wait(*remote,
       now_ms + reconnect_ms_ + (is_doubtful ? 0 : DelayMsAfter(event.refusal)) + jitter_ms);
  // A link that comes back at the first attempt moves no leader.
  if (!was_up || event.refusal != Refusal::kNone) PlanMigration(*remote);
}

// The next link of an account that a reload has taken one from counts as its reconnect: the hub may
// be the same, and would take the rest of its own interest for a loop.
void Remotes::PlanReplacements(const std::string& account, uint64_t now_ms) {
  for (auto& [id, remote] : remotes_) {
    const bool is_waiting = !remote.options->disabled && remote.link == 0 && remote.dial == 0;
    if (!is_waiting || base::LocalAccountOf(*remote.options) != account) continue;
    remote.is_replacement = true;
    Wait(remote, now_ms + reconnect_ms_);
  }
}

// jetstream_cluster_migrate ----------------------------------------------------------------------

void Remotes::PlanMigration(const Remote& remote) {
  if (!remote.options->migrate_leaders || remote.bars_leaders || stopped_) return;
  migrations_.Set(remote.id, remote.down_since_ms + WholeMs(remote.options->migrate_delay));
}

void Remotes::SetBarsLeaders(Remote& remote, bool bars, Actions& out) {
  migrations_.Clear(remote.id);
  if (std::exchange(remote.bars_leaders, bars) == bars) return;
  const std::string account = base::LocalAccountOf(*remote.options);
  const int count = barred_[account] += bars ? 1 : -1;
  if (count == 0) barred_.erase(account);
  if (count == (bars ? 1 : 0)) out.emplace_back(cluster::BarLeaders{account, bars});
}

// An upgrade -------------------------------------------------------------------------------------

void Remotes::Export(uint64_t now_ms, handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(now_ms);
  const handover::Writer::Group all(out);
  for (const RemoteId id : order_) {
    const Remote& remote = remotes_.at(id);
    const handover::Writer::Group one(out);
    remote.urls.Export(out);
    out.Flag(remote.is_first);
    out.Number(remote.failures);
    out.Flag(remote.file_failed);
    out.Number(remote.is_up ? now_ms : remote.down_since_ms);
    out.Text(remote.error);
    out.Flag(remote.bars_leaders);
  }
}

void Remotes::Import(handover::Reader& in, const Options& options, uint64_t now_ms, Actions& out) {
  stopped_ = true;  // so that Configure() dials nobody
  Actions logged_before;
  Configure(options, now_ms, logged_before);
  stopped_ = false;
  handover::Reader fields = in.Group();
  const cluster::TimeShift times(fields.Number(), now_ms);
  handover::Reader all = fields.Group();
  for (const RemoteId id : order_) {
    Remote& remote = remotes_.at(id);
    handover::Reader one = all.Group();
    if (remote.options->disabled) continue;
    remote.urls.Import(one, random_);
    remote.is_first = one.Flag();
    remote.failures = one.Number();
    remote.file_failed = one.Flag();
    remote.down_since_ms = times.ReadPast(one);
    remote.error = one.Text();
    SetBarsLeaders(remote, one.Flag(), out);
    Wait(remote, now_ms);
  }
  if (all.more()) in.Fail("there are more remotes than in the configuration");
}

void Remotes::Keep(const LinkUp& link, uint64_t now_ms, Actions& out) {
  if (link.remote == 0) return accepted_.OnUp(link, now_ms, out);
  Remote* const remote = Find(link.remote);
  if (remote == nullptr || remote->options->disabled || remote->link != 0) {
    out.emplace_back(CloseLink{.link = link.link});
    return;
  }
  attempts_.Clear(remote->id);
  remote->urls.Next();  // the address that the link has
  remote->link = link.link;
  remote->is_up = true;
  remote->error.clear();
  SetBarsLeaders(*remote, false, out);
}

// Look-ups ---------------------------------------------------------------------------------------

std::vector<Remotes::State> Remotes::States(uint64_t now_ms) const {
  std::vector<State> states;
  for (const RemoteId id : order_) {
    const Remote& remote = remotes_.at(id);
    if (remote.options->disabled) continue;
    states.push_back({.options = remote.options.get(),
                      .is_connected = remote.is_up,
                      .down_ms = remote.is_up ? 0 : now_ms - remote.down_since_ms,
                      .error = remote.error});
  }
  return states;
}

Remotes::Remote* Remotes::Find(RemoteId id) {
  const auto found = remotes_.find(id);
  return found == remotes_.end() ? nullptr : &found->second;
}

Remotes::Remote* Remotes::OfDial(cluster::DialId dial) {
  const auto found = dials_.find(dial);
  return found == dials_.end() ? nullptr : Find(found->second);
}

}  // namespace martlet::leaf
