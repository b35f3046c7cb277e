// What the bucket has of the messages that all replicas have lost.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/offload/stub_rebuilder.h"
#include "jetstream/shared/notes.h"

namespace martlet::jetstream {

/// Takes part in a pass of a ReplicaRepair like one more replica.
///
/// Bound: the stubs of one object.
class BucketPieces {
 public:
  /// `on_fetched` is called between turns.
  BucketPieces(EngineContext& engine, OffloadState state, std::vector<store::SequenceRange> lost,
               std::function<void()> on_fetched);

  /// Whether an object covers any lost sequence.
  bool has_any() const { return NextObject(0) != nullptr; }
  /// Nothing: it is under way, or there is an error().
  std::optional<note::Piece> PieceFrom(uint64_t next);
  std::string error() const { return job_ == nullptr ? "" : job_->error(); }

 private:
  const OffloadObject* NextObject(uint64_t from) const;

  EngineContext& engine_;
  const OffloadState state_;
  const std::vector<store::SequenceRange> lost_;
  const std::function<void()> on_fetched_;
  RebuiltBlock wanted_;
  std::shared_ptr<StubRebuilder::Fetched> fetched_;  // the worker's, until the job is done
  std::unique_ptr<BucketJob> job_;
};

}  // namespace martlet::jetstream
