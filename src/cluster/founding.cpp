#include "cluster/founding.h"

#include <algorithm>
#include <tuple>

#include <absl/strings/str_join.h>

#include "base/random.h"

namespace martlet::cluster {
namespace {

using Kind = Neighbour::Kind;
using Neighbours = std::span<const Neighbour>;

// Safety rests on none of these times. Within the first one, gossip brings in the servers that are
// up, and those may know of streams or of a cluster.
constexpr uint64_t kSettleMs = 100;
// Lets the lowest id ask first, and the next one take over if that does not.
constexpr uint64_t kRankMs = 100;
// Two members would stop whenever one of them does.
constexpr size_t kUnaskedMembersMin = 3;

template <class Predicate>
const Neighbour* FirstOf(Neighbours servers, Predicate&& predicate) {
  const auto found = std::ranges::find_if(servers, predicate);
  return found == servers.end() ? nullptr : &*found;
}

bool IsSilent(const Neighbour& server) {
  return server.kind == Kind::kStore && (server.notice == nullptr || server.notice->unverified);
}

bool CannotJoin(const Neighbour& server) {
  return server.kind == Kind::kForeign || (server.notice != nullptr && !server.notice->replicates);
}

// Such a server does not become a member unless a client asks for replicas.
bool PrefersSingleHolder(const Neighbour& server) {
  const StoreNotice* const notice = server.notice;
  return CannotJoin(server) ||
         (notice != nullptr && (!notice->named || notice->has_streams || !notice->awaits.empty()));
}

bool Anybody(const Neighbour&) { return true; }

size_t CountAble(Neighbours servers) {
  return static_cast<size_t>(std::ranges::count_if(servers, &Neighbour::replicates));
}

// A server that is missing may be the last member of a cluster whose other disks were emptied. And
// only servers with a store can refuse a second founder, so unless somebody has asked for replicas,
// enough of those that the lists name must have one.
bool IsQuorum(const Census& census, bool wanted, const Census::Agrees& agrees) {
  return census.IsEverybody(agrees) &&
         (wanted || census.are_listed_able() || census.IsMajority(agrees));
}

bool IsNewCluster(Neighbours servers, const Census& census) {
  return FirstOf(servers, PrefersSingleHolder) == nullptr &&
         CountAble(servers) >= kUnaskedMembersMin && IsQuorum(census, false, Anybody);
}

// Its streams are there only because it started before the others.
bool ConvertsNewHolder(const Founding::Own& own, Neighbours servers, const Census& census) {
  const auto objects = [](const Neighbour& server) {
    const StoreNotice* const notice = server.notice;
    return CannotJoin(server) || (notice != nullptr && (!notice->named || notice->has_streams));
  };
  return own.is_new_holder && own.has_streams && own.named &&
         FirstOf(servers.subspan(1), objects) == nullptr &&
         CountAble(servers) >= kUnaskedMembersMin && IsQuorum(census, false, Anybody);
}

auto RankOf(const StoreNotice& notice) { return std::tuple(!notice.wanted, notice.store); }

const Neighbour* BestCandidate(Neighbours others) {
  const Neighbour* best = nullptr;
  for (const Neighbour& server : others) {
    if (!server.replicates() || !server.notice->asks) continue;
    if (best == nullptr || RankOf(*server.notice) < RankOf(*best->notice)) best = &server;
  }
  return best;
}

const StoreNotice* AnyNoticeOf(const Neighbour& server) {
  return server.notice != nullptr ? server.notice : server.reminder;
}

// A server that remembers a single holder which is not here. Without a name or a lineage, as in
// 0.1.0, that could not be recognized when it returns.
const Neighbour* AwaitsAbsentHolder(const Founding::Own& own, Neighbours servers) {
  return FirstOf(servers, [&](const Neighbour& server) {
    const StoreNotice* const notice = AnyNoticeOf(server);
    if (notice == nullptr || notice->awaits.empty()) return false;
    const Lineage lineage = notice->awaits_lineage;
    if (lineage == 0 && !servers.front().notice->named) return false;
    // Otherwise a holder that returns without its volume would pass for the one with the streams.
    const bool name_counts = lineage == 0 || !own.confirms_stores || own.skips_missing;
    return FirstOf(servers, [&](const Neighbour& one) {
             return (name_counts && one.name == notice->awaits) ||
                    (lineage != 0 && one.notice != nullptr &&
                     one.notice->copies.lineage == lineage);
           }) == nullptr;
  });
}

bool IsRefused(const Neighbour& server) {
  return server.notice != nullptr && server.notice->copies.phase == StorePhase::kRefused;
}

// Whether an empty store cannot tell a new cluster from one whose other servers are down. Those
// that list only a seed are in no list, so nobody misses them.
bool MayHaveUnknownPeers(const Founding::Own& own, Neighbours servers, const Census& census) {
  if (!own.is_empty || own.skips_missing) return false;
  if (own.confirms_stores) return !census.missing().empty() || census.listed() < 2;
  return servers.size() == 1 && !own.may_be_alone && !own.routes.empty() &&
         census.missing().empty();
}

std::string UnknownPeersText(const Founding::Own& own) {
  if (!own.confirms_stores) {
    return "this store is empty, and its routes lead only to this server. Start another server of "
           "the cluster, since that may have streams. For a cluster of one, remove the routes";
  }
  return "this store is empty, and a server that the routes do not name may have streams. Start "
         "the other servers: a new cluster needs three with JetStream and a server_name and a "
         "seed among them, or routes that name all its servers. If no other server has streams, "
         "run '" +
         own.confirm_command + " --without-missing' and restart this server";
}

std::string AbsentHolderText(const Founding::Own& own, const Neighbour& witness) {
  const std::string& holder = AnyNoticeOf(witness)->awaits;
  const std::string name(witness.name);
  if (holder == kAnyMember) {
    return "no member of the replicated cluster that " + name +
           " remembers is connected. If all their stores are gone for good, restart " + name +
           ": the cluster then begins without streams";
  }
  if (holder == own.name) {
    return "this server had the streams in another store, as " + name +
           " remembers. Start it with that store. If that is gone for good, run '" +
           own.confirm_command +
           " --without-missing' and restart this server: it then begins empty";
  }
  return "server " + holder + " has the streams and is not connected, as " + name +
         " remembers. If it is gone for good, " +
         (witness.notice != nullptr
              ? "run 'martlet jetstream confirm STORE_DIR --without-missing' on " + name +
                    " and restart that server"
              : "restart " + name) +
         ": the cluster then begins without streams";
}

bool MayHaveSingleHolder(const Founding::Own& own, Neighbours servers, const Census& census) {
  if (AwaitsAbsentHolder(own, servers) != nullptr || MayHaveUnknownPeers(own, servers, census))
    return false;
  const bool may_be_replicated = CountAble(servers) + census.missing().size() >= kUnaskedMembersMin;
  return FirstOf(servers, PrefersSingleHolder) != nullptr || census.missing().empty() ||
         (census.is_majority_up() && !may_be_replicated);
}

// Servers that meet would begin to serve at the same moment. This order does not change before one
// has streams, so of two that have each other's notice, at most one is first. An empty store goes
// last, because it may have to wait where the others need not.
bool IsFirstToHold(Neighbours servers) {
  const auto order = [](const Neighbour& server) {
    return std::tuple(!server.notice->skips_missing, server.notice->copies.history.empty(),
                      server.id);
  };
  return FirstOf(servers, [&](const Neighbour& server) {
           return server.notice != nullptr && server.notice->awaits.empty() &&
                  order(server) < order(servers.front());
         }) == nullptr;
}

}  // namespace

Founding::Founding(StoreRecord record, uint64_t entropy) : record_(std::move(record)) {
  base::Random random(entropy);
  if (record_.store == 0) record_.store = random.Next() % kStoreIdMax + 1;
  cluster_to_found_ = std::max<uint64_t>(random.Next(), 1);
  if (record_.cluster != 0) verdict_ = Verdict::kMember;
}

void Founding::Step(const Own& own, std::span<const Neighbour> others, uint64_t now_ms) {
  next_ms_ = UINT64_MAX;
  Announce(own);
  if (saving_ || record_.cluster != 0 || own.unverified) return;
  std::vector<Neighbour> servers = {{own.id, own.name, Kind::kStore, &notice_}};
  servers.insert(servers.end(), others.begin(), others.end());
  Decide(own, servers, now_ms);
  Announce(own);
}

void Founding::Decide(const Own& own, Servers servers, uint64_t now_ms) {
  is_stuck_ = false;
  if (Join(servers) || Release(servers)) return;
  const Census census(servers);
  obstacle_ = Obstacle(own, servers, census);
  const bool is_heard = FirstOf(servers, IsSilent) == nullptr;
  if (!obstacle_.empty()) wanted_ = false;
  const bool is_new = IsNewCluster(servers, census);
  const bool waits = is_new || !is_heard || record_.grant.candidate != 0 ||
                     !MayHaveSingleHolder(own, servers, census);
  verdict_ = waits ? Verdict::kWait : Verdict::kSingleHolder;
  is_first_ = IsFirstToHold(servers);

  converts_ = ConvertsNewHolder(own, servers, census);
  const bool could_found = obstacle_.empty() && is_heard && (wanted_ || is_new || converts_);
  const Neighbour* const other = BestCandidate(servers.subspan(1));
  const bool yields = other != nullptr && (!could_found || (!asks_ && !wanted_) ||
                                           RankOf(*other->notice) < RankOf(notice_));
  if (could_found && !yields && record_.grant.candidate == 0) {
    return Campaign(servers, census, now_ms);
  }
  asks_ = false;
  could_found_since_ms_ = UINT64_MAX;
  if (yields && record_.grant.candidate == 0 && GrantTo(*other, servers)) verdict_ = Verdict::kWait;
}

// True: there is a member, so nothing is founded here.
bool Founding::Join(Servers servers) {
  const auto cluster_of = [](const Neighbour& server) {
    return server.notice == nullptr ? 0 : server.notice->cluster;
  };
  const Neighbour* const member =
      FirstOf(servers, [&](const Neighbour& server) { return cluster_of(server) != 0; });
  if (member == nullptr) return false;
  const uint64_t cluster = cluster_of(*member);
  const Neighbour* const stranger = FirstOf(servers, [&](const Neighbour& server) {
    return cluster_of(server) != 0 && cluster_of(server) != cluster;
  });
  asks_ = false;
  could_found_since_ms_ = UINT64_MAX;
  verdict_ = Verdict::kWait;
  obstacle_.clear();
  if (!notice_.replicates) {
    obstacle_ = "this server is built without replication";
  } else if (stranger != nullptr) {
    obstacle_ = "servers " + std::string(member->name) + " and " + std::string(stranger->name) +
                " are members of different clusters";
  } else {
    Save({.store = record_.store, .cluster = cluster, .round = record_.round});
  }
  return true;
}

// A notice may be that of an earlier process, so only one that has left the round behind counts.
bool Founding::Release(Servers servers) {
  const Grant& grant = record_.grant;
  const auto has_withdrawn = [&](const Neighbour& server) {
    const StoreNotice* const notice = server.notice;
    return notice != nullptr && notice->store == grant.candidate &&
           (notice->round > grant.round || (notice->round == grant.round && !notice->asks));
  };
  if (FirstOf(servers, has_withdrawn) == nullptr) return false;
  Save({.store = record_.store, .round = record_.round});
  return true;
}

bool Founding::GrantTo(const Neighbour& candidate, Servers servers) {
  const StoreNotice& theirs = *candidate.notice;
  if (FirstOf(servers, theirs.wanted ? CannotJoin : PrefersSingleHolder) != nullptr) return false;
  if (theirs.store == record_.store) return false;  // a copy of this store
  Save({.store = record_.store,
        .round = record_.round,
        .grant = {theirs.store, theirs.round},
        .candidate_name = std::string(candidate.name)});
  return true;
}

void Founding::Campaign(Servers servers, const Census& census, uint64_t now_ms) {
  if (!asks_) {
    const auto rank = std::ranges::count_if(servers, [&](const Neighbour& server) {
      return server.replicates() && server.notice->store < record_.store;
    });
    const uint64_t delay_ms = kSettleMs + kRankMs * static_cast<uint64_t>(rank);
    if (!wanted_ && !IsDue(could_found_since_ms_, delay_ms, now_ms)) return;
    return Save({.store = record_.store, .round = record_.round + 1});
  }
  const auto agrees = [&](const Neighbour& server) {
    return &server == &servers.front() ||
           server.notice->grant == Grant{record_.store, record_.round};
  };
  // Even if this server alone is in its list, it founds nothing alone.
  const auto seconds = [&](const Neighbour& server) {
    return server.replicates() && agrees(server);
  };
  if (FirstOf(servers.subspan(1), seconds) == nullptr || !IsQuorum(census, wanted_, agrees)) return;
  Save({.store = record_.store,
        .cluster = cluster_to_found_,
        .founds = true,
        .round = record_.round});
}

std::string Founding::Obstacle(const Own& own, Servers servers, const Census& census) {
  if (!notice_.replicates) return "this server is built without replication";
  if (const Neighbour* const server = FirstOf(servers, CannotJoin)) {
    return "server " + std::string(server->name) +
           (server->kind == Kind::kForeign ? " is a nats-server with JetStream"
                                           : " is built without replication");
  }
  if (const Neighbour* const server = AwaitsAbsentHolder(own, servers))
    return AbsentHolderText(own, *server);
  if (const Neighbour* const server = FirstOf(servers, IsRefused)) {
    return "server " + std::string(server->name) + " does not serve its store: see its log";
  }
  const auto is_candidate = [&](const Neighbour& server) {
    return server.notice != nullptr && server.notice->store == record_.grant.candidate;
  };
  is_stuck_ = record_.grant.candidate != 0 && FirstOf(servers, is_candidate) == nullptr;
  if (is_stuck_) {
    return "server " + record_.candidate_name + " began to found the cluster and is not connected";
  }
  if (!IsQuorum(census, true, Anybody)) {
    return "no answer from " + absl::StrJoin(census.missing(), ", ") +
           ". A new cluster needs all servers in its routes, since one of them may have streams. "
           "To "
           "go on without them, remove them from the routes of each server and reload";
  }
  if (MayHaveUnknownPeers(own, servers, census) && !IsNewCluster(servers, census))
    return UnknownPeersText(own);
  return CountAble(servers) > 1 ? "" : "no other server with JetStream is connected";
}

bool Founding::IsDue(uint64_t& since_ms, uint64_t delay_ms, uint64_t now_ms) {
  since_ms = std::min(since_ms, now_ms);
  if (now_ms >= since_ms + delay_ms) return true;
  next_ms_ = std::min(next_ms_, since_ms + delay_ms);
  return false;
}

void Founding::Save(StoreRecord record) { saving_ = unsaved_ = std::move(record); }

void Founding::OnSaved() {
  if (!saving_) return;
  asks_ = saving_->round > record_.round;
  record_ = *std::exchange(saving_, std::nullopt);
  if (record_.cluster == 0) return;
  verdict_ = Verdict::kMember;
  obstacle_.clear();
}

void Founding::Announce(const Own& own) {
  StoreNotice next = {.sequence = notice_.sequence,
                      .store = record_.store,
                      .cluster = own.unverified ? 0 : record_.cluster,
                      .replicates = own.replicates,
                      .unverified = own.unverified,
                      .copies = own.copies};
  if (record_.cluster == 0) {
    next.named = own.named;
    next.has_streams = own.has_streams;
    next.awaits = own.awaits;
    next.awaits_lineage = own.awaits_lineage;
    next.round = record_.round;
    next.asks = asks_;
    next.wanted = wanted_ || converts_;
    next.grant = record_.grant;
    next.routes = own.routes;
    next.skips_missing = own.skips_missing;
  }
  if (next == notice_) return;
  ++next.sequence;
  notice_ = std::move(next);
}

void Founding::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(notice_.sequence);
  out.Text(EncodeStoreRecord(record_));
  out.Text(saving_ ? EncodeStoreRecord(*saving_) : std::string());
  out.Flag(asks_);
  out.Flag(wanted_);
}

void Founding::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  notice_.sequence = fields.Number();
  std::optional<StoreRecord> record = DecodeStoreRecord(fields.Text());
  const std::string_view text = fields.Text();
  std::optional<StoreRecord> saving = DecodeStoreRecord(text);
  if (!record || (!saving && !text.empty())) return in.Fail("the record of the store is invalid");
  // Only the disk says whether the store is a member: the engine opens by it, and changes it.
  if (record_.cluster != 0 || record->cluster != 0) return;
  record_ = *std::move(record);
  if (saving) Save(*std::move(saving));
  asks_ = fields.Flag();
  wanted_ = fields.Flag();
}

}  // namespace martlet::cluster
