// Ends the streams of a cluster that was given up and has returned, if others have their place.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jetstream/context.h"
#include "jetstream/supercluster/name_rules.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

// These three are pure.

/// What `self` records when it gives that cluster up, while it still has its entries.
GivenUp GiveUp(const StreamDirectory& directory, const std::string& self,
               const std::string& cluster);
/// Whether that cluster has returned, and none of its streams is in the way of those of `self`.
bool HasYielded(const StreamDirectory& directory, const std::string& self, const GivenUp& given_up);
/// The stream that has taken the place of this one of `self`. Where clusters have given each other
/// up, none has.
std::optional<Replacement> FindReplacement(const StreamDirectory& directory,
                                           const std::string& self, const StreamKey& key);

/// Sets such streams aside: they keep their messages, and take no part in the JetStream.
///
/// Ownership: a DirectoryLeader's.
/// Thread:    that of the first engine, in the turn of the meta strand.
class Replacements {
 public:
  Replacements(EngineContext& engine, const StreamDirectory& directory)
      : engine_(engine), directory_(directory) {}

  /// A stream or any entry of that name has changed.
  void OnChanged(const StreamKey& key);
  void Advance();
  void Diagnose(std::vector<metrics::Diagnosis>& out) const;

 private:
  EngineContext& engine_;
  const StreamDirectory& directory_;
  std::set<StreamKey> set_aside_;
  uint64_t looks_at_ = 0;
};

}  // namespace martlet::jetstream
