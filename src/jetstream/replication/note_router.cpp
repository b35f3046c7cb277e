#include "jetstream/replication/note_router.h"

#include <functional>
#include <optional>
#include <utility>
#include <variant>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/former_followers.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {

namespace {

// The shard that takes a note.
struct Destination {
  unsigned operator()(const note::Request& request) const {
    return cluster.router().ShardOf(request);
  }
  unsigned operator()(const note::CopyRequest& request) const {
    return request.key.name.empty() ? 0 : cluster.ShardOf(request.key);
  }
  unsigned operator()(const note::Copy& copy) const { return cluster.ShardOf(copy.key); }
  unsigned operator()(const note::Fetch& fetch) const { return cluster.ShardOf(fetch.origin); }
  unsigned operator()(const note::Fetched& one) const { return cluster.ShardOf(one.follower); }
  unsigned operator()(const note::Transfer& one) const { return cluster.ShardOf(one.key); }
  unsigned operator()(const note::PieceRequest& one) const { return cluster.ShardOf(one.key); }
  unsigned operator()(const note::Piece& one) const { return cluster.ShardOf(one.key); }
  unsigned operator()(const note::Dropped& one) const { return cluster.ShardOf(one.key); }
  unsigned operator()(const note::Erasure& one) const { return cluster.ShardOf(one.key); }
  unsigned operator()(const note::Receipt& one) const {
    return one.key.name.empty() ? 0 : cluster.ShardOf(one.key);
  }
  template <class OfServer>
  unsigned operator()(const OfServer& /*note*/) const {
    return 0;
  }

  Cluster& cluster;
};

struct Dispatcher {
  void operator()(note::Status& status) const {
    cluster.servers().OnStatus(from, std::move(status));
  }
  void operator()(note::Members& report) const {
    cluster.meta_leader().Add(from, std::move(report));
  }
  void operator()(note::Lost& report) const { cluster.meta_leader().Add(from, std::move(report)); }
  void operator()(note::Register& report) const {
    cluster.meta_leader().Add(from, std::move(report));
  }
  void operator()(note::Request& request) const { cluster.router().OnRequest(std::move(request)); }
  void operator()(note::Question& one) const {
    cluster.questions().OnQuestion(from, std::move(one));
  }
  void operator()(note::Answer& one) const { cluster.questions().OnAnswer(from, std::move(one)); }
  void operator()(const note::CopyRequest& request) const {
    if (request.key.name.empty()) return cluster.meta().OnCopyRequest(from, request);
    if (Replica* const replica = cluster.replicas().Find(request.key))
      replica->sender.OnRequest(from, request);
  }
  void operator()(note::Copy& copy) const {
    if (Replica* const replica = cluster.replicas().Find(copy.key))
      replica->receiver.OnCopy(std::move(copy));
  }
  void operator()(const note::PieceRequest& request) const {
    if (Replica* const replica = cluster.replicas().Find(request.key))
      replica->damage.pieces.OnRequest(from, request);
  }
  void operator()(note::Piece& piece) const {
    if (Replica* const replica = cluster.replicas().Find(piece.key))
      replica->damage.repair.OnPiece(from, std::move(piece));
  }
  void operator()(note::Dropped& list) const {
    if (Replica* const replica = cluster.replicas().Find(list.key))
      replica->dropped.OnNote(std::move(list));
  }
  void operator()(note::Erasure& erasure) const {
    Replica* const replica = cluster.replicas().Find(erasure.key);
    if (replica != nullptr && replica->group().id() == erasure.group)
      return replica->erasure.OnNote(from, erasure);
    // Files that it cannot load, or has yet to replace, are those of a replica out of service.
    if (!std::exchange(erasure.is_answer, true)) cluster.notes().Send(from, std::move(erasure));
  }
  void operator()(note::MetaCopy& copy) const {
    cluster.meta().OnCopy(std::move(copy));
    cluster.WantMetaWork();
  }
  void operator()(note::Fetch& fetch) const {
    if (!fetch.ends && IsFormerFollower(cluster.state(), cluster.engine().settings, fetch.origin,
                                        fetch.request.follower)) {
      return;
    }
    Replica* const replica = cluster.replicas().Find(fetch.origin);
    if (replica != nullptr && !replica->leads()) return replica->fetches.Add(from, fetch);
    fetch.request.server = from;
    fetch.request.filter = store::SubjectFilter(std::move(fetch.filters));
    PostTo(fetch.origin, [ends = fetch.ends, request = std::move(fetch.request)](Strand& origin) {
      if (origin.stream == nullptr) return;
      ends ? origin.followers().Remove(request.follower, request.feed, request.consumer)
           : origin.followers().Add(request);
    });
  }
  void operator()(note::Fetched& fetched) const {
    PostTo(fetched.follower, [reply = std::move(fetched.reply)](Strand& follower) mutable {
      if (follower.stream != nullptr) follower.stream->sources().OnFetched(std::move(reply));
    });
  }
  void operator()(note::Transfer& transfer) const {
    using Step = note::Transfer::Step;
    Replica* const replica = cluster.replicas().Find(transfer.key);
    if (replica == nullptr) return;
    transfer.step == Step::kSubscribed || transfer.step == Step::kStateTaken
        ? replica->outgoing.OnNote(from, transfer)
        : replica->incoming.OnNote(from, std::move(transfer));
  }
  void operator()(note::MetaTransfer& transfer) const {
    cluster.meta().transfer().OnNote(std::move(transfer));
  }
  void operator()(const note::Receipt& receipt) const { cluster.receipts().OnReceipt(receipt); }

  // Only if the stream runs here. Senders repeat their notes, also while its disk hangs.
  void PostTo(const StreamKey& key, std::function<void(Strand&)> call) const {
    const Account* const account = cluster.engine().find_account(key.account);
    if (account == nullptr || account->Find(key.name) == nullptr) return;
    Strand& strand = cluster.engine().strands->Of(key.account, key.name);
    if (strand.posted_calls() < Strand::kCallsMax) strand.Post(std::move(call));
  }

  Cluster& cluster;
  ServerId from;
};

}  // namespace

void NoteRouter::Send(ServerId to, Note note) {
  if (!cluster_.is_started() || to == 0) return;
  if (to != cluster_.self()) return cluster_.node().SendNote(to, WriteNote(note));
  own_.push_back(std::move(note));
  engine_.host.WantWork();
}

void NoteRouter::SendToMetaLeader(Note note) {
  Send(cluster_.shared_meta().view().leader, std::move(note));
}

void NoteRouter::SendFetch(note::Fetch fetch) {
  fetch.filters = fetch.request.filter.filters();
  const Account* const account = engine_.find_account(fetch.origin.account);
  const bool is_here = account != nullptr && account->Find(fetch.origin.name) != nullptr;
  // The other replicas keep it for a change of leader.
  if (const auto assignment = cluster_.state().Find(fetch.origin)) {
    for (const ServerId server : assignment->Servers()) {
      if (!is_here || server != cluster_.self()) Send(server, fetch);
    }
  }
  if (is_here) Send(cluster_.self(), std::move(fetch));
}

void NoteRouter::OnNote(ServerId from, std::string_view bytes) {
  std::optional<Note> note = ReadNote(bytes);
  if (!note) {
    ++malformed_;
  } else {
    Dispatch(from, *std::move(note));
  }
}

void NoteRouter::DispatchOwn() {
  for (Note& note : std::exchange(own_, {})) Dispatch(cluster_.self(), std::move(note));
}

void NoteRouter::Dispatch(ServerId from, Note note) {
  const unsigned shard = cluster_.team().has_others() ? std::visit(Destination{cluster_}, note) : 0;
  if (shard == engine_.shard) return std::visit(Dispatcher{cluster_, from}, note);
  // Nobody repeats a request, and the router bounds what it keeps.
  if (cluster_.team().IsBehind(shard) && !std::holds_alternative<note::Request>(note)) return;
  cluster_.team().Post(shard, [from, note = std::move(note)](Cluster& owner) mutable {
    std::visit(Dispatcher{owner, from}, note);
  });
}

}  // namespace martlet::jetstream
