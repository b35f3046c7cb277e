#include "control/account/account_lookups.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/clock.h"

namespace martlet::control {
namespace {

constexpr uint64_t kDueCheckMs = 25;
constexpr uint64_t kFirstRetryMs = 250;
constexpr uint64_t kLastRetryMs = 30'000;

}  // namespace

int64_t SecondsNow() { return base::UnixNanoseconds() / 1'000'000'000; }

AccountLookups::AccountLookups(AccountRollout& rollout, base::TimerWheel& timers,
                               delivery::ShardOutbox& outbox, base::Log& log,
                               const Options& options, Fetch fetch)
    : rollout_(rollout),
      timers_(timers),
      outbox_(outbox),
      log_(log),
      fetch_(std::move(fetch)),
      system_account_(options.system_account),
      timeout_ms_(TimeoutMs(options.resolver)),
      operators_(options.access.operators) {}

uint64_t AccountLookups::TimeoutMs(const ResolverOptions& options) {
  constexpr uint64_t kDefaultMs = 1900;  // just below the time for a login
  const int64_t given = std::chrono::ceil<std::chrono::milliseconds>(options.timeout).count();
  return given > 0 ? static_cast<uint64_t>(given) : kDefaultMs;
}

void AccountLookups::Open() {
  if (resolver::IsAccountKey(system_account_)) newly_wanted_.push_back(system_account_);
  catalog().ForEach([this](const accounts::VersionPointer& one) { WantExporters(one->options()); });
  Commit();
}

void AccountLookups::Close() {
  is_closed_ = true;
  pending_.clear();
  held_.clear();
  due_timer_.Disarm();
  retry_timer_.Disarm();
}

const auth::AccountClaims* AccountLookups::ClaimsOf(std::string_view account) {
  const accounts::VersionPointer version = catalog().Find(account);
  const auth::AccountClaims* const claims = version == nullptr ? nullptr : version->claims();
  return claims == nullptr || claims->jwt.empty() ? nullptr : claims;
}

void AccountLookups::Ask(const session::AccountLookupRecord& record) {
  Askers asker;
  const std::string account = asker.emplace_back(record.lookup)->account;
  if (is_closed_) return;
  ++askers_;
  if (holds_logins_ && record.lookup->awaits_sync) {
    if (askers_ > kAskersMax) return Answer(std::move(asker), "too many logins are waiting");
    return held_.push_back(std::move(asker.front()));
  }
  record.lookup->awaits_sync = false;
  if (!resolver::IsAccountKey(account)) {
    NoteFailure(account);
    return Answer(std::move(asker), "invalid account key");
  }
  const auto found = pending_.find(account);
  const auth::AccountClaims* const claims = ClaimsOf(account);
  if (found == pending_.end() && claims != nullptr && !claims->IsExpiredAt(SecondsNow())) {
    return Answer(std::move(asker), {});
  }
  if (askers_ > kAskersMax || (found == pending_.end() && pending_.size() >= kFetchesMax)) {
    LOG_WARN(log_, "Account fetch failed: too many accounts are being fetched");
    return Answer(std::move(asker), "too many accounts are being fetched");
  }
  if (found == pending_.end()) return Begin(account, {.askers = std::move(asker)});
  found->second.askers.push_back(std::move(asker.front()));
}

void AccountLookups::ReleaseLogins() {
  holds_logins_ = false;
  askers_ -= held_.size();
  for (auto& lookup : std::exchange(held_, {})) Ask({.lookup = lookup.release()});
}

void AccountLookups::Begin(const std::string& account, Pending pending) {
  pending.due_ms = timers_.now() + timeout_ms_;
  if (!pending_.emplace(account, std::move(pending)).second) return;
  if (!due_timer_.armed()) timers_.Arm(due_timer_, kDueCheckMs);
  fetch_(account);
}

void AccountLookups::Answer(Askers askers, std::string_view error) {
  if (askers.empty()) return;
  for (const auto& lookup : askers) lookup->error = error;
  const auto send = [this, owned = std::make_shared<Askers>(std::move(askers))] {
    askers_ -= owned->size();
    for (auto& lookup : *owned) {
      const unsigned shard = lookup->shard;
      outbox_.SendPlain(shard, session::AccountLookupRecord{.lookup = lookup.release()});
    }
  };
  error.empty() ? rollout_.Flush(send) : send();
}

void AccountLookups::Finish(const std::string& account, std::string_view error) {
  const auto found = pending_.find(account);
  if (found == pending_.end() || found->second.has_account) return;
  const bool is_found = ClaimsOf(account) != nullptr;
  const std::string why(error.empty() ? "account missing" : error);
  if (!found->second.askers.empty() && (!is_found || !error.empty())) {
    LOG_WARN(log_, "Account fetch failed: %s", why.c_str());
  } else if (!is_found && !found->second.is_retry && account == system_account_) {
    LOG_WARN(log_, "The resolver has no JWT of the system account yet: %s", why.c_str());
  } else if (!is_found && !found->second.is_retry) {
    LOG_ERROR(log_, "Can't locate account [%s] for import (err=%s)", account.c_str(), why.c_str());
  }
  if (is_found) {
    found->second.has_account = true;
  } else {
    NoteFailure(account);
    Answer(std::move(pending_.extract(found).mapped().askers), why);
  }
  AnswerComplete();
}

// JetStream keeps asking, so an account whose streams have been removed is dropped here too.
void AccountLookups::NoteFailure(const std::string& account) {
  if (!has_streams_ || !has_streams_(account)) {
    unresolved_.erase(account);
    deleted_.erase(account);
  } else if (!deleted_.contains(account)) {
    unresolved_.insert(account);
  }
}

void AccountLookups::NoteDeleted(const std::string& account) {
  unresolved_.erase(account);
  if (has_streams_ && has_streams_(account)) deleted_.insert(account);
}

void AccountLookups::AwaitAnswers(std::string_view account, size_t servers) {
  const auto found = pending_.find(account);
  if (found != pending_.end()) found->second.answers_missing = std::max<size_t>(servers, 1);
}

bool AccountLookups::CountAnswer(std::string_view account) {
  const auto found = pending_.find(account);
  return found != pending_.end() && found->second.answers_missing > 0 &&
         --found->second.answers_missing == 0;
}

// Also through other accounts, since a request may pass several imports.
bool AccountLookups::AwaitsExporters(const std::string& account) {
  std::set<std::string, std::less<>> seen = {account};
  for (std::vector<std::string> open = {account}; !open.empty();) {
    const accounts::VersionPointer version = catalog().Find(open.back());
    open.pop_back();
    if (version == nullptr) continue;
    for (const ImportOptions& import : version->options().imports) {
      if (!seen.insert(import.account).second) continue;
      const auto found = pending_.find(import.account);
      if (found != pending_.end() && !found->second.has_account) return true;
      open.push_back(import.account);
    }
  }
  return false;
}

void AccountLookups::AnswerComplete() {
  Askers complete;
  for (auto one = pending_.begin(); one != pending_.end();) {
    Pending& pending = one->second;
    if (!pending.has_account || (!pending.askers.empty() && pending.due_ms > timers_.now() &&
                                 AwaitsExporters(one->first))) {
      ++one;
      continue;
    }
    std::ranges::move(pending.askers, std::back_inserter(complete));
    one = pending_.erase(one);
  }
  Answer(std::move(complete), {});
}

void AccountLookups::OnDueTimer() {
  std::vector<std::string> late;
  for (const auto& [account, pending] : pending_) {
    if (pending.due_ms <= timers_.now()) late.push_back(account);
  }
  for (const std::string& account : late) Finish(account, "fetching jwt timed out");
  if (!late.empty()) AnswerComplete();
  if (!pending_.empty()) timers_.Arm(due_timer_, kDueCheckMs);
}

void AccountLookups::RetrySoon() {
  if (is_closed_ || missing_.empty()) return;
  retry_ms_ = kFirstRetryMs;
  timers_.Arm(retry_timer_, retry_ms_);
}

void AccountLookups::OnRetryTimer() {
  std::erase_if(missing_, [this](const std::string& account) {
    return ClaimsOf(account) != nullptr ||
           (account != system_account_ && !catalog().HasImporters(account));
  });
  if (missing_.empty()) return;
  retry_ms_ = std::min(2 * retry_ms_, kLastRetryMs);
  timers_.Arm(retry_timer_, retry_ms_);
  // In turn, and so that logins keep half of the room.
  for (size_t left = missing_.size(); left > 0 && pending_.size() < kFetchesMax / 2; --left) {
    const auto next = missing_.upper_bound(retried_last_);
    retried_last_ = next == missing_.end() ? *missing_.begin() : *next;
    Begin(std::string(retried_last_), {.is_retry = true});
  }
}

void AccountLookups::WantExporters(const AccountOptions& options) {
  for (const ImportOptions& import : options.imports) {
    if (ClaimsOf(import.account) == nullptr) newly_wanted_.push_back(import.account);
  }
}

absl::Status AccountLookups::Admit(resolver::AccountJwt jwt) {
  const auto is_trusted = [this](const auth::AccountClaims& claims) {
    return resolver::OperatorOf(operators_, claims.issuer, resolver::kAnyTime) != nullptr;
  };
  // A reload may have come since it was checked.
  if (!is_trusted(jwt.claims()))
    return absl::PermissionDeniedError("account JWT issuer is not trusted");
  if (jwt.not_before > SecondsNow()) return absl::FailedPreconditionError("claim is not yet valid");
  const auth::AccountClaims* const present = ClaimsOf(jwt.account());
  if (present != nullptr && is_trusted(*present)) {
    if (present->issued_at > jwt.claims().issued_at) {
      return absl::AlreadyExistsError(std::string(resolver::kOlderThanStored));
    }
    if (present->jwt == jwt.claims().jwt &&
        present->strict_signing_keys == jwt.claims().strict_signing_keys) {
      return absl::OkStatus();
    }
  }
  LOG_DEBUG(log_, "Updating account claims: %s", jwt.account().c_str());
  WantExporters(jwt.definition.options);
  const std::string account = jwt.account();
  absl::Status status = catalog().Put(std::move(jwt.definition));
  if (status.ok()) {
    unresolved_.erase(account);
    deleted_.erase(account);
  }
  return status;
}

void AccountLookups::Apply(resolver::News news) {
  for (const std::string& line : news.errors) log_.Write(base::LogLevel::kError, line);
  for (resolver::AccountJwt& jwt : news.accounts) {
    const std::string account = jwt.account();
    const absl::Status status = Admit(std::move(jwt));
    if (status.ok() || absl::IsAlreadyExists(status)) continue;
    LOG_ERROR(log_, "DirResolver - Update for account \"%s\" resulted in error %s", account.c_str(),
              std::string(status.message()).c_str());
  }
  if (!news.accounts.empty() && !news.removals.empty()) Commit();
  for (const resolver::News::Removal& removal : news.removals) {
    const auth::AccountClaims* const present = ClaimsOf(removal.account);
    if (present != nullptr && present->issued_at > removal.issued_until) continue;
    NoteDeleted(removal.account);
    if (present == nullptr) continue;
    LOG_DEBUG(log_, "Disable account %s due to remove", removal.account.c_str());
    catalog().Remove(removal.account);
  }
}

void AccountLookups::Trust(const std::vector<TrustedOperator>& operators) {
  if (operators == operators_) return;
  const std::vector<TrustedOperator> before = std::exchange(operators_, operators);
  std::vector<accounts::VersionPointer> affected;
  catalog().ForEach([&](const accounts::VersionPointer& version) {
    const auth::AccountClaims* const claims = version->claims();
    if (claims == nullptr || claims->jwt.empty()) return;
    const auto* const was = resolver::OperatorOf(before, claims->issuer, resolver::kAnyTime);
    const auto* const is = resolver::OperatorOf(operators_, claims->issuer, resolver::kAnyTime);
    if (was == nullptr || is == nullptr || was->strict_signing_keys != is->strict_signing_keys) {
      affected.push_back(version);
    }
  });
  for (const accounts::VersionPointer& version : affected) {
    auto jwt = resolver::DecodeAccount(version->claims()->jwt, operators_, resolver::kAnyTime);
    if (jwt.ok() && Admit(std::move(jwt)).ok()) continue;
    LOG_INFO(log_, "Reloaded: deleting account [bad claims]: \"%s\"", version->name().c_str());
    catalog().Remove(version->name());
  }
}

void AccountLookups::Commit(std::function<void()> done) {
  if (is_closed_) return;
  rollout_.Flush(std::move(done));
  for (const std::string& account : std::exchange(newly_wanted_, {})) {
    if (ClaimsOf(account) != nullptr || !resolver::IsAccountKey(account)) continue;
    const bool is_new = missing_.insert(account).second;
    if (pending_.size() < kFetchesMax) Begin(account, {.is_retry = !is_new});
    if (!retry_timer_.armed()) RetrySoon();
  }
}

}  // namespace martlet::control
