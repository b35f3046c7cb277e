// Speaks for a cluster in the supercluster.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "jetstream/move/move_steps.h"
#include "jetstream/supercluster/directory_store.h"
#include "jetstream/supercluster/exchange.h"
#include "jetstream/supercluster/pending_requests.h"
#include "jetstream/supercluster/replacements.h"

namespace martlet::jetstream {

/// Makes the own entries follow the streams and the claims, stores those of the other clusters,
/// and sends and answers queries.
///
/// Ownership: the supercluster's, for one term.
/// Thread:    that of the first engine. All but OnChanged() run in the turn of the meta strand.
class DirectoryLeader {
 public:
  DirectoryLeader(EngineContext& engine, DirectoryStore& store);

  MoveSteps& moves() { return moves_; }
  Replacements& replacements() { return replacements_; }
  PendingRequests& requests() { return requests_; }
  const PendingRequests& requests() const { return requests_; }
  /// A stream or any entry of that name has changed.
  void OnChanged(const StreamKey& key) {
    changed_.insert(key);
    moves_.OnChanged(key);
    replacements_.OnChanged(key);
  }
  bool has_changes() const { return !changed_.empty(); }

  // A round. The caller commits the change in between, and ends the term if that fails.
  DirectoryChange Prepare(std::vector<SyncMessage> messages);
  bool owes_answers() const { return exchange_.owes_answers(); }
  void Finish();

 private:
  void AddOwnEntries(uint64_t version, DirectoryChange& change);
  void AddMove(const DirectoryEntry* before, DirectoryEntry& entry) const;
  void AddOutsiders(DirectoryChange& change);
  void ConfirmSome();
  StreamFacts FactsOf(const StreamConfig& config) const;
  std::vector<std::vector<std::string>> ServerTags() const;

  EngineContext& engine_;
  const std::string self_ = engine_.settings.gateway_name;
  const StreamDirectory& directory_;
  ClusterLinks links_;
  std::set<StreamKey> changed_;
  DirectoryExchange exchange_;
  PendingRequests requests_{engine_, directory_, exchange_, links_, changed_};
  MoveSteps moves_{engine_, directory_, exchange_};
  Replacements replacements_{engine_, directory_};
  bool has_begun_ = false;
  uint64_t checks_returns_at_ = 0;
  std::map<std::string, uint64_t> outside_since_;
  std::map<StreamKey, uint64_t> unconfirmed_;  // and when each is asked for
};

}  // namespace martlet::jetstream
