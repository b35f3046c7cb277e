// Takes the moves of a cluster's streams from stage to stage.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "jetstream/context.h"
#include "jetstream/move/move_messages.h"
#include "jetstream/supercluster/exchange.h"
#include "jetstream/supercluster/own_changes.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

// For a stream's leader. They leave when its turn is committed.
void ReportMove(const Stream& stream, MoveReport::Kind kind);
void SendToOtherCopy(const Stream& stream, std::string subject, std::string body);

enum class MoveStep : uint8_t { kWait, kFreeze, kArrive, kFinish, kRelease, kDiscard };

/// What follows for a copy from the directory and its leader's report. Pure.
MoveStep NextMoveStep(const StreamDirectory& directory, const StreamKey& key, const MoveState& own,
                      MoveReport::Kind report);

/// Adds the cluster that a stream has just left. Pure.
void AddFormerHome(std::vector<FormerHome>& homes, FormerHome home);

/// It keeps nothing that the next leader would need.
///
/// Ownership: a DirectoryLeader's.
/// Thread:    that of the first engine. Advance() runs in the turn of the meta strand, and waits.
/// Bound:     kIncomingMax copies are made at a time.
class MoveSteps {
 public:
  static constexpr int kIncomingMax = 4;

  MoveSteps(EngineContext& engine, const StreamDirectory& directory, DirectoryExchange& exchange);

  void OnChanged(const StreamKey& key);
  void OnReport(const MoveReport& report);
  /// Returns whether the exchange has a new query.
  bool Advance();
  void Diagnose(std::vector<metrics::Diagnosis>& out) const;

 private:
  struct Move {
    MoveReport report;
    uint64_t query = 0;
    uint64_t retries_at = 0;
    bool is_changing = false;  // on another strand
    std::string error;
  };

  /// The entry of a stream that is to come here, or null.
  const DirectoryEntry* FindOffer(const StreamKey& key) const;
  void Accept(const DirectoryEntry& offer);
  void Continue(const StreamKey& key, const std::shared_ptr<const StreamConfig>& config);
  bool IsArrivalKnown(const StreamKey& key, const std::string& target);
  void Apply(OwnChange change);
  static void Conclude(EngineContext& engine, const StreamKey& key, Move& move,
                       const ApiError& error);

  EngineContext& engine_;
  const std::string self_ = engine_.settings.gateway_name;
  const StreamDirectory& directory_;
  DirectoryExchange& exchange_;
  std::map<StreamKey, std::shared_ptr<Move>> moves_;
  bool has_asked_ = false;
};

}  // namespace martlet::jetstream
