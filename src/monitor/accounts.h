// The endpoints /accountz and /accstatz.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "monitor/inquiry.h"
#include "monitor/query.h"

namespace martlet::monitor {

/// /accountz without `acc`: their names.
struct AccountzQuery {
  std::string account;  // empty: all
  bool detail_only = false;
};
/// /accstatz.
struct AccstatzQuery {
  bool unused = false;                     // also those without connections
  std::vector<std::string> accounts = {};  // only these; empty: all
};

http::Response AccountNames(const ServerSnapshot& server);

/// Adds up what the connections of each account have done, open ones and closed ones.
///
/// Source: docs/internals/spec/monitoring-and-logs.md section 2, /accountz and /accstatz; reference
///         accountInfo, AccountStatz.
class AccountsInquiry final : public Inquiry {
 public:
  AccountsInquiry(AccountzQuery query, unsigned shards)
      : shards_(shards),
        accounts_{std::move(query.account)},
        details_(true),
        detail_only_(query.detail_only) {}
  AccountsInquiry(AccstatzQuery query, unsigned shards)
      : shards_(shards), accounts_(std::move(query.accounts)), unused_(query.unused) {}

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;

 private:
  struct Sum {
    uint64_t connections = 0;
    uint64_t subscriptions = 0;
    AccountTotals traffic;
  };

  http::Response Details(const ServerSnapshot& server);

  const unsigned shards_;
  const std::vector<std::string> accounts_;
  const bool details_ = false;
  const bool detail_only_ = false;
  const bool unused_ = false;
  unsigned shard_ = 0;
  bool first_ = true;
  std::map<std::string, Sum, std::less<>> sums_;
};

}  // namespace martlet::monitor
