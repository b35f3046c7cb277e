#include "jetstream/replication/members/copy_sender.h"

#include <algorithm>
#include <utility>

#include "jetstream/headers.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/members/copy_pace.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"
#include "jetstream/stream/stream.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {
namespace {

// Replicas learn ids only from messages, so each removed one in [from, end) comes
// and goes once more, with nothing but its id. False: the piece is full, and some are left.
bool CopyRemovedIds(const RecentIds& ids, uint64_t from, uint64_t end, uint64_t bytes,
                    EntryWriter& messages) {
  // A member that is short of memory asks for no bytes, and should not wait for the sake of ids.
  if (from >= end || bytes == 0 || ids.empty() || ids.newest().sequence < from) return true;
  bool fits = true;
  ids.ForEachAfter(from - 1, [&](const RecentIds::Id& id) {
    if (id.sequence >= end) return false;
    fits = messages.size() < bytes;
    if (!fits) return false;
    std::string headers;
    AddHeader(headers, "Nats-Msg-Id", id.text);
    messages.Add(op::Append{{id.sequence, id.time_ns, "_", headers, {}}});
    messages.Add(op::Remove{id.sequence});
    return true;
  });
  return fits;
}

}  // namespace

void CopySender::OnRequest(ServerId from, const note::CopyRequest& request) {
  if (!replica_.group().is_leader() || raft::ServerOf(request.member) != from) return;
  std::erase_if(copy_requests_, [&](const auto& one) { return one.first == from; });
  copy_requests_.emplace_back(from, request);
  replica_.Poke();
}

// Also before its Stream runs: the first commit of a leader may need the member that copies.
void CopySender::ServeAll() {
  if (replica_.now() >= retain_until_) {
    retain_until_ = kNotDue;
    replica_.group().Retain(0);
  }
  for (const auto& [server, request] : std::exchange(copy_requests_, {})) {
    // The receiver removes the messages that this replica lacks.
    if (!replica_.leads()) replica_.damage.CheckLoad();
    if (!replica_.group().is_leader() || !replica_.store().is_loaded() ||
        replica_.store().head().damaged || replica_.is_malformed() || !Serve(server, request))
      return;
  }
}

bool CopySender::Serve(ServerId to, const note::CopyRequest& request) {
  static_assert(CopyPace::kBytesMax > CommitWindow::kBytesMax);
  constexpr uint64_t kRetainMs = 10'000;
  if (!replica_.group().applied().members.Has(request.member)) return true;
  if (!replica_.store().offload().empty()) {
    const note::Status* const status = cluster_.servers().StatusOf(to);
    if (status == nullptr) return true;
    if (!status->server.has_offload) {
      cluster_.syncs().ReportOnce(
          replica_.key(), "JetStream cannot copy '" + replica_.key().Label() + "' to " +
                              status->server.name + ", which lacks the block jetstream.offload");
      return true;
    }
  }
  const uint64_t bytes = std::min(request.bytes, CopyPace::kBytesMax);
  const store::MessageLog& log = *replica_.store().log();
  const store::SubjectFilter all;
  EntryWriter messages;
  Slice slice(strand_);
  bool is_complete = false;
  for (uint64_t from = std::max<uint64_t>(request.next, 1), at = 0;; from = at + 1) {
    at = log.Next(all, from);
    const uint64_t end = at != 0 ? at : log.state().last_sequence + 1;
    if (!CopyRemovedIds(replica_.store().ids().recent(), from, end, bytes, messages)) break;
    is_complete = at == 0;
    if (is_complete || messages.size() >= bytes) break;
    store::StoredMessage message;
    if (!log.ReadHead(at, message)) {
      // Its removal, if it comes to that, must be committed first.
      if (replica_.leads()) {
        strand_.stream->DropDamaged(at);
      } else if (!log.read_refused()) {
        replica_.damage.Repairs(at);
      }
      return false;
    }
    if (bytes <= CopyPace::kSmallBytes && message.headers.size() + message.body.size() > bytes)
      break;
    if (message.stub_bytes) StreamOffload::Of(strand_).OnStubsCopied();
    message.stub_bytes ? messages.AddStub(message) : messages.Add(op::Append{message});
    strand_.steps += StepsFor(message.body.size());
    slice.YieldIfUsed();
  }
  const uint64_t applied = replica_.group().applied().index;
  // The receiver checks no totals before this entry, so it must be one that the log still has.
  const uint64_t trusted = std::min(replica_.damage.trusted_from(), replica_.group().last_index());
  note::Copy copy = {replica_.key(), request.token,
                     replica_.leads() ? applied : std::max(applied, trusted), messages.Take()};
  const bool is_sound =
      replica_.leads() || (copy.index == applied && replica_.store().has_expected_totals());
  if (is_sound) copy.first_sequence = log.state().first_sequence;
  // After a start, the blocks can be ahead of the entries that are applied.
  copy.erased_index = is_sound ? replica_.store().head().erased_index : UINT64_MAX;
  if (is_complete) {
    copy.rest = replica_.store().Record();
    copy.rest->replica->member.set_position(replica_.group().applied());
    // 0 lets the receiver share the claims. Those of a copied store are foreign to it as well.
    if (auto& offload = copy.rest->offload;
        offload && offload->store == strand_.engine.offload->StoreIdentity())
      offload->store = 0;
    copy.ranges = replica_.store().Ranges();
    if (retain_until_ == kNotDue) replica_.group().Retain(applied);
    retain_until_ = replica_.now() + kRetainMs;
  } else if (request.held != 0 && is_sound) {
    // Listing them takes a pass over the stream, so it must free a good part.
    const uint64_t needed = log.state().messages - log.Count(all, request.next);
    if (needed < request.held - request.held / 32)
      copy.ranges = replica_.store().Ranges(request.ranges_from, CopyPace::kRangesMax);
  }
  cluster_.notes().Send(to, std::move(copy));
  return true;
}

}  // namespace martlet::jetstream
