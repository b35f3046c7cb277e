// When a cluster may take a name, and where a stream goes. Pure.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "jetstream/host.h"
#include "jetstream/shared/stream_directory.h"
#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {

using ClusterLinks = std::vector<ClusterLink>;

/// Whether there is a link to that cluster, and it has this scope.
bool IsReachable(const ClusterLinks& links, const std::string& cluster);

/// The clusters that may claim names, sorted. One that was never seen counts.
std::vector<std::string> VotersOf(const StreamDirectory& directory, const std::string& self,
                                  const ClusterLinks& links);

/// One cluster's answer to a query.
struct NameVote {
  std::shared_ptr<const std::vector<ClusterRecord>> members;  // as it knows them, itself too
  std::vector<DirectoryEntry> conflicts = {};
};
using NameVotes = std::map<std::string, NameVote>;

/// Without their tags.
std::vector<ClusterRecord> MembersOf(const StreamDirectory& directory);

/// Whether any other cluster's quorum has a cluster in common with these; see
/// docs/internals/supercluster.md.
bool IsQuorum(const StreamDirectory& directory, const std::string& self, const NameVotes& votes);

/// All conflicts, except those that another voter knows to have ended.
std::vector<DirectoryEntry> CurrentConflicts(const NameVotes& votes);

/// How many of its servers have the tags and take streams. A cluster without a meta group announces
/// the tags of only one, and the others are taken to be like that.
int64_t FittingServers(const ClusterRecord& cluster, const Placement& placement);

/// For a move to or from a cluster that is not ClusterRecord::is_upgraded.
ApiError NotUpgraded(const std::string& cluster);

/// The cluster for a new stream: the named one, or else one with enough fitting servers, the own
/// one first.
std::string ChooseCluster(const StreamDirectory& directory, const std::string& self,
                          const ClusterLinks& links, const Placement& placement, int64_t replicas);

}  // namespace martlet::jetstream
