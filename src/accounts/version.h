// One account as it is at one time. Plain data.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "accounts/link.h"
#include "accounts/mapping.h"
#include "auth/account_claims.h"
#include "martlet/options.h"
#include "subject/account.h"
#include "subject/account_rules.h"

namespace martlet::accounts {

/// What the configuration or a JWT says about an account.
struct Definition {
  AccountOptions options;
  std::optional<auth::AccountClaims> claims;  // none: it is from the configuration
};

/// What an account's messages need. Most accounts have none.
struct Routing {
  std::vector<LinkPointer> streams;
  std::vector<LinkPointer> services;
  std::vector<Mapping> mappings;
  subject::AccountRules rules;                   // places in `services` and `mappings`
  subject::FilterTree<uint32_t> stream_filters;  // places in `streams`, by local filter
  bool inspects = false;  // it has mappings or a trace destination, which publishers apply
};

/// A definition together with those of its imports that their exporters allow now. A change makes
/// a new version, and leaves all other accounts alone.
///
/// Thread: any; it never changes.
struct Version {
  /// An import without effect.
  struct Refusal {
    size_t import;  // its place in the options
    std::string reason;
    friend bool operator==(const Refusal&, const Refusal&) = default;
  };

  const AccountOptions& options() const { return definition->options; }
  const std::string& name() const { return options().name; }
  /// Null: it is from the configuration.
  const auth::AccountClaims* claims() const {
    return definition->claims ? &*definition->claims : nullptr;
  }

  subject::AccountId id = 0;
  std::shared_ptr<const Definition> definition;
  int64_t made_at = 0;  // Unix seconds
  bool is_expired = false;
  bool exports_streams = false;
  std::unique_ptr<const Routing> routing;  // null: no imports, mappings or traces
  std::vector<Refusal> refusals;
};

using VersionPointer = std::shared_ptr<const Version>;

struct Change {
  subject::AccountId id = 0;
  VersionPointer version;  // null: the account has been removed
};
using Changes = std::vector<Change>;

/// One thread's present versions.
class Versions {
 public:
  /// Null: there is no such account, or it has not been looked up yet.
  const Version* Find(subject::AccountId id) const {
    return id < all_.size() ? all_[id].get() : nullptr;
  }
  const Routing* RoutingOf(subject::AccountId id) const {
    const Version* const version = Find(id);
    return version == nullptr ? nullptr : version->routing.get();
  }
  bool ExportsStreams(subject::AccountId id) const {
    const Version* const version = Find(id);
    return version != nullptr && version->exports_streams;
  }
  template <class Each>
  void ForEach(Each&& each) const {
    for (const VersionPointer& version : all_) {
      if (version != nullptr) each(*version);
    }
  }
  /// Returns the version before.
  VersionPointer Apply(const Change& change) {
    if (change.id >= all_.size()) all_.resize(change.id + size_t{1});
    return std::exchange(all_[change.id], change.version);
  }

 private:
  std::vector<VersionPointer> all_;
};

}  // namespace martlet::accounts
