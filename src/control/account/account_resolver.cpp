#include "control/account/account_resolver.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "resolver/preload.h"

namespace martlet::control {
namespace {

// For options from an embedding program, which are validated without the running ones.
absl::Status CheckOperators(resolver::Operators operators, resolver::Operators running) {
  for (const TrustedOperator& one : operators) {
    if (one.expires <= 0 || SecondsNow() < one.expires) continue;
    if (std::ranges::count(running, one) == 0)
      return absl::FailedPreconditionError(resolver::ExpiryText(one));
  }
  return absl::OkStatus();
}

// Whether other servers will share the system account. A hub does not wait for its leaf nodes,
// whose links need a login themselves.
bool ExpectsResolverPeers(const Options& options) {
  return !options.system_account.empty() &&
         (options.cluster.port != 0 || options.gateway.port != 0 ||
          std::ranges::count(options.leafnodes.remotes, options.system_account,
                             &LeafRemoteOptions::account) > 0);
}

}  // namespace

AccountResolver::AccountResolver(AccountSources sources, shard::Shared& shared, io::Loop& loop,
                                 base::TimerWheel& timers, delivery::ShardOutbox& outbox,
                                 AccountRollout& rollout, ResolverSender::Envelope envelope)
    : log_(shared.log),
      timeout_ms_(AccountLookups::TimeoutMs(shared.settings.options.resolver)),
      sender_(outbox, shared.log, std::move(envelope)),
      accounts_(rollout, timers, outbox, shared.log, shared.settings.options,
                [this](const std::string& account) { Fetch(account); }),
      not_valid_yet_(std::move(sources.not_valid_yet)),
      url_(std::move(sources.url)),
      needs_scan_(sources.needs_scan),
      expects_peers_(ExpectsResolverPeers(shared.settings.options)) {
  accounts_.RestoreDeleted(sources.deleted);
  if (url_ != nullptr) {
    url_jobs_ = std::make_unique<JobThreads>(loop, "resolver", kUrlThreads, OpenWork::kAbandon);
  }
  if (sources.store != nullptr) {
    store_ = std::make_unique<StoreRequests>(loop, std::move(sources.store), accounts_, sender_,
                                             timers, log_, shared.settings,
                                             outbox.interconnect().accounts(), shared.stats);
  }
}

void AccountResolver::Open(bool takes_over) {
  if (store_ != nullptr && expects_peers_ && !takes_over) store_->HoldLogins();
  if (needs_scan_) store_->CatchUp();
  accounts_.Open();
}

void AccountResolver::Export(handover::Writer& out) {
  using Group = handover::Writer::Group;
  const Group group(out);
  {
    const Group all(out);
    accounts_.catalog().ForEach([&](const accounts::VersionPointer& version) {
      if (version->claims() == nullptr) return;
      const Group one(out);
      out.Text(version->name());
      out.Text(version->claims()->jwt);
    });
  }
  {
    const Group all(out);
    for (const auto& [account, token] : not_valid_yet_) {
      const Group one(out);
      out.Text(account);
      out.Text(token);
    }
  }
  out.Texts({accounts_.deleted().begin(), accounts_.deleted().end()});
  const resolver::Store* const store = store_ == nullptr ? nullptr : store_->idle_store();
  const Group directory(out);
  if (store != nullptr) store->Export(out);
}

void AccountResolver::Close() {
  is_closed_ = true;
  accounts_.Close();
  if (url_jobs_ != nullptr) url_jobs_->Close();
  if (store_ != nullptr) store_->Close();
}

bool AccountResolver::closed() const {
  return (url_jobs_ == nullptr || url_jobs_->closed()) && (store_ == nullptr || store_->closed());
}

void AccountResolver::OnRemotes(size_t remotes) {
  if (is_closed_) return;
  if (std::exchange(remotes_, remotes) < remotes) accounts_.RetrySoon();
  if (store_ != nullptr) store_->OnRemotes(remotes);
}

void AccountResolver::OnRecord(const shard::ResolverRecord& record) {
  const std::unique_ptr<shard::ResolverBatch> batch(record.batch);
  if (is_closed_) return;
  if (batch->bytes > 0) sender_.Send({.bytes = batch->bytes});
  if (batch->has_new_link) accounts_.RetrySoon();
  if (batch->dropped > 0) {
    LOG_WARN(log_, "The account resolver is behind, dropped %zu messages", batch->dropped);
  }
  if (store_ != nullptr) return store_->OnBatch(*batch);
  for (const shard::ResolverMessage& message : batch->messages) Update(message);
}

// Source: reference accountClaimUpdate.
void AccountResolver::Update(const shard::ResolverMessage& request) {
  const int64_t now = SecondsNow();
  resolver::AccountJwt jwt = resolver::DecodeAccount(request.body, accounts_.operators(), now);
  ResolverSender::Result result = {
      AccountInSubject(request.subject), "jwt update resulted in error", {}};
  if (request.body.empty()) {
    result.message = "jwt update error";
    result.error = "request body is empty";
  } else if (!jwt.ok()) {
    result.error = jwt.error;
  } else if (jwt.claims().IsExpiredAt(now)) {
    result.error = "claim is expired";
  } else if (jwt.account() != result.account) {
    result.error = "subject does not match jwt content";
  } else if (accounts_.catalog().Find(result.account) == nullptr &&
             !accounts_.IsFetching(result.account)) {
    result.message = "jwt update skipped";
  } else {
    result.error = std::string(accounts_.Admit(std::move(jwt)).message());
    if (result.error.empty()) result.message = "jwt updated";
  }
  accounts_.Commit([this, reply = request.reply, result] { sender_.SendResult(reply, result); });
}

void AccountResolver::Fetch(const std::string& account) {
  if (store_ != nullptr) return store_->Fetch(account);
  if (url_ != nullptr) return FetchUrl(account);
  const auto found = not_valid_yet_.find(account);
  if (found == not_valid_yet_.end()) return accounts_.Finish(account, {});
  Take(account, resolver::DecodeAccount(found->second, accounts_.operators(), SecondsNow()));
}

// The job may outlive this object, so it has its own copies.
void AccountResolver::FetchUrl(const std::string& account) {
  // Jobs whose look-ups have timed out still wait, if a name server holds the threads.
  if (url_jobs_->bytes() >= 2 * AccountLookups::kFetchesMax) {
    return accounts_.Finish(account, "too many requests are waiting");
  }
  const resolver::Operators trusted = accounts_.operators();
  url_jobs_->Run(1, [this, account, url = url_,
                     operators = std::vector(trusted.begin(), trusted.end()),
                     due_ns = base::MonotonicNanoseconds() + timeout_ms_ * 1'000'000] {
    const absl::StatusOr<std::string> token = url->Fetch(account, due_ns);
    resolver::AccountJwt jwt;
    jwt.fault = resolver::AccountJwt::Fault::kMalformed;
    jwt.error = std::string(token.status().message());
    if (token.ok()) jwt = resolver::DecodeAccount(*token, operators, SecondsNow());
    return
        [this, account, fetched = std::move(jwt)]() mutable { Take(account, std::move(fetched)); };
  });
}

void AccountResolver::Take(const std::string& account, resolver::AccountJwt jwt) {
  if (!jwt.ok()) return accounts_.Finish(account, jwt.error);
  if (jwt.account() != account) return accounts_.Finish(account, "account validation failed");
  const absl::Status status = accounts_.Admit(std::move(jwt));
  accounts_.Commit();
  accounts_.Finish(account, std::string(status.message()));
}

absl::StatusOr<AccountResolver::Plan> AccountResolver::Prepare(const Options& options,
                                                               const Preload& preload) {
  const std::vector<TrustedOperator>& operators = options.access.operators;
  if (absl::Status valid = CheckOperators(operators, accounts_.operators()); !valid.ok())
    return valid;
  Plan plan;
  if (url_ != nullptr) {
    auto url = UrlSource::Create(options.resolver);
    if (!url.ok()) return url.status();
    plan.url = *std::move(url);
  }
  for (const auto& [account, token] : preload) {
    const auth::AccountClaims* const present = accounts_.ClaimsOf(account);
    if (present != nullptr && present->jwt == token) {
      plan.listed.push_back(account);
      continue;
    }
    // A reload for another reason must work while the operator is expired.
    auto jwt = resolver::DecodePreloaded(account, token, operators, resolver::kAnyTime);
    if (!jwt.ok()) return jwt.status();
    if (!jwt->ok()) {
      plan.warnings.push_back(jwt->error);
      continue;
    }
    plan.listed.push_back(account);
    plan.preloaded.push_back(*std::move(jwt));
  }
  return plan;
}

void AccountResolver::Reload(const Options& options, Plan plan) {
  for (const std::string& line : plan.warnings) log_.Write(base::LogLevel::kWarning, line);
  for (const TrustedOperator& one : options.access.operators) {
    if (std::ranges::count(accounts_.operators(), one) == 0) WarnOfExpiry(one, log_);
  }
  accounts_.Trust(options.access.operators);
  if (store_ != nullptr) {
    // Clients stay if their account was signed again in the same reload that removes its old key.
    for (const resolver::AccountJwt& jwt : plan.preloaded) {
      const auth::AccountClaims* const present = accounts_.ClaimsOf(jwt.account());
      if (present != nullptr && resolver::OperatorOf(accounts_.operators(), present->issuer,
                                                     resolver::kAnyTime) == nullptr) {
        accounts_.Admit(jwt).IgnoreError();  // the store offers it again, and that is logged
      }
    }
    store_->Reload(options.access.operators, std::move(plan.preloaded));
  } else if (url_ != nullptr) {
    url_ = std::move(plan.url);
  } else {
    ReloadMemory(plan);
  }
  accounts_.Commit();
  accounts_.RetrySoon();
}

void AccountResolver::ReloadMemory(Plan& plan) {
  not_valid_yet_.clear();
  std::vector<std::string> removed;
  accounts_.catalog().ForEach([&](const accounts::VersionPointer& version) {
    if (version->claims() == nullptr || std::ranges::binary_search(plan.listed, version->name()))
      return;
    removed.push_back(version->name());
  });
  for (const std::string& account : removed) {
    LOG_INFO(log_, "Reloaded: deleting account [removed]: \"%s\"", account.c_str());
    accounts_.catalog().Remove(account);
  }
  for (resolver::AccountJwt& jwt : plan.preloaded) {
    const std::string account = jwt.account();
    if (jwt.not_before > SecondsNow()) not_valid_yet_.emplace(account, jwt.claims().jwt);
    const absl::Status status = accounts_.Admit(std::move(jwt));
    if (absl::IsAlreadyExists(status)) {
      LOG_INFO(log_,
               "Reloaded: keeping newer claims for account \"%s\"; preload in config is stale",
               account.c_str());
    } else if (!status.ok()) {
      LOG_WARN(log_, "Skipping preloaded account [%s]: %s", account.c_str(),
               std::string(status.message()).c_str());
    }
  }
}

}  // namespace martlet::control
