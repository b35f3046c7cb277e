#include "jetstream/replication/meta/meta_leader.h"

#include <algorithm>
#include <tuple>

#include "jetstream/replication/cluster.h"
#include "jetstream/replication/former_followers.h"
#include "jetstream/replication/members/member_steps.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {
namespace {

bool IsBetterSeed(const note::Progress& one, const note::Progress& other) {
  // Within a group Raft's order holds: a longer log of an earlier term may lack committed entries.
  const bool by_log = one.group == other.group && one.last_term != 0 && other.last_term != 0;
  const auto rank = [&](const note::Progress& of) {
    return by_log ? std::tuple(of.is_whole, of.last_term, of.last_index)
                  : std::tuple(of.is_whole, of.last_sequence, of.index);
  };
  return rank(one) > rank(other);
}

// The server of the other replica, if the stream has exactly two and is not changing; or 0.
ServerId OtherOfPair(const Assignment& stream, ServerId server) {
  if (stream.peers.size() != 2 || !stream.leaving.empty() ||
      !std::ranges::is_permutation(stream.voters, stream.Wanted())) {
    return 0;
  }
  return stream.peers[stream.peers[0].server() == server ? 1 : 0].server();
}

}  // namespace

// One change in the making. Later decisions see the earlier ones.
class MetaLeader::Draft {
 public:
  Draft(const MetaState& state, Placer its_placer) : placer(std::move(its_placer)), state_(state) {}

  /// Null if there is none.
  const Assignment* Find(const StreamKey& key) const {
    const auto found = changed_.find(key);
    return found != changed_.end() ? &found->second : state_.Find(key).get();
  }
  void Put(Assignment stream) {
    const Assignment* const before = Find(stream.key);
    if (before != nullptr && *before == stream) return;
    StreamKey key = stream.key;
    changed_.insert_or_assign(std::move(key), std::move(stream));
  }
  /// `edit` gets a copy of each stream that `selects`.
  template <class Selects, class Edit>
  void EditAll(Selects selects, Edit edit) {
    for (const auto& [key, committed] : state_.streams()) {
      if (!selects(*Find(key))) continue;
      Assignment stream = *Find(key);
      edit(stream);
      Put(std::move(stream));
    }
  }
  void ChangeDurables(const DurableChange& change) { change_.durables.push_back(change); }
  void SetServer(const ServerRecord& server) {
    placer.SetServer(server);
    change_.servers.push_back(server);
  }
  void RemoveServer(ServerId id) {
    placer.RemoveServer(id);
    change_.removed_servers.push_back(id);
  }
  bool has_servers() const { return !change_.servers.empty() || !change_.removed_servers.empty(); }
  MetaChange Finish() && {
    for (auto& [key, stream] : changed_) change_.streams.push_back(std::move(stream));
    return std::move(change_);
  }

  Placer placer;

 private:
  const MetaState& state_;
  MetaChange change_;
  std::map<StreamKey, Assignment> changed_;
};

void MetaLeader::Add(ServerId from, Report report) {
  if (!cluster_.meta().leads() || reports_.size() >= kNotesMax) return;
  reports_.emplace_back(from, std::move(report));
  cluster_.WantMetaWork();
}

GroupId MetaLeader::NewGroupId() const { return cluster_.engine().random.Next() | kStreamGroupBit; }

void MetaLeader::Work() {
  if (!cluster_.meta().leads()) {
    empty_replicas_.WantCheck();
    return reports_.clear();
  }
  constexpr uint64_t kJustLedMs = 10'000;  // so long the reference leads without a majority
  just_led_until_ = cluster_.engine().timers.now() + kJustLedMs;
  Draft draft(cluster_.state(), cluster_.servers().MakePlacer());
  FollowServers(draft);
  if (draft.has_servers()) empty_replicas_.WantCheck();
  // A report may need the record of its server, which must be the present one.
  if (!draft.has_servers()) {
    for (const auto& one : std::exchange(reports_, {})) {
      std::visit([&](const auto& report) { Take(one.first, report, draft); }, one.second);
    }
  }
  MetaChange change = std::move(draft).Finish();
  if (!change.empty()) {
    if (!cluster_.meta().Propose(std::move(change))) return;
    cluster_.WantMetaWork();
  }
  FollowMembers();
  RescueStranded();
  empty_replicas_.Work();
}

bool MetaLeader::has_just_led() const { return cluster_.engine().timers.now() < just_led_until_; }

bool MetaLeader::is_settled() const {
  const raft::Members& members = cluster_.meta().group().applied().members;
  const auto is_entered = [&](ServerId id) {
    const note::Status* const status = cluster_.servers().StatusOf(id);
    const ServerRecord* const record = cluster_.state().FindServer(id);
    if (status == nullptr || record == nullptr) return false;
    const bool votes = std::ranges::binary_search(members.voters, record->member);
    return record->removed_ns != 0 ||
           (record->run == status->server.run && !status->has_unregistered && votes);
  };
  return is_entered(cluster_.self()) &&
         std::ranges::all_of(cluster_.servers().Newcomers(), is_entered);
}

// One server in a change, so that each decision sees a committed list.
void MetaLeader::FollowServers(Draft& draft) {
  constexpr int64_t kStaysOutNs = 300 * kSecondNs;
  constexpr uint64_t kFillEveryMs = 1000;
  const MetaState& state = cluster_.state();
  for (const ServerId id : cluster_.servers().Online()) {
    if (const note::Status* const status = cluster_.servers().StatusOf(id)) Enter(*status, draft);
    if (draft.has_servers()) return;
  }
  const int64_t now_ns = cluster_.engine().now();
  for (const auto& [id, server] : state.servers()) {
    const bool is_online = cluster_.servers().IsOnline(id);
    if (server.removed_ns != 0) {
      if (now_ns - server.removed_ns > kStaysOutNs) draft.RemoveServer(id);
    } else if (server.evacuates && (!is_online || state.LoadOf(id).streams == 0)) {
      ServerRecord removed = server;
      removed.removed_ns = now_ns;
      draft.SetServer(removed);
    } else if (!is_online) {
      for (const auto& [other_id, other] : state.servers()) {
        if (other.name != server.name || other.evacuates || !cluster_.servers().IsOnline(other_id))
          continue;
        const note::Status* const status = cluster_.servers().StatusOf(other_id);
        if (status == nullptr || !cluster_.servers().WhyUnconfirmed(*status).empty()) continue;
        return Replace(id, other_id, draft);
      }
    }
    if (draft.has_servers()) return;
  }
  // A server may have become suitable in many ways.
  if (state.incomplete().empty() || cluster_.engine().timers.now() < fills_not_before_) return;
  fills_not_before_ = cluster_.engine().timers.now() + kFillEveryMs;
  for (const StreamKey& key : state.incomplete()) {
    Assignment stream = *state.Find(key);
    if (IsStreamLost(cluster_, stream)) continue;
    draft.placer.FillUp(stream);
    draft.Put(std::move(stream));
  }
}

void MetaLeader::Enter(const note::Status& status, Draft& draft) {
  if (status.meta_group != cluster_.meta().group().id()) return;
  ServerRecord server = status.server;
  const ServerId id = server.id();
  const ServerRecord* const before = cluster_.state().FindServer(id);
  // A removal keeps out the process that is about to be stopped. One that starts later is wanted.
  const bool was_out = before == nullptr || before->removed_ns != 0;
  if (was_out && !cluster_.servers().WhyUnconfirmed(status).empty()) return;
  const bool is_known =
      before != nullptr && before->name == server.name && (!was_out || before->run == server.run);
  server.evacuates = is_known && before->evacuates;
  // If it was only silent, it hands its replicas over first.
  server.removed_ns = is_known && cluster_.state().LoadOf(id).streams == 0 ? before->removed_ns : 0;
  server.joined_revision = before != nullptr ? before->joined_revision : 0;
  if (was_out && server.removed_ns == 0) server.joined_revision = cluster_.state().revision() + 1;
  if (before != nullptr && *before == server) return;
  draft.SetServer(server);
  if (was_out) {
    // A new revision tells the store which streams have waited for it.
    draft.EditAll([&](const Assignment& stream) { return stream.On(id) != nullptr; },
                  [](Assignment& stream) { ++stream.revision; });
  }
  const auto is_forgotten = [&](const Assignment& stream) {
    const Peer* const peer = stream.On(id);
    return stream.in_memory() && peer != nullptr && peer->run != server.run;
  };
  draft.EditAll(is_forgotten, [&](Assignment& stream) {
    draft.placer.Renew(stream, id, id);
    if (stream.Servers().size() == 1) draft.placer.Reseed(stream, NewGroupId(), 0);
  });
  fills_not_before_ = 0;
}

// A server has come back under its name with an empty store.
void MetaLeader::Replace(ServerId lost, ServerId now, Draft& draft) {
  const std::string name = cluster_.state().NameOf(lost);
  cluster_.engine().host.Report(base::LogLevel::kWarning, "JetStream server " + name +
                                                              " has a new store, and gets its "
                                                              "replicas again");
  draft.RemoveServer(lost);
  // A leader may yet report that the stream has other voters by now.
  file_rescues_not_before_ = cluster_.engine().timers.now() + MetaRescue::kUnaskedAfterMs;
  const auto is_there = [&](const Assignment& stream) { return stream.On(lost) != nullptr; };
  draft.EditAll(is_there, [&](Assignment& stream) {
    Assignment renewed = stream;
    draft.placer.Renew(renewed, lost, now);
    if (renewed.in_memory() && renewed.Servers().size() == 1) {
      draft.placer.Reseed(renewed, NewGroupId(), 0);
    }
    if (renewed.in_memory() || !renewed.Survivors().empty()) {
      RememberReplaced(lost, renewed);
      stream = std::move(renewed);
      return;
    }
    // The volume may only have failed to mount.
    ReportLostStream(cluster_, stream.key);
  });
}

void MetaLeader::Take(ServerId /*from*/, const note::Members& members, Draft& draft) {
  const Assignment* const before = draft.Find(members.key);
  if (before == nullptr || before->revision != members.revision ||
      before != cluster_.state().Find(members.key).get()) {
    return;
  }
  if (members.durable_change) return draft.ChangeDurables(*members.durable_change);
  const auto has = [](const std::vector<MemberId>& list, const Peer& peer) {
    return std::ranges::count(list, peer.member) > 0;
  };
  Assignment stream = *before;
  stream.voters = members.voters;
  if (members.is_stalled) {
    // The last leader has not lived to report its last change.
    const auto is_online = [&](ServerId id) { return cluster_.servers().IsOnline(id); };
    if (!before->has_lost_quorum() && stream.has_lost_quorum() &&
        std::ranges::all_of(stream.Servers(), is_online)) {
      draft.Put(std::move(stream));
    }
    return;
  }
  stream.durables = members.durables;
  stream.awaits_copies &= 2 * stream.voters.size() <= stream.peers.size();
  for (Peer& peer : stream.peers) peer.started |= has(members.started, peer);
  std::erase_if(stream.leaving, [&](const Peer& peer) {
    return !has(members.voters, peer) && !has(members.learners, peer);
  });
  draft.Put(std::move(stream));
}

void MetaLeader::Take(ServerId from, const note::Lost& lost, Draft& draft) {
  const Assignment* const before = draft.Find(lost.key);
  const Peer* const peer = before == nullptr ? nullptr : before->On(from);
  if (peer == nullptr || peer->member != lost.member) return;
  Assignment stream = *before;
  if (stream.voters == std::vector{lost.member}) {
    // No other replica has more. Without files it waits for them, or for a rescue.
    if (!stream.in_memory() && !lost.has_messages) return;
    // Others may vote by now, which their leader will report.
    if (!stream.in_memory() && stream.Servers().size() > 1) return;
    draft.placer.Reseed(stream, NewGroupId(), lost.has_messages ? from : 0);
  } else if (std::ranges::find(stream.peers, from, &Peer::server) != stream.peers.end()) {
    draft.placer.Renew(stream, from, from);
  }
  draft.Put(std::move(stream));
}

void MetaLeader::Take(ServerId from, const note::Register& stream, Draft& draft) {
  constexpr int64_t kMostReplicas = 5;
  Assignment added;
  added.key = {stream.account, stream.config.name};
  added.created_ns = stream.created_ns;
  added.config = stream.config;
  const ServerRecord* const server = cluster_.state().FindServer(from);
  if (server == nullptr || !IsAssetName(added.key.name) ||
      !std::ranges::all_of(added.config.subjects, &IsFilterSubject)) {
    return;
  }
  if (const Assignment* const lost = draft.Find(added.key)) {
    if (!IsStreamLost(cluster_, *lost)) return;
    added.replaced_stores = lost->replaced_stores;
    for (const ServerId store : lost->Servers()) RememberReplaced(store, added);
    for (Assignment& recorded :
         RecordFormerFollower(cluster_.state(), cluster_.engine().settings, *lost, added.config,
                              cluster_.engine().now())) {
      Assignment origin = *draft.Find(recorded.key);
      origin.former_followers = std::move(recorded.former_followers);
      draft.Put(std::move(origin));
    }
    cluster_.engine().host.Report(base::LogLevel::kError,
                                  "JetStream stream '" + added.key.Label() +
                                      "' goes on from what was restored on " + server->name +
                                      ", since its store is gone. If that returns, its messages "
                                      "are kept in its martlet/replaced");
  }
  added.config.replicas = std::clamp<int64_t>(added.config.replicas, 1, kMostReplicas);
  added.changed_ns = cluster_.engine().now();
  added.peers = {{.member = raft::MemberOf(from, 0)}};
  draft.placer.Reseed(added, NewGroupId(), from);
  if (draft.placer.Place(added)) draft.placer.FillUp(added);
  // The placer takes the replacement of a lost stream for a move.
  added.former.clear();
  added.former_placement.reset();
  added.awaits_copies = added.peers.size() > 1;
  draft.Put(std::move(added));
}

ApiError MetaLeader::Rescue(Assignment& stream, bool of_survivors, ServerId needed) {
  const auto answers =
      cluster_.questions().Ask(stream.Servers(), {.kind = note::Question::Kind::kProgress,
                                                  .account = stream.key.account,
                                                  .names = {stream.key.name}});
  for (const MemberId member : stream.Survivors()) {
    if (of_survivors && !answers.contains(raft::ServerOf(member))) return NoCluster();
  }
  std::map<ServerId, note::Progress> replicas;
  for (const auto& [server, texts] : answers) {
    note::Progress one;
    if (!texts.empty() && FromWire(texts.front(), one)) replicas[server] = one;
  }
  ServerId seed = 0;
  note::Progress best;
  for (const auto& [server, one] : replicas) {
    const auto leader = replicas.find(one.leader);
    if (needed == 0 && one.leader != 0 && (leader == replicas.end() || !leader->second.is_stuck)) {
      return {10009, "the stream has a leader and needs no rescue", 500};
    }
    if (seed != 0 && !IsBetterSeed(one, best)) continue;
    seed = server;
    best = one;
  }
  if (needed != 0 && (seed != needed || !best.is_whole)) return NoCluster();
  const bool is_unasked_with_files = of_survivors && !stream.in_memory();
  // A survivor whose files are offline has answered, but not how far it is.
  const auto has_told = [&](MemberId member) { return replicas.contains(raft::ServerOf(member)); };
  if (is_unasked_with_files && !std::ranges::all_of(stream.Survivors(), has_told))
    return NoCluster();
  Placer placer = cluster_.servers().MakePlacer();
  if (!of_survivors) {
    for (const ServerId server : stream.Servers()) {
      if (!answers.contains(server)) RememberReplaced(server, stream);
    }
    std::erase_if(stream.peers, [&](const Peer& peer) { return !answers.contains(peer.server()); });
    stream.leaving.clear();
    placer.FillUp(stream);
    if (stream.peers.empty()) return {10005, "no suitable peers for placement"};
  }
  placer.Reseed(stream, NewGroupId(), seed);
  if (seed == 0 && !of_survivors) stream.SetRedeclared(cluster_.engine().now());
  stream.awaits_copies = is_unasked_with_files || (needed != 0 && stream.peers.size() > 1);
  cluster_.engine().host.Report(
      base::LogLevel::kWarning,
      "JetStream stream '" + stream.key.Label() + "' has lost its quorum, and goes on " +
          (seed == 0 ? "empty"
                     : "from sequence " + std::to_string(best.last_sequence) + " on " +
                           cluster_.state().NameOf(seed)));
  return {};
}

void MetaLeader::ContinueWithout(ServerId removed, std::vector<Assignment>& streams) {
  empty_replicas_.WantCheck();
  for (Assignment& stream : streams) {
    const auto may_vote = [&](MemberId member) {
      const ServerId id = raft::ServerOf(member);
      return cluster_.servers().IsOnline(id) ||
             std::ranges::find(stream.peers, id, &Peer::server) != stream.peers.end();
    };
    if (2 * std::ranges::count_if(stream.voters, may_vote) > std::ssize(stream.voters)) continue;
    const auto before = cluster_.state().Find(stream.key);
    const ServerId other = before == nullptr ? 0 : OtherOfPair(*before, removed);
    if (Assignment rescued = stream; other != 0 && !Rescue(rescued, false, other)) {
      stream = std::move(rescued);
      continue;
    }
    cluster_.engine().host.Report(
        base::LogLevel::kError,
        "JetStream stream '" + stream.key.Label() +
            "' needs a server that is removed. Start it, or send $JS.API.STREAM.RESCUE." +
            stream.key.name +
            " to go on with what is left, which gives up the messages that only that server had");
  }
}

void MetaLeader::RescueStranded() {
  constexpr uint64_t kEveryMs = 1000;
  constexpr size_t kStreamsMax = 256;
  const MetaState& state = cluster_.state();
  if (state.stranded().empty() || cluster_.engine().timers.now() < rescues_not_before_) return;
  MetaChange change;
  for (const StreamKey& key : state.stranded()) {
    Assignment stream = *state.Find(key);
    if (!stream.in_memory() && cluster_.engine().timers.now() < file_rescues_not_before_) continue;
    const auto is_online = [&](MemberId id) {
      return cluster_.servers().IsOnline(raft::ServerOf(id));
    };
    if (!std::ranges::all_of(stream.Survivors(), is_online) ||
        !cluster_.servers().RescuesUnasked(stream) || Rescue(stream, true))
      continue;
    change.streams.push_back(std::move(stream));
    if (change.streams.size() == kStreamsMax) break;
  }
  if (change.empty()) {
    rescues_not_before_ = cluster_.engine().timers.now() + kEveryMs;
  } else {
    cluster_.meta().Propose(std::move(change));
  }
}

// All servers vote, so that any majority of them can elect. No server's absence changes the
// members.
raft::Members MetaLeader::WantedMembers() const {
  const raft::Members& present = cluster_.meta().group().applied().members;
  raft::Members wanted;
  for (const auto& [id, server] : cluster_.state().servers()) {
    if (server.removed_ns != 0) continue;
    const bool votes = cluster_.servers().IsOnline(id) ||
                       std::ranges::binary_search(present.voters, server.member);
    (votes ? wanted.voters : wanted.learners).push_back(server.member);
  }
  return wanted;
}

void MetaLeader::FollowMembers() {
  raft::Group& group = cluster_.meta().group();
  const ServerRecord* const own = cluster_.state().FindServer(cluster_.self());
  if (!cluster_.meta().leads() || own == nullptr || own->member != group.self()) return;
  const MemberStep step =
      NextMemberStep(group.self(), group.Peers(), group.committed(), WantedMembers());
  if (step.kind == MemberStep::Kind::kChange) group.Propose(step.change, step.member);
  if (step.kind == MemberStep::Kind::kHandOver) cluster_.meta().HandOver(step.member);
}

}  // namespace martlet::jetstream
