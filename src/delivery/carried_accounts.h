// Which accounts a route carries.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "delivery/accounts.h"

namespace martlet::delivery {

/// The accounts of one route, by number and as its lines name them: a route that is dedicated to
/// one leaves the name out.
///
/// Thread: its shard's. Source: docs/internals/spec/route-protocol.md sections 4, 5.
class CarriedAccounts {
 public:
  struct Rule {
    std::string dedicated;
    int64_t slot = 0;
    int64_t pool_size = 0;
    std::vector<std::string> without;
    bool Has(const std::string& account) const;
    friend bool operator==(const Rule&, const Rule&) = default;
  };

  explicit CarriedAccounts(Accounts& accounts) : accounts_(accounts) {}

  /// `dedicated`: of a dedicated route; empty: the route has `slot` in a pool of `pool_size`, but
  /// for accounts that are `without`, since they have routes of their own. Below 1 there is no
  /// pool, and it carries every account. False when nothing changes.
  bool Assign(std::string dedicated, int64_t slot, int64_t pool_size,
              std::vector<std::string> without);
  /// Whether the other route carries the same accounts.
  bool SameAs(const CarriedAccounts& other) const { return rule_ == other.rule_; }

  bool has(AccountId account) const {
    if (account < known_.size() && known_[account] != Known::kNotYet) [[likely]]
      return known_[account] == Known::kYes;
    return Look(account);
  }
  const Rule& rule() const { return rule_; }
  /// Empty unless the route is dedicated.
  const std::string& dedicated() const { return rule_.dedicated; }

  /// The account that a line with this name is about. Returns nothing if nobody has mentioned it.
  std::optional<AccountId> Find(std::string_view name);
  /// The same for a line that tells interest, which is kept whether or not there is such an account
  /// here. Returns nothing if there are too many.
  std::optional<AccountId> FindOrAdd(std::string_view name);
  /// The account's name as written in a protocol line.
  std::string_view NameInLine(AccountId account) const {
    return rule_.dedicated.empty() ? std::string_view(accounts_[account].name) : std::string_view();
  }

  [[gnu::cold]] void Export(handover::Writer& out) const;
  [[gnu::cold]] void Import(handover::Reader& in);

 private:
  enum class Known : uint8_t { kNotYet, kNo, kYes };

  bool Look(AccountId account) const;
  std::optional<AccountId> Remember(std::optional<AccountId> account);

  Accounts& accounts_;
  Rule rule_;
  bool assigned_ = false;
  mutable std::vector<Known> known_;  // by account
  // Numbers of names that have been in lines; the last one is asked for again and again.
  absl::flat_hash_map<std::string_view, AccountId, base::TextHash> numbers_;
  std::string_view last_name_;
  AccountId last_ = 0;
};

}  // namespace martlet::delivery
