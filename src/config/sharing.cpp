// Checks the exports and imports of all accounts against each other, and replaces their
// placeholders and prefixes.
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "accounts/catalog.h"
#include "auth/nkey.h"
#include "base/go_text.h"
#include "config/config.h"
#include "config/keys.h"
#include "subject/subject.h"
#include "subject/transform_check.h"

namespace martlet::config {
namespace {

using base::GoQuote;

std::string KindOf(bool is_service) { return is_service ? "service" : "stream"; }

bool TokenIsWildcard(const ExportOptions& item) {
  if (item.account_token_position == 0) return true;
  uint64_t at = 0;
  bool wildcard = false;
  subject::ForEachToken(item.subject, [&](std::string_view token) {
    if (++at == item.account_token_position) wildcard = token == "*";
    return true;
  });
  return wildcard;
}

// Several exports of one subject are one, for all the accounts that any of them lists.
void MergeExports(std::vector<ExportOptions>& exports) {
  std::vector<ExportOptions> merged;
  std::map<std::string, size_t> places;
  for (ExportOptions& item : exports) {
    const auto [place, is_new] =
        places.emplace(KindOf(item.is_service) + item.subject, merged.size());
    if (is_new) {
      merged.push_back(std::move(item));
      continue;
    }
    ExportOptions& first = merged[place->second];
    first.accounts.insert(first.accounts.end(), item.accounts.begin(), item.accounts.end());
    if (!item.accounts.empty() || item.account_token_position > 0) {
      first.account_token_position = item.account_token_position;
    }
    if (item.response != ExportOptions::Response::kSingleton) first.response = item.response;
    if (item.response_threshold.count() != 0) first.response_threshold = item.response_threshold;
    if (!item.latency_subject.empty()) {
      first.latency_subject = item.latency_subject;
      first.latency_sampling = item.latency_sampling;
    }
    first.allow_trace |= item.allow_trace;
  }
  exports = std::move(merged);
}

class Sharing {
 public:
  explicit Sharing(Config& config) : config_(config) {
    for (const Account& account : config_.accounts) names_.insert(account.name);
  }

  std::vector<std::string> Check() {
    for (const bool service : {false, true}) {
      for (Account& account : config_.accounts) {
        for (ExportOptions& item : account.exports) {
          if (item.is_service == service) FinishExport(account.name, item);
        }
      }
    }
    for (Account& account : config_.accounts) {
      MergeExports(account.exports);
      std::vector<Import> sound;
      std::set<std::string> streams;
      for (Import& item : account.imports) {
        if (!FinishImport(account.name, item)) continue;
        if (item.is_service || streams.insert(GoQuote(item.account) + item.subject).second) {
          sound.push_back(std::move(item));
        } else {
          ImportError(item, "stream import already exists");
        }
      }
      account.imports = std::move(sound);
    }
    CheckImports();
    return std::move(errors_);
  }

 private:
  void Error(std::string text) { errors_.push_back(std::move(text)); }

  void FinishExport(const std::string& account, ExportOptions& item) {
    const std::string kind = KindOf(item.is_service);
    for (const std::string& name : item.accounts) {
      if (!names_.contains(name))
        Error(GoQuote(name) + " account not defined for " + kind + " export");
    }
    const std::string written = GoQuote(item.subject);
    std::string wrong = subject::ExpandPlaceholders(item.subject, auth::ShortHash(account));
    if (wrong.empty() && !TokenIsWildcard(item)) wrong = "invalid subject";
    if (!wrong.empty()) return Error("Error adding " + kind + " export " + written + ": " + wrong);
    if (!item.is_service || item.latency_subject.empty()) return;
    const std::string about = "Error adding service latency sampling for " + written;
    if (config_.no_system_account) return Error(about + ": system account not setup");
    if (!IsValidSubject(item.latency_subject) || subject::HasWildcard(item.latency_subject)) {
      Error(about + " on subject " + GoQuote(item.latency_subject) + ": invalid publish subject");
    } else if (item.response != ExportOptions::Response::kSingleton) {
      Error(about + " on subject " + GoQuote(item.latency_subject) + ": bad service response type");
    }
  }

  void ImportError(const ImportOptions& item, const std::string& wrong) {
    Error("Error adding " + KindOf(item.is_service) + " import " + GoQuote(item.subject) + ": " +
          wrong);
  }

  // False after an error.
  bool FinishImport(const std::string& account, Import& item) {
    if (!names_.contains(item.account)) {
      Error(GoQuote(item.account) + " account not defined for " + KindOf(item.is_service) +
            " import");
      return false;
    }
    const std::string own = auth::ShortHash(account);
    const std::string other = auth::ShortHash(item.account);
    std::string wrong;
    for (std::string* text : {&item.subject, &item.prefix, &item.to}) {
      if (wrong.empty()) wrong = subject::ExpandPlaceholders(*text, own, other);
    }
    if (wrong.empty() && !item.is_service && !item.prefix.empty()) {
      if (subject::HasWildcard(item.prefix))
        wrong = "stream import prefix can not contain wildcard tokens";
      item.to = item.prefix + (item.prefix.ends_with('.') ? "" : ".") + item.subject;
    }
    if (!wrong.empty()) ImportError(item, wrong);
    return wrong.empty();
  }

  // The catalog of the running server decides, so that a file has no import that it would drop.
  void CheckImports() {
    subject::AccountId next = 0;
    accounts::Catalog catalog([&next](std::string_view) { return next++; });
    for (const Account& account : config_.accounts) {
      AccountOptions options = {.name = account.name,
                                .exports = account.exports,
                                .imports = {account.imports.begin(), account.imports.end()}};
      const absl::Status status = catalog.Put({std::move(options), std::nullopt});
      if (!status.ok()) Error(std::string(status.message()));
    }
    catalog.TakeChanges(0);
    for (const bool service : {false, true}) {
      catalog.ForEach([&](const accounts::VersionPointer& version) {
        for (const accounts::Version::Refusal& refusal : version->refusals) {
          const ImportOptions& item = version->options().imports[refusal.import];
          if (item.is_service == service) ImportError(item, Reworded(item, refusal.reason));
        }
      });
    }
  }

  // In the words that the reference has for a file.
  static std::string Reworded(const ImportOptions& item, const std::string& reason) {
    if (reason != "invalid subject") return reason;
    if (!IsValidSubject(item.subject))
      return item.is_service ? reason : "stream import not authorized";
    const std::string wrong =
        subject::CheckTransform(item.subject, subject::WithPlaceholders(item.to), true);
    if (wrong.empty() || !subject::HasWildcard(item.subject)) return reason;
    return "failed to create mapping transform for " + KindOf(item.is_service) +
           " import subject from " + GoQuote(item.is_service ? item.to : item.subject) + " to " +
           GoQuote(item.is_service ? item.subject : item.to) + ": " + wrong;
  }

  Config& config_;
  std::set<std::string> names_;
  std::vector<std::string> errors_;
};

}  // namespace

std::vector<std::string> FinishAccounts(Config& config) { return Sharing(config).Check(); }

}  // namespace martlet::config
