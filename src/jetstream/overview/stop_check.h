// Whether a server can stop without a group losing its quorum. Pure.
#pragma once

#include <string>
#include <vector>

#include "metrics/diagnosis.h"

namespace martlet::jetstream {

/// A group in which the server votes, or a stream that has no group.
struct VotingGroup {
  std::string label;  // "stream ORDERS of account APP"
  size_t voters = 1;
  std::vector<std::string> absences =
      {};  // of the other voters that cannot be counted on: "n2 is offline"
  bool in_memory = false;
  size_t assigned = 0;  // the servers that are to vote, with those that still copy
};

/// Collects the reasons against stopping. Those of the kind `quorum` pass when the other servers
/// are back; those of the kind `unreplicated` stay until the streams have three replicas.
///
/// Bound: kListedMax of each kind, and one that counts the rest.
class StopCheck {
 public:
  static constexpr size_t kListedMax = 8;

  void Add(const VotingGroup& group);
  std::vector<metrics::Diagnosis> Finish();

 private:
  std::vector<metrics::Diagnosis> reasons_;
  size_t without_quorum_ = 0;
  size_t unreplicated_ = 0;
};

}  // namespace martlet::jetstream
