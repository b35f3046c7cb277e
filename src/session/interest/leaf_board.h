// Announces interest to the links of one shard.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "leaf/interest_table.h"
#include "session/interest/index_walk.h"
#include "session/interest/peer_interest.h"
#include "session/shard_context.h"

namespace martlet::session {

class LeafTraffic;

/// Keeps a leaf::InterestTable for each account that has a link here.
///
/// The first link of an account costs a walk through the index, in pieces between turns. Accounts
/// that arrive during a walk share the next one.
///
/// Ownership: a part of LocalInterest.
/// Thread:    its shard's.
/// Memory:    about 170 bytes for each filter of those accounts.
class LeafBoard {
 public:
  explicit LeafBoard(ShardContext& context) : context_(context) {}

  void Join(LeafTraffic& link);
  void Leave(LeafTraffic& link);

  /// The weight of a filter of this server's clients.
  void OnLocal(const subject::Filter& filter, uint32_t weight);
  void OnPeerInterest(const PeerInterest& interest);
  /// Its imports or mappings may have changed.
  void OnAccountChanged(AccountId account);

  /// REQUIRES: the account has a link.
  const leaf::InterestTable& InterestOf(AccountId account) const {
    return tables_.at(account)->interest;
  }

  bool busy() const { return walk_.is_active() || !telling_.empty() || !dissolving_.empty(); }
  void Continue();

  // For an upgrade. The first walk compares what the links were told with the index.

  void Export(handover::Writer& out) const;
  /// Instead of Join(), for a link that was imported. Nothing happens before FinishImport().
  void Inherit(LeafTraffic& link, handover::Reader& in);
  /// After the links.
  void Import(handover::Reader& in);
  /// REQUIRES: as for LocalInterest::FinishImport().
  void FinishImport();

 private:
  struct Table {
    leaf::InterestTable interest;
    std::vector<std::string> fixed;  // sorted: what the server wants without a subscription
    uint64_t complete_after = 0;     // that many walks
    bool is_inherited = false;
  };
  static constexpr size_t kPieceFilters = IndexWalk::kPieceFilters;

  Table* Find(AccountId account);
  void BeginWalk(AccountId account, Table& table);
  void UpdateFixed(AccountId account, Table& table);
  void ContinueWalk();
  void ContinueTelling();
  void TryBlocked();

  ShardContext& context_;
  absl::flat_hash_map<AccountId, std::unique_ptr<Table>> tables_;
  std::vector<std::unique_ptr<Table>> dissolving_;
  // A link that does not know everything is in one of these.
  std::deque<LeafTraffic*> telling_;
  std::vector<LeafTraffic*> blocked_;  // by its output
  std::vector<LeafTraffic*> awaiting_walk_;
  uint64_t walks_ = 0;  // that have ended
  uint64_t walks_wanted_ = 0;
  IndexWalk walk_;
  base::Timer blocked_timer_ = base::Timer::Bind<&LeafBoard::TryBlocked>(this);
};

/// Whether this server announces that subject, to notice a loop in the account.
bool IsOwnLoopSubject(const ShardContext& context, AccountId account, std::string_view subject);
/// Whether a server does whose cluster has the name of this one.
bool IsLoopSubjectOfCluster(const ShardContext& context, std::string_view subject);

}  // namespace martlet::session
