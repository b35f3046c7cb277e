#include "jetstream/replication/replica/bucket_pieces.h"

#include <algorithm>
#include <utility>

#include "jetstream/engine_context.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/replica/entry.h"

namespace martlet::jetstream {

BucketPieces::BucketPieces(EngineContext& engine, OffloadState state,
                           std::vector<store::SequenceRange> lost, std::function<void()> on_fetched)
    : engine_(engine),
      state_(std::move(state)),
      lost_(store::UnitedRanges(std::move(lost))),
      on_fetched_(std::move(on_fetched)) {}

const OffloadObject* BucketPieces::NextObject(uint64_t from) const {
  const std::vector<OffloadObject>& objects = state_.objects();
  for (auto lost = std::ranges::lower_bound(lost_, from, {}, &store::SequenceRange::last);
       lost != lost_.end(); ++lost) {
    const auto object =
        std::ranges::lower_bound(objects, std::max(from, lost->first), {}, &OffloadObject::last);
    if (object != objects.end() && object->first <= lost->last) return &*object;
  }
  return nullptr;
}

std::optional<note::Piece> BucketPieces::PieceFrom(uint64_t next) {
  const OffloadObject* const object = NextObject(next);
  note::Piece piece = {.last = UINT64_MAX, .is_current = true, .suspected = {next, UINT64_MAX}};
  if (object == nullptr) return piece;
  if (wanted_.last != object->last) {
    const std::vector<store::SequenceRange> covered = {{object->first, object->last}};
    wanted_ = {object->first, object->last, {}, store::CommonRanges(lost_, covered)};
    fetched_ = std::make_shared<StubRebuilder::Fetched>();
    job_ = std::make_unique<BucketJob>(
        engine_, engine_.offload->reads,
        [folder = state_.folder(), own = *object, wanted = wanted_,
         out = fetched_](bucket::Bucket& bucket) {
          return StubRebuilder::Fetch(bucket, folder, {own}, wanted, *out);
        },
        on_fetched_);
  }
  if (!job_->is_done() || !job_->error().empty()) return std::nullopt;
  piece.last = object->last;
  if (!fetched_->loss.empty()) return piece;
  EntryWriter messages;
  for (const store::StoredMessage& stub : fetched_->stubs.Views()) {
    if (stub.sequence >= next) messages.AddStub(stub);
  }
  piece.messages = messages.Take();
  // What it lacks among the lost ones was removed. Of all others it knows nothing.
  piece.suspected.clear();
  for (const store::SequenceRange& range : wanted_.lost) {
    if (range.first > next) piece.suspected.insert(piece.suspected.end(), {next, range.first - 1});
    next = std::max(next, range.last + 1);
  }
  piece.suspected.insert(piece.suspected.end(), {next, UINT64_MAX});
  return piece;
}

}  // namespace martlet::jetstream
