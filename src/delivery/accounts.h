// Accounts by name and by number.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include "base/hash.h"
#include "base/linked_list.h"
#include "handover/fields.h"
#include "subject/filter.h"

namespace martlet::delivery {

using subject::AccountId;
using subject::kGlobalAccountName;

/// The account that a subject belongs to. Never moves.
struct Account {
  explicit Account(std::string_view its_name) : name(its_name) {}

  const std::string name;
  std::atomic<int64_t> clients{0};  // that have authenticated and are connected
  std::mutex seats_mutex;           // guards `seats`
  base::LinkedList seats;           // of those clients, oldest first: session/login/client_seat.h
  std::atomic<int64_t> leaves{0};   // links to leaf nodes and hubs that are up
  base::LinkedList leaf_seats;      // of those, also under seats_mutex
  std::atomic<bool> clients_changed{
      false};  // the control shard has been told, and has yet to count them

  // Of connections that have closed.
  std::atomic<uint64_t> in_msgs{0};
  std::atomic<uint64_t> in_bytes{0};
  std::atomic<uint64_t> out_msgs{0};
  std::atomic<uint64_t> out_bytes{0};
  std::atomic<uint64_t> slow_consumers{0};
};

/// All accounts that this process has heard of. A name gets its number when a configuration or
/// another server mentions it first, and keeps it: other servers tell their interest only once, and
/// a reload may add the account later.
///
/// Thread: any. Lookup by name takes a lock, so busy callers cache the number. Access by number
///         needs no lock, because an account exists before its number is handed out.
/// Bound:  other servers can mention at most kMentionedMax new names, and definitions kDefinedMax.
class Accounts {
 public:
  static constexpr size_t kMentionedMax = 65536;
  static constexpr size_t kDefinedMax = 900'000;

  Accounts() { NumberOf(kGlobalAccountName); }
  Accounts(const Accounts&) = delete;
  Accounts& operator=(const Accounts&) = delete;

  /// For a name of the configuration.
  AccountId NumberOf(std::string_view name);
  /// For a name with a definition. Returns nothing if it is new and there are too many.
  std::optional<AccountId> NumberOfDefined(std::string_view name);
  /// For a name that another server mentions. Returns nothing if it is new and there are too many.
  std::optional<AccountId> NumberOfMentioned(std::string_view name);
  /// Returns nothing if nobody has mentioned it.
  std::optional<AccountId> Find(std::string_view name) const;

  /// All names with their numbers, so that the rest of a hand-over record can use the numbers.
  [[gnu::cold]] void Export(handover::Writer& out) const;
  /// REQUIRES: before any other name is added.
  [[gnu::cold]] void Import(handover::Reader& in);
  /// Reads the number of an account, and fails the reader if there is no such one.
  AccountId Read(handover::Reader& in) const;

  Account& operator[](AccountId account) const {
    return *(*blocks_[account / kBlock])[account % kBlock];
  }

 private:
  static constexpr size_t kBlock = 256;
  static constexpr size_t kBlocks = 4096;
  using Block = std::array<std::unique_ptr<Account>, kBlock>;

  AccountId Add(std::string_view name);  // while locked

  mutable std::mutex mutex_;  // guards all members below during insertion and lookup
  absl::flat_hash_map<std::string_view, AccountId, base::TextHash> numbers_;
  absl::flat_hash_set<AccountId> only_mentioned_;
  std::array<std::unique_ptr<Block>, kBlocks> blocks_;
};

}  // namespace martlet::delivery
