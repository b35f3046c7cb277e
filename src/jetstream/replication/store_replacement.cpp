#include "jetstream/replication/store_replacement.h"

#include <algorithm>

namespace martlet::jetstream {
namespace {

bool MeetsEachMajority(int64_t voters, const Assignment& stream) {
  return 2 * voters >= std::ssize(stream.voters);
}

bool IsCompleteWithout(const Assignment& stream, ServerId store, std::span<const ServerId> online) {
  // While its members change, the recorded voters need not be those that have acknowledged.
  if (!stream.leaving.empty() || !std::ranges::is_permutation(stream.voters, stream.Wanted()))
    return false;
  const auto is_left = [&](MemberId voter) {
    const ServerId server = raft::ServerOf(voter);
    return server != store && std::ranges::count(online, server) > 0;
  };
  return MeetsEachMajority(std::ranges::count_if(stream.voters, is_left), stream);
}

}  // namespace

const ServerRecord* FindPredecessor(const MetaState& state, const ServerRecord& server) {
  for (const auto& [id, other] : state.servers()) {
    if (id != server.id() && other.name == server.name && other.removed_ns == 0) return &other;
  }
  return nullptr;
}

bool LacksConfirmation(const note::Status& newcomer, bool confirms_stores) {
  return (confirms_stores || newcomer.confirms_stores) && !newcomer.is_confirmed;
}

const Assignment* FindStreamThatNeeds(const MetaState& state, ServerId store,
                                      std::span<const ServerId> online) {
  for (const auto& [key, stream] : state.streams()) {
    if (stream->in_memory() || stream->On(store) == nullptr) continue;
    if (!IsCompleteWithout(*stream, store, online)) return stream.get();
  }
  return nullptr;
}

bool MayRescueUnasked(const Assignment& stream, std::span<const note::Status* const> peers,
                      bool confirms_stores) {
  if (stream.in_memory() || MeetsEachMajority(std::ssize(stream.Survivors()), stream)) return true;
  const bool needs_confirmation =
      confirms_stores || std::ranges::any_of(peers, &note::Status::confirms_stores);
  return !needs_confirmation || std::ranges::any_of(peers, [&](const note::Status* peer) {
    const Peer* const member = stream.On(peer->server.id());
    return peer->is_confirmed && member != nullptr &&
           std::ranges::count(stream.voters, member->member) == 0;
  });
}

}  // namespace martlet::jetstream
