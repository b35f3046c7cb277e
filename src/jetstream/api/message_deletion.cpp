// STREAM.MSG.DELETE, whose answer waits until an erased message has left all files and objects.
#include <cstdint>
#include <optional>
#include <string>

#include "jetstream/api/api.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/api/request_parts.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

struct DeleteRequest {
  using IsObject = void;
  uint64_t sequence = 0;
  bool no_erase = false;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("seq", self.sequence);
    field("no_erase", self.no_erase);
  }
};

// The reference's two stores answer differently.
ApiError MissingMessage(const Stream& stream, uint64_t sequence) {
  if (stream.config().storage == Storage::kFile) {
    const store::LogState& state = stream.log().state();
    if (sequence > state.last_sequence) return {10057, "stream store EOF", 500};
    if (sequence < state.first_sequence) return {10057, "no message found", 500};
  }
  return {10043, "sequence " + std::to_string(sequence) + " not found"};
}

// Answers with the `outcome` once no working replica and no object has the message.
struct ErasureAnswer {
  bool operator()(bool is_last) const {
    Context& context = stream->context();
    std::string holder;
    if (context.member != nullptr) {
      if (const auto server = ReplicaOf(context)->erasure.AwaitedServer(index))
        holder = "server " + *server;
    } else if (stream->storage().has_unerased()) {
      holder = "the disk";
    }
    // The source of a move has its copy until the move has ended.
    if (const StreamConfig& config = stream->config(); config.Is(MoveStage::kArrived))
      holder = "cluster " + config.move.value().cluster;
    if (holder.empty() && context.offload != nullptr && context.offload->AwaitsErasure(sequence)) {
      holder = "the bucket";
      // Offloading stands still during an upgrade, whose pause this would only make longer.
      is_last |= context.engine.is_held;
    }
    return later.Try([&](ApiAnswer& answer) {
      if (!holder.empty() && !is_last) return false;
      Conclude(holder.empty()
                   ? outcome
                   : ApiError{10057, "message is removed, but not yet erased from " + holder, 500},
               answer);
      return true;
    });
  }

  Stream* stream;
  uint64_t sequence;
  uint64_t index;  // see ReplicaErasure
  ApiError outcome;
  DeferredAnswer later;
};

// A message that is gone already may be that of an erasure which has not ended. So "not found"
// waits too, and tells a client that repeats its request that the message has left all files.
void EraseMessage(const ApiRequest& request, Stream& stream, uint64_t sequence, ApiAnswer& answer) {
  Context& context = stream.context();
  Replica* const replica = ReplicaOf(context);
  const bool exists = stream.log().Has(sequence);
  ApiError outcome = exists ? ApiError() : MissingMessage(stream, sequence);
  // A single server tries a failed erasure again in this way. A replica does that by itself.
  if (exists || replica == nullptr) stream.Apply(op::Erase{sequence});
  if (exists) stream.Remove(sequence);
  uint64_t index = 0;
  if (replica != nullptr) {
    const uint64_t key = RequestKey(request.account, request.message);
    if (exists) {
      replica->erasure.OnProposed();
      replica->leadership.Record({.key = key,
                                  .outcome = RequestRecord::Outcome::kBegun,
                                  .request = CopyOf(request.account, request.message)});
    } else if (context.engine.cluster->requests().FindBegun(key) != nullptr) {
      outcome = {};  // an earlier leader has removed it for this request
    }
    index = replica->erasure.latest();
  } else if (context.offload == nullptr) {
    return Conclude(outcome, answer);  // the commit erases it
  }
  stream.waiting_answers().Add(
      ErasureAnswer{&stream, sequence, index, outcome, DeferredAnswer(request, answer)});
}

}  // namespace

void DeleteMessage(const ApiRequest& request, ApiAnswer& answer) {
  if (request.IsEmpty()) return answer.Fail(BadRequest());
  DeleteRequest wanted;
  if (!ReadBody(request, answer, wanted)) return;
  Stream* const stream = FindStream(request, answer);
  if (stream == nullptr) return;
  if (stream->config().sealed) return answer.Fail({10109, "invalid operation on sealed stream"});
  if (stream->config().deny_delete) {
    return answer.Fail({10057, "message delete not permitted", 500});
  }
  const uint64_t sequence = wanted.sequence;
  if (stream->log().PrepareRemoval(sequence) == nullptr && stream->log().Has(sequence))
    return answer.Fail(stream->storage().ReadError());
  if (!wanted.no_erase && stream->config().storage == Storage::kFile &&
      sequence <= stream->log().state().last_sequence)
    return EraseMessage(request, *stream, sequence, answer);
  Conclude(stream->Remove(sequence) ? ApiError() : MissingMessage(*stream, sequence), answer);
}

}  // namespace martlet::jetstream
