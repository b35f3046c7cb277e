// This cluster's streams, as its directory needs them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jetstream/context.h"
#include "jetstream/supercluster/stream_directory.h"

namespace martlet::jetstream {

/// The subjects of a stream of this cluster, also of a closed one. Nothing: there is none.
std::optional<std::vector<std::string>> OwnSubjects(EngineContext& engine,
                                                    const StreamDirectory& directory,
                                                    const StreamKey& key);

/// As the meta group or the holder has it now. Its `config` is null if there is none, or it is
/// closed.
StreamCatalog::Listed OwnStream(EngineContext& engine, const StreamKey& key);

/// Those of its streams, and of its entries.
std::set<StreamKey> OwnKeys(EngineContext& engine, const StreamDirectory& directory);

/// Marks the streams that may have a twin; see subject::kLocalMarkRoot. Every member does, so that
/// the marks outlast a leader.
///
/// Thread: that of the first engine.
class LocalMarks {
 public:
  explicit LocalMarks(Context& context) : context_(context) {}

  void Review(const StreamDirectory& directory, const StreamKey& key);
  const auto& all() const { return marks_; }

 private:
  void Ignore(const Incoming& /*message*/) {}

  Context& context_;
  std::map<StreamKey, std::map<std::string, Inlet>> marks_;
};

/// Keeps subject::kLeaderlessMark. Not for a usual election, through which requests wait.
///
/// Thread: that of the first engine.
class LeaderlessMark {
 public:
  explicit LeaderlessMark(Context& context) : context_(context) {}

  void Tick();

 private:
  void Ignore(const Incoming& /*message*/) {}

  Context& context_;
  uint64_t had_leader_at_ = context_.engine.timers.now();
  std::optional<Inlet> mark_;
};

}  // namespace martlet::jetstream
