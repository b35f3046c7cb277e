#include "control/account/resolver_start.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "base/clock.h"
#include "base/go_text.h"
#include "control/account/account_lookups.h"
#include "control/account/jwt_directory.h"
#include "resolver/preload.h"

namespace martlet::control {
namespace {

// As Go prints a time.Time.
std::string LocalTimeText(int64_t seconds) {
  const time_t time = seconds;
  tm parts = {};
  char text[64] = "";
  if (::localtime_r(&time, &parts) != nullptr) ::strftime(text, sizeof text, "%F %T %z %Z", &parts);
  return text;
}

class AccountLoader {
 public:
  AccountLoader(const Options& options, accounts::Catalog& catalog, base::Log& log)
      : options_(options), catalog_(catalog), log_(log) {}

  absl::Status OpenStore() {
    std::string path = options_.resolver.directory;
    absl::Status status = CreateStore(path);
    if (!status.ok()) return status;
    status.Update(sources.store->Scan(/*all=*/true, now_, [&](resolver::AccountJwt jwt) {
      if (jwt.ok()) return status.Update(Put(std::move(jwt)));
      log_.Write(base::LogLevel::kWarning, SkippedFileLine(jwt));
    }));
    if (!status.ok()) return status;
    LOG_INFO(log_, "Managing %s jwt in exclusive directory %s",
             options_.resolver.kind == ResolverOptions::Kind::kFull ? "all" : "some", path.c_str());
    return status;
  }

  absl::Status OpenUrl() {
    if (absl::Status status = CreateUrl(); !status.ok()) return status;
    const auto fetch = [this](std::string_view account) {
      return sources.url->Fetch(
          account,
          base::MonotonicNanoseconds() + AccountLookups::TimeoutMs(options_.resolver) * 1'000'000);
    };
    if (const auto home = fetch({}); !home.ok()) return home.status();
    if (!resolver::IsAccountKey(options_.system_account)) return absl::OkStatus();
    // If this fails, the running server tries again and logs why.
    auto jwt = resolver::DecodeAccount(fetch(options_.system_account).value_or(""),
                                       options_.access.operators, now_);
    if (!jwt.ok() || jwt.account() != options_.system_account) return absl::OkStatus();
    return Put(std::move(jwt));
  }

  absl::Status Add(const std::string& account, const std::string& token) {
    if (sources.store != nullptr && sources.store->Has(account, token)) return absl::OkStatus();
    auto jwt = resolver::DecodePreloaded(account, token, options_.access.operators, now_);
    if (!jwt.ok()) return jwt.status();
    if (!jwt->ok()) {
      log_.Write(base::LogLevel::kWarning, jwt->error);
      return absl::OkStatus();
    }
    if (sources.store == nullptr) {
      if (jwt->not_before > now_) sources.not_valid_yet.emplace(account, token);
      return Put(*std::move(jwt));
    }
    resolver::News news;
    if (const absl::Status status = sources.store->Offer(*std::move(jwt), now_, news);
        !status.ok()) {
      return absl::UnavailableError("preload account error for " + base::GoQuote(account) + ": " +
                                    std::string(status.message()));
    }
    return news.accounts.empty() ? absl::OkStatus() : Put(std::move(news.accounts.front()));
  }

  // Somebody must be able to log in to push the first JWTs. So until the system account has one, it
  // has no limits and takes the users that its own key has signed.
  absl::Status EnsureSystemAccount() {
    const std::string& name = options_.system_account;
    if (has_system_account_ || !resolver::IsAccountKey(name)) return absl::OkStatus();
    if (sources.store == nullptr && sources.url == nullptr) {
      return absl::NotFoundError("Can't set system account: account missing");
    }
    return PutStandIn();
  }

  absl::Status Resume(handover::Reader& in) {
    using Kind = ResolverOptions::Kind;
    const Kind kind = options_.resolver.kind;
    std::string path = options_.resolver.directory;
    absl::Status status;
    if (kind == Kind::kUrl) status = CreateUrl();
    if (kind == Kind::kFull || kind == Kind::kCache) status = CreateStore(path);
    for (handover::Reader all = in.Group(); all.more() && status.ok();) {
      handover::Reader one = all.Group();
      const std::string_view account = one.Text();
      status = ResumeAccount(account, one.Text());
    }
    for (handover::Reader all = in.Group(); all.more();) {
      handover::Reader one = all.Group();
      const std::string account(one.Text());
      sources.not_valid_yet.emplace(account, std::string(one.Text()));
    }
    sources.deleted = in.Texts();
    if (handover::Reader directory = in.Group(); sources.store != nullptr) {
      sources.needs_scan = !directory.more();
      sources.store->Import(directory);
    }
    return status;
  }

  AccountSources sources;

 private:
  absl::Status CreateStore(std::string& path) {
    auto files = OpenJwtDirectory(path);
    if (!files.ok()) return files.status();
    sources.store = std::make_unique<resolver::Store>(*std::move(files), options_);
    return absl::OkStatus();
  }

  absl::Status CreateUrl() {
    auto url = UrlSource::Create(options_.resolver);
    if (!url.ok()) return url.status();
    sources.url = *std::move(url);
    return absl::OkStatus();
  }

  absl::Status PutStandIn() {
    const auto& operators = options_.access.operators;
    const bool is_strict = std::ranges::any_of(operators, &TrustedOperator::strict_signing_keys);
    return catalog_.Put(
        {{.name = options_.system_account},
         auth::AccountClaims{.issuer = operators.front().key, .strict_signing_keys = is_strict}});
  }

  // One that this binary or its configuration does not accept is left out, as at a start. Its
  // clients are closed then.
  absl::Status ResumeAccount(std::string_view account, std::string_view token) {
    if (token.empty() && account == options_.system_account) return PutStandIn();
    auto jwt = resolver::DecodeAccount(token, options_.access.operators, resolver::kAnyTime,
                                       auth::Signatures::kProven);
    if (jwt.ok() && jwt.account() == account) return catalog_.Put(std::move(jwt.definition));
    LOG_WARN(log_, "Skipping account [%s] after the upgrade: %s", std::string(account).c_str(),
             jwt.ok() ? "it has the JWT of another account" : jwt.error.c_str());
    return absl::OkStatus();
  }

  absl::Status Put(resolver::AccountJwt jwt) {
    if (jwt.not_before > now_) return absl::OkStatus();  // a look-up finds it later
    has_system_account_ |= jwt.account() == options_.system_account;
    return catalog_.Put(std::move(jwt.definition));
  }

  const Options& options_;
  accounts::Catalog& catalog_;
  base::Log& log_;
  const int64_t now_ = SecondsNow();
  bool has_system_account_ = false;
};

}  // namespace

absl::StatusOr<AccountSources> LoadAccounts(const Options& options, Preload preload,
                                            accounts::Catalog& catalog, base::Log& log) {
  using Kind = ResolverOptions::Kind;
  if (options.access.operators.empty()) return AccountSources();
  AccountLoader loader(options, catalog, log);
  const Kind kind = options.resolver.kind;
  absl::Status status;
  if (kind == Kind::kUrl) status = loader.OpenUrl();
  if (kind == Kind::kFull || kind == Kind::kCache) status = loader.OpenStore();
  // The memory of each token serves the accounts after it.
  for (; status.ok() && !preload.empty(); preload.erase(preload.begin())) {
    status = loader.Add(preload.begin()->first, preload.begin()->second);
  }
  if (status.ok() && loader.sources.store != nullptr) status = loader.sources.store->Sync();
  if (status.ok()) status = loader.EnsureSystemAccount();
  if (!status.ok()) return status;
  return std::move(loader.sources);
}

absl::StatusOr<AccountSources> ResumeAccounts(const Options& options, handover::Reader& in,
                                              accounts::Catalog& catalog, base::Log& log) {
  handover::Reader fields = in.Group();
  if (options.access.operators.empty()) return AccountSources();
  AccountLoader loader(options, catalog, log);
  if (absl::Status status = loader.Resume(fields); !status.ok()) return status;
  return std::move(loader.sources);
}

void LogOperators(const Options& options, base::Log& log) {
  bool has_any = false;
  for (const TrustedOperator& one : options.access.operators) {
    const absl::StatusOr<auth::Jwt> jwt = auth::DecodeJwt(one.jwt);
    if (!jwt.ok()) continue;  // of trusted_keys
    if (!std::exchange(has_any, true)) LOG_INFO(log, "Trusted Operators");
    LOG_INFO(log, "  System  : %s", base::GoQuote(jwt->audience).c_str());
    LOG_INFO(log, "  Operator: %s", base::GoQuote(jwt->name).c_str());
    LOG_INFO(log, "  Issued  : %s", LocalTimeText(jwt->issued_at).c_str());
    LOG_INFO(log, "  Expires : %s",
             one.expires == 0 ? "Never" : LocalTimeText(one.expires).c_str());
    WarnOfExpiry(one, log);
  }
  if (has_any && !resolver::IsAccountKey(options.system_account)) {
    LOG_WARN(log, "Trusted Operators should utilize a System Account");
  }
}

void WarnOfExpiry(const TrustedOperator& trusted, base::Log& log) {
  const absl::StatusOr<auth::Jwt> jwt = auth::PeekJwt(trusted.jwt);
  if (!jwt.ok() || trusted.expires == 0) return;
  LOG_WARN(log,
           "Trusted operator %s (%s) has an expiration at %s; renew and reload before expiry to "
           "avoid authentication outage",
           base::GoQuote(jwt->name).c_str(), trusted.key.c_str(),
           resolver::ExpiryTime(trusted).c_str());
}

std::string SkippedFileLine(const resolver::AccountJwt& jwt) {
  return "DirResolver - Skipping " + jwt.account() + ".jwt: " + jwt.error;
}

}  // namespace martlet::control
