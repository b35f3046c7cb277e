// Keeps the copies of the directory current, and collects votes. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jetstream/supercluster/messages.h"
#include "jetstream/supercluster/name_rules.h"

namespace martlet::jetstream {

/// A round is Receive(), a durable change of the directory, and then Next() for each cluster.
/// Changes are sent once. A digest shows whether one was lost, and then all are sent that the other
/// cluster may lack. Nothing is sent while all copies are complete and no query is open.
///
/// Ownership: a leader's, for its term.
/// Bound:     a message has about kPageBytes each of entries, queries and answers.
class DirectoryExchange {
 public:
  static constexpr size_t kPageBytes = size_t{256} << 10;
  static constexpr uint64_t kRepeatMs = 400;

  /// `first_serial` is above all of earlier leaders.
  DirectoryExchange(const StreamDirectory& directory, std::string self, uint64_t first_serial)
      : directory_(directory), self_(std::move(self)), serial_(first_serial) {}

  /// Returns what must be stored. If that fails, this must not be used again.
  DirectoryChange Receive(std::vector<SyncMessage> messages, uint64_t now);
  /// The highest version of this cluster that another one knows, as from before a loss of its
  /// store.
  uint64_t highest_version() const { return highest_version_; }
  bool owes_answers() const;
  void OnOwnEntry(const StreamKey& key);
  std::optional<SyncMessage> Next(const std::string& cluster, uint64_t now);
  void OnUnreachable(const std::string& cluster) { peers_.erase(cluster); }

  /// Asks all clusters until End(). Each stores the own entry of that key before it answers.
  uint64_t Ask(const StreamKey& key, const std::vector<std::string>& subjects);
  /// Those so far, and the own one.
  NameVotes Votes(uint64_t query) const;
  void End(uint64_t query) { polls_.erase(query); }

 private:
  struct OtherCluster {
    uint64_t complete_version = 0;  // of this cluster, there
    uint64_t sent_version = 0;
    uint64_t repeats_at = 0;
    std::set<StreamKey> unsent;
    bool sends_keys = false;
    bool has_page_out = false;
    uint64_t repaired_serial = 0;  // earlier mismatches are dealt with
    uint64_t repaired_version = UINT64_MAX;
    uint64_t repairs_at = 0;
    bool is_owed_reply = false;
    uint64_t mismatch = 0;
    std::vector<NameQuery> queries;
  };
  struct Poll {
    NameQuery query;
    NameVotes votes = {};
    std::map<std::string, uint64_t> repeats_at = {};
  };
  class Copy;

  void TakeReply(SyncMessage& message, OtherCluster& peer, uint64_t now);
  void AddEntry(const StreamKey& key, SyncMessage& message) const;
  void AddQueries(const std::string& cluster, uint64_t now, SyncMessage& message);
  void AddAnswers(const std::string& cluster, SyncMessage& message);

  const StreamDirectory& directory_;
  const std::string self_;
  uint64_t serial_;
  uint64_t highest_version_ = 0;
  std::map<std::string, OtherCluster> peers_;
  std::map<uint64_t, Poll> polls_;
};

}  // namespace martlet::jetstream
