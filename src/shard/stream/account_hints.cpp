#include "shard/stream/account_hints.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "accounts/stream_access.h"
#include "auth/nkey.h"
#include "delivery/accounts.h"
#include "delivery/gateway_choice.h"
#include "delivery/leaf_peer.h"
#include "subject/cluster_scope.h"

namespace martlet::shard {
namespace {

constexpr std::string_view kHintSubject = "$SYS.MARTLET.ACCOUNT.WANTED";
constexpr const char* kApiOfOwnCluster = "$JS.API";
constexpr uint64_t kHintScanMs = 1000;
constexpr uint64_t kHintPollMs = 5;

}  // namespace

AccountHints::AccountHints(session::ShardContext& context, ResumeLogin resume_login)
    : Service(context), resume_login_(std::move(resume_login)) {}

void AccountHints::Open() {
  const Options& options = *context_.options;
  if (options.access.operators.empty() || options.system_account.empty() ||
      (options.cluster.port == 0 && options.gateway.port == 0))
    return;
  context_.timers.Arm(scan_timer_, kHintScanMs);
  const ResolverOptions::Kind kind = options.resolver.kind;
  if (options.jetstream.enabled &&
      (kind == ResolverOptions::Kind::kUrl || kind == ResolverOptions::Kind::kCache))
    Subscribe(context_.accounts.NumberOf(options.system_account), kHintSubject);
}

void AccountHints::Close() {
  UnsubscribeAll();
  finder_.Stop();
  to_send_.clear();
  scan_timer_.Disarm();
  login_timer_.Disarm();
}

std::vector<std::string> AccountHints::ListenerApis() {
  std::vector<std::string> apis;
  const auto system = context_.accounts.Find(context_.options->system_account);
  if (!system) return apis;
  subject::MatchResult match;
  context_.index.Match(*system, kHintSubject, match);
  const auto is_listener = [](const subject::Filter* one) { return one->text() == kHintSubject; };
  if (std::ranges::any_of(match.remote, is_listener)) apis.emplace_back(kApiOfOwnCluster);
  for (const subject::Filter* const one : match.leaves) {
    if (is_listener(one) && delivery::IsOfGateway(*one))
      apis.push_back(subject::ApiOfCluster(delivery::PeerOf(*one).origin));
  }
  return apis;
}

// A wider filter is that of a client, and a leaf node has a JetStream of its own.
bool AccountHints::HasApi(subject::AccountId account, const std::string& api) {
  subject::MatchResult match;
  context_.index.Match(account, api + ".INFO", match);
  const auto is_api = [&](const subject::Filter* one) { return one->text().starts_with(api); };
  return std::ranges::any_of(match.plain, is_api) || std::ranges::any_of(match.remote, is_api) ||
         std::ranges::any_of(match.leaves, [&](const subject::Filter* one) {
           return is_api(one) && delivery::IsOfGateway(*one);
         });
}

bool AccountHints::NeedsHint(subject::AccountId account, const std::vector<std::string>& apis) {
  const accounts::Version* const version = context_.versions.Find(account);
  return version != nullptr && !version->is_expired &&
         accounts::StreamLimits(*version, *context_.options) != nullptr &&
         !std::ranges::all_of(apis, [&](const std::string& api) { return HasApi(account, api); });
}

// The listener's resolver may be down, or lack the account for good.
void AccountHints::QueueHint(subject::AccountId account) {
  constexpr uint64_t kPauseMaxMs = 30'000;
  Backoff& backoff = hinted_[account];
  if (context_.timers.now() < backoff.due_ms) return;
  backoff.pause_ms = std::clamp(2 * backoff.pause_ms, kHintScanMs, kPauseMaxMs);
  backoff.due_ms = context_.timers.now() + backoff.pause_ms;
  to_send_.push_back(context_.accounts[account].name);
  WantWork();
}

// Listeners forget accounts without streams when they restart, and exporters come without a login.
void AccountHints::OnScanTimer() {
  context_.timers.Arm(scan_timer_, kHintScanMs);
  const std::vector<std::string> apis = ListenerApis();
  if (apis.empty()) return hinted_.clear();
  if (unscanned_.empty())
    context_.versions.ForEach([&](const accounts::Version& one) { unscanned_.push_back(one.id); });
  for (size_t left = kScanned; left > 0 && !unscanned_.empty(); --left, unscanned_.pop_back()) {
    if (NeedsHint(unscanned_.back(), apis)) {
      QueueHint(unscanned_.back());
    } else {
      hinted_.erase(unscanned_.back());
    }
  }
}

void AccountHints::OnAccountLookedUp(const session::AccountLookup& lookup) {
  if (lookup.client == 0) return finder_.OnAnswer(lookup);
  const std::optional<subject::AccountId> account = context_.accounts.Find(lookup.account);
  if (!account || !NeedsHint(*account, ListenerApis())) return resume_login_(lookup);
  QueueHint(*account);
  logins_.push_back({lookup, *account, context_.timers.now() + kLoginWaitMs});
  if (!login_timer_.armed()) context_.timers.Arm(login_timer_, kHintPollMs);
}

void AccountHints::OnLoginTimer() {
  const std::vector<std::string> apis = ListenerApis();
  while (!logins_.empty() && (logins_.front().until_ms <= context_.timers.now() ||
                              !NeedsHint(logins_.front().account, apis))) {
    resume_login_(logins_.front().lookup);
    logins_.pop_front();
  }
  if (!logins_.empty()) context_.timers.Arm(login_timer_, kHintPollMs);
}

void AccountHints::OnMessage(const delivery::Subscription&, const delivery::Message& message,
                             const delivery::Source& source) {
  if (!IsFromPeer(source.origin)) return;
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view name = message.payload_line(i).substr(message.header_bytes);
    name.remove_suffix(2);
    const std::optional<auth::Nkey> key = auth::DecodePublicKey(name);
    if (key && key->kind == auth::NkeyKind::kAccount) received_.emplace_back(name);
  }
  WantWork();
}

void AccountHints::Work() {
  for (const std::string& name : std::exchange(to_send_, {})) {
    Publish(context_.accounts.NumberOf(context_.options->system_account), kHintSubject, {}, {},
            name);
  }
  for (const std::string& name : std::exchange(received_, {})) {
    const std::optional<subject::AccountId> id = context_.accounts.Find(name);
    if (!id || context_.versions.Find(*id) == nullptr) finder_.Want(name, false);
  }
}

}  // namespace martlet::shard
