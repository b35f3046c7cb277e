// All accounts of a server, and which of their imports are allowed. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/status/status.h>

#include "accounts/offer.h"
#include "accounts/version.h"

namespace martlet::accounts {

/// Takes definitions from the configuration and from the resolver, and makes versions of them.
///
/// Cost:   a change costs its own imports, and those of its importers if its exports have changed.
/// Thread: one at a time; the control shard's once the server runs.
class Catalog {
 public:
  /// Gives a name its number, or nothing if there are too many.
  using NumberOf = std::function<std::optional<subject::AccountId>(std::string_view)>;

  explicit Catalog(NumberOf number_of) : number_of_(std::move(number_of)) {}

  /// Replaces all accounts that are not from a JWT. The global account and the system account
  /// exist without being listed; in operator mode the second comes from the resolver.
  void Configure(const Options& options);
  /// Adds or replaces one. Changes nothing if a mapping is invalid or there are too many accounts.
  absl::Status Put(Definition definition);
  void Remove(std::string_view name);

  /// Makes the new versions since the last call. `now` is in Unix seconds.
  Changes TakeChanges(int64_t now);
  /// When an account or an activation expires, and TakeChanges() is due. 0: never.
  int64_t next_expiry() const { return expiries_.empty() ? 0 : expiries_.begin()->first; }
  /// Lines for the log about imports that TakeChanges() has newly refused.
  std::vector<std::string> TakeWarnings() { return std::exchange(warnings_, {}); }

  /// As of the last TakeChanges(). Null: there is none.
  VersionPointer Find(std::string_view name) const;
  /// In the order of their names.
  template <class Each>
  void ForEach(Each&& each) const {
    for (const auto& [name, entry] : entries_) {
      if (entry.version != nullptr) each(entry.version);
    }
  }
  /// Whether an account imports from this one.
  bool HasImporters(std::string_view name) const { return importers_.contains(name); }

 private:
  using Names = std::set<std::string, std::less<>>;
  struct Entry {
    subject::AccountId id = 0;
    std::shared_ptr<const Definition> definition;  // null: removed
    std::unique_ptr<const Offer> offer;            // of that; null: nobody has asked yet
    VersionPointer version;
    int64_t expiry = 0;  // its place in expiries_; 0: none
  };

  /// For `default_js_domain`: sends its plain JetStream requests to that domain.
  void MapDefaultDomain(AccountOptions& account);
  void Define(const std::string& name, Entry& entry, std::shared_ptr<const Definition> definition);
  void TouchImporters(std::string_view name);
  VersionPointer Build(const Entry& entry, int64_t now);
  absl::StatusOr<LinkPointer> Resolve(const Definition& importer, size_t place,
                                      const LinkPointer& before, int64_t now);
  bool FormsCycle(const std::string& importer, const Link& link) const;
  void Schedule(const std::string& name, Entry& entry, int64_t now);

  NumberOf number_of_;
  std::map<std::string, Entry, std::less<>> entries_;
  std::map<std::string, Names, std::less<>> importers_;  // by exporter, which may be unknown
  std::map<std::string, std::string> default_domains_;   // by account
  std::string system_account_;
  Names changed_;
  std::set<std::pair<int64_t, std::string>> expiries_;
  std::vector<std::string> warnings_;
};

}  // namespace martlet::accounts
