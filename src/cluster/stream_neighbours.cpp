#include "cluster/stream_neighbours.h"

#include <utility>

#include <absl/strings/ascii.h>

#include "base/releases.h"
#include "cluster/route_url.h"

namespace martlet::cluster {
namespace {

using Claim = StreamNeighbours::Claim;

Neighbour::Kind KindOf(const proto::RouteInfo& info) {
  using enum Neighbour::Kind;
  if (info.martlet_checks == 0) return info.jetstream ? kForeign : kPlain;
  return info.martlet_store == proto::kStoreAbsent ? kPlain : kStore;
}

std::string_view WordOf(Claim claim) {
  return claim == Claim::kSome    ? proto::kStreamsSome
         : claim == Claim::kReady ? proto::kStreamsReady
                                  : proto::kStreamsNone;
}

// Any claim makes a build without replication stand aside.
Claim ClaimFor(const StreamNeighbours::Other& other, Claim own, bool is_member) {
  if (!is_member) return own;
  return other.notice && !other.notice->replicates ? Claim::kReady : Claim::kNone;
}

bool IsFellow(const StreamNeighbours::Other& other, const StoreRecord& own) {
  return own.cluster != 0 && other.cluster() == own.cluster && other.notice->store != own.store &&
         !other.too_old;
}

// Whether both servers have dialled for its place at once. Until that is settled, within a
// second (duplicates.h), the peer may not read it. A later duplicate is no reason to leave it,
// because a change of the connection can drop frames.
bool IsCrossed(Links& links, LinkId id) {
  constexpr uint64_t kAtOnceMs = 500;
  const Link& link = links.at(id);
  const Link* const newcomer = links.Find(link.newcomer);
  return newcomer != nullptr && !link.answered &&
         newcomer->waits_since_ms <= link.up_ms + kAtOnceMs;
}

}  // namespace

void StreamNeighbours::OnReached(const Link& link) {
  if (core_.dialer().IsConfigured(link.url)) reached_[link.url.host] = link.peer_id;
}

StreamNeighbours::Other& StreamNeighbours::Add(const Peer& peer) {
  const auto [at, is_new] = others_.try_emplace(peer.id);
  Other& other = at->second;
  if (!is_new) return other;
  const Link& link = core_.links().at(peer.AnyLink());
  other.name = link.peer_name;
  other.kind = KindOf(link.info);
  other.martlet = link.info.martlet_checks != 0;
  if (other.kind == Neighbour::Kind::kForeign) other.claim = Claim::kSome;
  return other;
}

void StreamNeighbours::OnInfo(const Link& link, const proto::RouteInfo& info) {
  const Peer* const peer = core_.peers().Find(link.peer_id);
  if (peer == nullptr || !peer->known()) return;
  Other& other = Add(*peer);
  if (!info.martlet_streams.empty()) {
    other.claim = info.martlet_streams == proto::kStreamsNone   ? Claim::kNone
                  : info.martlet_streams == proto::kStreamsSome ? Claim::kSome
                                                                : Claim::kReady;
    return;
  }
  std::optional<StoreNotice> notice = DecodeStoreNotice(info.martlet_notice);
  if (!notice || !other.martlet) return;
  std::optional<StoreNotice>& last =
      other.kind == Neighbour::Kind::kStore ? other.notice : other.reminder;
  // After a change of connections, an earlier notice can arrive later.
  if (!last || notice->sequence > last->sequence) last = std::move(notice);
}

void StreamNeighbours::Update() {
  std::erase_if(others_, [&](const auto& one) {
    const Peer* const peer = core_.peers().Find(one.first);
    return peer == nullptr || !peer->known();
  });
  for (const auto& [id, peer] : core_.peers().all()) {
    if (!peer.known()) continue;
    // The version changes with an upgrade in place.
    Other& other = Add(peer);
    const std::string& version = peer.info.martlet_version;
    other.too_old =
        other.martlet && base::IsTooOld(version) ? std::optional(version) : std::nullopt;
  }
}

void StreamNeighbours::Tell(Claim claim, const StoreNotice& notice) {
  for (auto& [id, other] : others_) {
    if (!other.martlet || other.too_old) continue;
    const Link& link = core_.links().at(core_.peers().Find(id)->AnyLink());
    const LinkId before = std::exchange(other.told_on, link.id);
    const bool repeats = before != 0 && before != link.id;
    std::string lines;
    if (std::exchange(other.told_sequence, notice.sequence) != notice.sequence || repeats) {
      proto::WriteStoreNotice(EncodeStoreNotice(notice), lines);
      core_.SendTo(link, std::exchange(lines, {}));
    }
    const Claim word = ClaimFor(other, claim, notice.cluster != 0);
    if (std::exchange(other.told_claim, word) != word || repeats) {
      proto::WriteStreamsNotice(WordOf(word), lines);
      core_.SendTo(link, std::move(lines));
    }
  }
}

void StreamNeighbours::Withhold(bool in_conflict, const StoreRecord& own) {
  if (!std::exchange(withholds_, in_conflict) && !in_conflict) return;
  for (const auto& [id, other] : others_) {
    // Also from a store that ignores them: a deletion can end the conflict, and the notice of that
    // can overtake the request.
    const bool on = in_conflict && !IsFellow(other, own) &&
                    (other.claim != Claim::kNone || other.cluster() != 0);
    for (const LinkId link : core_.peers().Find(id)->Links()) {
      if (std::exchange(core_.links().at(link).withholds_jetstream, on) == on) continue;
      core_.Do(WithholdJetStream{.link = link, .on = on});
    }
  }
}

std::vector<Neighbour> StreamNeighbours::ForFounding() const {
  std::vector<Neighbour> neighbours;
  neighbours.reserve(others_.size());
  for (const auto& [id, other] : others_) {
    neighbours.push_back({id, other.name, other.kind, other.notice ? &*other.notice : nullptr,
                          other.reminder ? &*other.reminder : nullptr});
  }
  return neighbours;
}

std::vector<ListedRoute> StreamNeighbours::ListedRoutes() const {
  std::vector<ListedRoute> routes;
  for (const base::Url& url : core_.settings().routes) {
    routes.push_back({absl::AsciiStrToLower(url.host), DestinationOf(url)});
  }
  return routes;
}

std::string StreamNeighbours::DestinationOf(const base::Url& url) const {
  const std::string& own = core_.settings().server_id;
  const auto reached = reached_.find(url.host);
  if (reached != reached_.end() && (reached->second == own || others_.contains(reached->second))) {
    return reached->second;
  }
  if (core_.dialer().LeadsHere(url)) return own;
  // It has connected by itself, and the next attempt from here may be a second away.
  for (const auto& [id, peer] : core_.peers().all()) {
    if (peer.known() && LeadsTo(url, peer.info)) return id;
  }
  return {};
}

std::vector<MemberRoute> StreamNeighbours::MemberRoutes(const StoreRecord& own,
                                                        const StoreWitness& witness) const {
  std::map<StoreId, const Peer*> newest;  // a route to the last process of a store may linger
  for (const auto& [id, other] : others_) {
    if (!IsFellow(other, own) || !witness.Admits(id)) continue;
    const Peer* const peer = core_.peers().Find(id);
    const Peer*& known = newest[other.notice->store];
    if (known == nullptr || known->since_ms < peer->since_ms) known = peer;
  }
  std::vector<MemberRoute> routes;
  for (const auto& [store, peer] : newest) {
    // On the connection of the system account, frames do not queue behind messages of clients.
    const auto dedicated = peer->dedicated.find(core_.settings().system_account);
    const bool is_usable =
        dedicated != peer->dedicated.end() && !IsCrossed(core_.links(), dedicated->second);
    routes.push_back({.store = store, .link = is_usable ? dedicated->second : peer->AnyLink()});
  }
  return routes;
}

std::vector<LinkId> StreamNeighbours::MemberLinks(const StoreRecord& own) const {
  std::vector<LinkId> links;
  for (const auto& [id, other] : others_) {
    if (!IsFellow(other, own)) continue;
    const std::vector<LinkId> its = core_.peers().Find(id)->Links();
    links.insert(links.end(), its.begin(), its.end());
  }
  return links;
}

void StreamNeighbours::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Flag(withholds_);
  {
    const handover::Writer::Group others(out);
    for (const auto& [id, other] : others_) {
      const handover::Writer::Group one(out);
      out.Text(id);
      out.Text(other.name);
      out.Enum(other.kind);
      out.Flag(other.martlet);
      out.Enum(other.claim);
      out.Flag(false);  // unused
      out.Number(other.told_on);
      out.Enum(other.told_claim);
      out.Texts(other.notice ? EncodeStoreNotice(*other.notice) : std::vector<std::string>());
      out.Texts(other.reminder ? EncodeStoreNotice(*other.reminder) : std::vector<std::string>());
    }
  }
  const handover::Writer::Group reached(out);
  for (const auto& [address, id] : reached_) {
    out.Text(address);
    out.Text(id);
  }
}

void StreamNeighbours::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  withholds_ = fields.Flag();
  for (handover::Reader others = fields.Group(); others.more();) {
    handover::Reader one = others.Group();
    Other& other = others_[std::string(one.Text())];
    other.name = one.Text();
    other.kind = one.Enum(Neighbour::Kind::kForeign);
    other.martlet = one.Flag();
    other.claim = one.Enum(Claim::kSome);
    (void)one.Flag();
    other.told_on = one.Number();
    other.told_claim = one.Enum(Claim::kSome);
    const std::vector<std::string> words = one.Texts();
    other.notice = DecodeStoreNotice(words);
    if (!words.empty() && (!other.notice || other.kind != Neighbour::Kind::kStore)) {
      in.Fail("the notice of another store is invalid");
    }
    other.reminder = DecodeStoreNotice(one.Texts());
  }
  for (handover::Reader reached = fields.Group(); reached.more();) {
    const std::string address(reached.Text());
    reached_[address] = reached.Text();
  }
}

}  // namespace martlet::cluster
