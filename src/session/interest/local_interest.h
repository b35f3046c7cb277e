// Announces the interest of this server's clients to other servers.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "delivery/accounts.h"
#include "delivery/shard_messages.h"
#include "session/interest/downlink_sums.h"
#include "session/interest/index_walk.h"
#include "session/interest/inherited_interest.h"
#include "session/interest/interest_sum.h"
#include "session/vocabulary.h"
#include "subject/subject_index.h"

namespace martlet::session {

class LeafBoard;
class RouteInterest;
struct ShardContext;

/// A queue group that other servers are not told of. No client can have a name like this.
inline constexpr std::string_view kPrivateGroup = " ";

/// What peers are told: of a plain filter whether it is wanted, of a group how many want it.
uint32_t AnnouncedWeight(const subject::Filter& local);

/// One shard's part in announcing local interest to the cluster.
///
/// Every index change is announced to the shards with routes as a filter to inspect, not as an
/// event. Each such shard reads the current state across all shards, and updates its routes if that
/// differs from its last announcement. So the last inspection is correct however changes on
/// different shards are reordered; each route has one writer, and a filter that a million clients
/// want is one line. A change enters the same ring ahead of its client's next message, so a request
/// never arrives before the interest in its reply.
///
/// A new route receives the whole board in pieces between turns, and receives every change
/// immediately.
///
/// After an upgrade the board begins with what the previous binary has told. A walk through the
/// index, again in pieces, matches that with the present filters, and the routes get only the
/// differences.
///
/// Thread: its shard's, always.
/// Memory: 12 to 30 bytes for each filter of an account that some route of the shard carries; the
///         filters stay pinned in the index while they are listed here.
class LocalInterest {
 public:
  explicit LocalInterest(ShardContext& context);
  ~LocalInterest();
  LocalInterest(const LocalInterest&) = delete;
  LocalInterest& operator=(const LocalInterest&) = delete;

  // Changes that clients of this shard make.

  /// After SubjectIndex::Add. Only what others can notice is announced.
  void OnAdded(subject::Filter& filter) {
    if (filter.queued() || filter.members(shard_id()) == 1) Announce(filter);
  }
  /// After SubjectIndex::RemoveAndPin; takes over the pin.
  void OnRemoved(subject::Filter* pinned) {
    if (pinned == nullptr) return;
    Announce(*pinned);
    Unpin(*pinned);
  }
  /// While held, this shard's own routes are told nothing: many changes of one client become one.
  void Hold() { held_ = true; }
  void Release();

  /// A change on another shard.
  void OnRecord(const InterestRecord& record) { Look(*record.filter); }
  /// A change behind a route or a link, on any shard.
  void OnPeerInterest(const PeerInterest& interest);

  /// For the links of this shard.
  LeafBoard& leaves() { return *leaves_; }
  DownlinkSums& downlinks() { return downlinks_; }

  /// Calls `each` for every entry on the board.
  void ForEach(absl::FunctionRef<void(const Announcement&)> each) const;
  /// Calls `each(account, sum)` for every account that has had an entry on the board. `sum` covers
  /// the interest sent to a route that carries the account, once that route is up to date.
  template <class Each>
  void ForEachAccount(Each&& each) const {
    for (const auto& [account, table] : tables_) each(account, table.sum);
  }

  // Routes of this shard.

  /// The route was registered, or its peer asks for a replay. Sends it all interest incrementally.
  void Join(RouteInterest& route);
  /// The same after its accounts have changed.
  void JoinAgain(RouteInterest& route);
  void Leave(RouteInterest& route);
  /// Whether there is more interest to send.
  bool busy() const;
  /// Continues sending; returns true while there is more to do.
  bool Continue();

  // For an upgrade.

  /// What the routes have been told.
  [[gnu::cold]] void Export(handover::Writer& out) const;
  /// REQUIRES: the shard has had no route.
  [[gnu::cold]] void Import(handover::Reader& in);
  /// For a route that was imported: like Join(), but nothing happens before FinishImport().
  [[gnu::cold]] void Inherit(RouteInterest& route);
  /// REQUIRES: the subscriptions that stay are in the index, on all shards. Until now no shard has
  /// announced them to this one.
  [[gnu::cold]] void FinishImport();

 private:
  struct Entry {
    subject::Filter* filter;  // pinned
    uint32_t weight;          // as last announced
  };
  // Of an account that some route of this shard carries.
  struct Table {
    InterestSum sum;
    std::vector<Entry> entries;
    absl::flat_hash_map<const subject::Filter*, uint32_t> places;
    std::unique_ptr<InheritedInterest> inherited;  // also in `sum`; null after the first walk
  };
  // A route that has not been told everything. Entries below the number are still missing; a hole
  // is filled with the last entry, so what moves down was told already.
  struct Newcomer {
    RouteInterest* route;
    std::map<AccountId, size_t> missing;
    std::string downlinks_told = {};  // a cursor
    bool knows_downlinks = false;
  };
  static constexpr size_t kPieceFilters = IndexWalk::kPieceFilters;

  unsigned shard_id() const;
  bool gateways_busy() const;
  void Announce(subject::Filter& filter);
  void Look(subject::Filter& pinned);
  void Enter(Table& table, subject::Filter& pinned, uint32_t weight);
  void Tell(const Announcement& announcement);
  void AddNewcomer(RouteInterest& route);
  void WithdrawInherited();
  static void Visit(const Table& table, absl::FunctionRef<void(const Announcement&)> each);
  Table* TableOf(AccountId account);
  bool IsCarried(AccountId account) const;
  void Erase(Table& table, uint32_t place);
  void Unpin(subject::Filter& filter);
  void BeginWalk();
  void DropTablesOfNobody();
  bool ContinueWalk();
  bool ContinueNewcomers();
  bool ContinueDropping();

  ShardContext& context_;
  const std::unique_ptr<LeafBoard> leaves_;
  DownlinkSums downlinks_;  // while the shard has routes
  std::map<AccountId, Table> tables_;
  std::vector<RouteInterest*> routes_;
  std::vector<Newcomer> newcomers_;
  std::vector<Entry> dropped_;  // of tables that nobody needs any more, still pinned
  IndexWalk walk_;
  bool held_ = false;
  std::vector<subject::Filter*> held_back_;  // pinned
};

}  // namespace martlet::session
