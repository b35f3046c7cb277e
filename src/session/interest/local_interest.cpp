#include "session/interest/local_interest.h"

#include <algorithm>
#include <utility>

#include "base/fence.h"
#include "delivery/leaf_peer.h"
#include "session/gateway/gateway_context.h"
#include "session/interest/leaf_board.h"
#include "session/interest/route_interest.h"
#include "session/shard_context.h"

namespace martlet::session {

using subject::Filter;
using subject::ShardSet;

namespace {

Announcement AnnouncementOf(const Filter& filter, uint32_t weight) {
  return {filter.account(), filter.text(), filter.queue(), weight};
}

}  // namespace

uint32_t AnnouncedWeight(const Filter& filter) {
  if (!filter.queued()) return uint32_t{filter.Shards() != 0};
  return filter.queue() == kPrivateGroup ? 0 : filter.TotalMembers();
}

LocalInterest::LocalInterest(ShardContext& context)
    : context_(context), leaves_(std::make_unique<LeafBoard>(context)) {}

bool LocalInterest::busy() const {
  return walk_.is_active() || !newcomers_.empty() || !dropped_.empty() || leaves_->busy() ||
         gateways_busy();
}

bool LocalInterest::gateways_busy() const {
  return context_.gateway != nullptr && context_.gateway->board.busy();
}

unsigned LocalInterest::shard_id() const { return context_.shard; }

LocalInterest::~LocalInterest() {
  for (const auto& [account, table] : tables_) {
    for (const Entry& entry : table.entries) Unpin(*entry.filter);
  }
  for (const Entry& entry : dropped_) Unpin(*entry.filter);
  for (Filter* filter : held_back_) Unpin(*filter);
}

void LocalInterest::Unpin(Filter& filter) { context_.index.Unpin(context_.shard, filter); }

void LocalInterest::Announce(Filter& filter) {
  base::FullFence();
  ShardSet listeners =
      context_.outbox.interconnect().interest_listeners().load(std::memory_order_relaxed) |
      context_.outbox.interconnect().leaf_listeners().load(std::memory_order_relaxed);
  if (GatewayContext* const gateway = context_.gateway) {
    listeners |= gateway->shared.listeners.load(std::memory_order_relaxed);
    if (filter.members(context_.shard) != 0)
      gateway->shared.young.Add(filter.account(), filter.text(), context_.now_ns);
  }
  // Streams do not care about the subscriptions of other streams.
  const ShardSet streams = context_.outbox.interconnect().stream_shards();
  if ((listeners & streams) != 0 && (streams >> context_.shard & 1) == 0) {
    context_.outbox.TellStreams(filter.account(), filter.text());
  }
  for (ShardSet left = listeners & ~streams; left != 0; left &= left - 1) {
    const auto to = static_cast<unsigned>(__builtin_ctzll(left));
    subject::SubjectIndex::Pin(filter);
    if (to != context_.shard) {
      context_.outbox.SendPlain(to, InterestRecord{RecordKind::kInterest, &filter});
    } else if (held_) {
      held_back_.push_back(&filter);
    } else {
      Look(filter);
    }
  }
}

void LocalInterest::Release() {
  held_ = false;
  for (Filter* filter : std::exchange(held_back_, {})) Look(*filter);
}

bool LocalInterest::IsCarried(AccountId account) const {
  return std::any_of(routes_.begin(), routes_.end(),
                     [&](const RouteInterest* route) { return route->Carries(account); });
}

// Null: no route of this shard carries the account.
LocalInterest::Table* LocalInterest::TableOf(AccountId account) {
  const auto found = tables_.find(account);
  if (found != tables_.end()) return &found->second;
  return IsCarried(account) ? &tables_[account] : nullptr;
}

// Compares what is true now with what was told last. Takes over the pin.
void LocalInterest::Look(Filter& pinned) {
  const uint32_t weight = AnnouncedWeight(pinned);
  leaves_->OnLocal(pinned, weight);
  if (context_.gateway != nullptr) context_.gateway->board.OnLocal(pinned, weight);
  Table* const its_table = TableOf(pinned.account());
  if (its_table == nullptr) return Unpin(pinned);
  Table& table = *its_table;
  const auto found = table.places.find(&pinned);
  if (found == table.places.end()) return Enter(table, pinned, weight);
  Entry& entry = table.entries[found->second];
  if (entry.weight != weight) {
    Tell(AnnouncementOf(pinned, weight));
    table.sum.Remove(pinned.text(), pinned.queue(), entry.weight);
    entry.weight = weight;
    if (weight == 0) {
      Erase(table, found->second);
    } else {
      table.sum.Add(pinned.text(), pinned.queue(), weight);
    }
  }
  Unpin(pinned);
}

// For a filter that has no entry. Takes over the pin.
void LocalInterest::Enter(Table& table, Filter& pinned, uint32_t weight) {
  const bool inherits = table.inherited != nullptr;
  const uint32_t told = inherits ? table.inherited->Take(pinned.text(), pinned.queue()) : 0;
  if (weight != told) {
    // nats-server, where it remembers who matches a subject, adds a new group there as one member,
    // whatever its weight; only another weight makes it count. Its own servers tell every step.
    if (told == 0 && weight > 1 && (!walk_.is_active() || inherits))
      Tell(AnnouncementOf(pinned, 1));
    Tell(AnnouncementOf(pinned, weight));
    if (told != 0) table.sum.Remove(pinned.text(), pinned.queue(), told);
    if (weight != 0) table.sum.Add(pinned.text(), pinned.queue(), weight);
  } else if (weight != 0) {
    for (const Newcomer& newcomer : newcomers_) {
      if (newcomer.route->Carries(pinned.account()))
        newcomer.route->Tell(AnnouncementOf(pinned, weight));
    }
  }
  if (weight == 0) return Unpin(pinned);
  table.places.emplace(&pinned, static_cast<uint32_t>(table.entries.size()));
  table.entries.push_back({&pinned, weight});
}

void LocalInterest::OnPeerInterest(const PeerInterest& interest) {
  leaves_->OnPeerInterest(interest);
  if (context_.gateway != nullptr) context_.gateway->board.OnPeerInterest(interest);
  if (interest.share.holder != leaf::Holder::kDownlink || routes_.empty()) return;
  const std::optional<uint32_t> weight = downlinks_.Set(interest);
  if (!weight) return;
  PeerInterest sum = interest;
  sum.weight = *weight;
  for (RouteInterest* route : routes_) route->TellDownlink(sum);
}

void LocalInterest::Tell(const Announcement& announcement) {
  for (RouteInterest* route : routes_) {
    if (route->Carries(announcement.account)) route->Tell(announcement);
  }
}

void LocalInterest::Visit(const Table& table, absl::FunctionRef<void(const Announcement&)> each) {
  for (const Entry& entry : table.entries) each(AnnouncementOf(*entry.filter, entry.weight));
  if (table.inherited != nullptr) table.inherited->ForEach(each);
}

void LocalInterest::ForEach(absl::FunctionRef<void(const Announcement&)> each) const {
  for (const auto& [account, table] : tables_) Visit(table, each);
}

void LocalInterest::Erase(Table& table, uint32_t place) {
  Filter& gone = *table.entries[place].filter;
  table.places.erase(&gone);
  const Entry last = table.entries.back();
  table.entries.pop_back();
  if (last.filter != &gone) {
    table.entries[place] = last;
    table.places[last.filter] = place;
  }
  for (Newcomer& newcomer : newcomers_) {
    const auto missing = newcomer.missing.find(gone.account());
    if (missing == newcomer.missing.end()) continue;
    missing->second = std::min(missing->second, table.entries.size());
  }
  Unpin(gone);
}

void LocalInterest::Join(RouteInterest& route) {
  const auto carries_the_same = [&](const RouteInterest* other) {
    return other == &route || other->accounts().SameAs(route.accounts());
  };
  // Otherwise interest in its accounts may stand nowhere but in the index.
  const bool known = std::any_of(routes_.begin(), routes_.end(), carries_the_same);
  if (std::find(routes_.begin(), routes_.end(), &route) == routes_.end()) {
    routes_.push_back(&route);
  }
  AddNewcomer(route);
  if (!known) BeginWalk();
}

// The tables of accounts that it still carries stay, so that the peer hears of what leaves them.
void LocalInterest::JoinAgain(RouteInterest& route) {
  DropTablesOfNobody();
  AddNewcomer(route);
  BeginWalk();
}

void LocalInterest::AddNewcomer(RouteInterest& route) {
  std::erase_if(newcomers_, [&](const Newcomer& newcomer) { return newcomer.route == &route; });
  Newcomer newcomer{&route, {}};
  for (const auto& [account, table] : tables_) {
    if (route.Carries(account)) newcomer.missing.emplace(account, table.entries.size());
  }
  newcomers_.push_back(std::move(newcomer));
}

void LocalInterest::Leave(RouteInterest& route) {
  std::erase(routes_, &route);
  std::erase_if(newcomers_, [&](const Newcomer& known) { return known.route == &route; });
  DropTablesOfNobody();
  if (!routes_.empty()) return;
  walk_.Stop();
  downlinks_.Clear();
}

void LocalInterest::DropTablesOfNobody() {
  for (auto it = tables_.begin(); it != tables_.end();) {
    if (IsCarried(it->first)) {
      ++it;
      continue;
    }
    std::vector<Entry>& entries = it->second.entries;
    if (dropped_.empty()) dropped_.swap(entries);  // may be a million
    dropped_.insert(dropped_.end(), entries.begin(), entries.end());
    it = tables_.erase(it);
  }
}

void LocalInterest::BeginWalk() {
  walk_.Begin(context_.outbox.interconnect().interest_listeners(), context_.shard);
}

bool LocalInterest::Continue() {
  if (!busy()) return false;
  const bool drops = ContinueDropping();
  const bool walks = ContinueWalk();
  leaves_->Continue();
  if (gateways_busy()) context_.gateway->board.Continue();
  return ContinueNewcomers() || walks || drops || leaves_->busy() || gateways_busy();
}

bool LocalInterest::ContinueDropping() {
  for (size_t i = 0; i < kPieceFilters && !dropped_.empty(); ++i) {
    Unpin(*dropped_.back().filter);
    dropped_.pop_back();
  }
  return !dropped_.empty();
}

bool LocalInterest::ContinueWalk() {
  const bool has_ended = walk_.Continue(context_.index, [&](Filter& filter) {
    if (filter.remote() && filter.leaf() != nullptr &&
        PeerOf(filter).holder == leaf::Holder::kDownlink) {
      OnPeerInterest(PeerInterest::Of(filter));
    }
    if (filter.remote() || AnnouncedWeight(filter) == 0 || !IsCarried(filter.account())) return;
    if (context_.index.TryPin(filter)) Look(filter);
  });
  if (has_ended) WithdrawInherited();
  return walk_.is_active();
}

// What the walk has not found is gone. These are few, because clients keep their subscriptions.
void LocalInterest::WithdrawInherited() {
  for (auto& [account, table] : tables_) {
    const std::unique_ptr<InheritedInterest> gone = std::move(table.inherited);
    if (gone == nullptr) continue;
    InterestSum& sum = table.sum;
    gone->ForEach([&](const Announcement& told) {
      sum.Remove(told.subject, told.queue, told.weight);
      Tell({told.account, told.subject, told.queue, 0});
    });
  }
  downlinks_.DropInherited([&](const PeerInterest& sum) {
    for (RouteInterest* route : routes_) route->TellDownlink(sum);
  });
}

bool LocalInterest::ContinueNewcomers() {
  std::erase_if(newcomers_, [&](Newcomer& newcomer) {
    size_t left = kPieceFilters;
    bool done = true;
    for (auto& [account, missing] : newcomer.missing) {
      const std::vector<Entry>& entries = tables_.at(account).entries;
      for (; missing > 0 && left > 0; --left) {
        const Entry& entry = entries[--missing];
        newcomer.route->Tell(AnnouncementOf(*entry.filter, entry.weight));
      }
      done = done && missing == 0;
    }
    newcomer.knows_downlinks =
        newcomer.knows_downlinks ||
        downlinks_.Visit(newcomer.downlinks_told, kPieceFilters,
                         [&](const PeerInterest& sum) { newcomer.route->TellDownlink(sum); });
    if (!done || !newcomer.knows_downlinks || walk_.is_active()) return false;
    newcomer.route->OnToldAll();
    return true;
  });
  return !newcomers_.empty();
}

void LocalInterest::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const auto& [account, table] : tables_) {
    const handover::Writer::Group one(out);
    out.Number(account);
    const handover::Writer::Group entries(out);
    Visit(table, [&](const Announcement& told) { InheritedInterest::Export(told, out); });
  }
}

void LocalInterest::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    const AccountId account = context_.accounts.Read(one);
    Table& table = tables_[account];
    if (table.inherited != nullptr) return one.Fail("an account's interest is listed twice");
    table.inherited = std::make_unique<InheritedInterest>(account, one.Group());
    table.inherited->ForEach(
        [&](const Announcement& told) { table.sum.Add(told.subject, told.queue, told.weight); });
  }
}

void LocalInterest::Inherit(RouteInterest& route) { routes_.push_back(&route); }

void LocalInterest::FinishImport() {
  DropTablesOfNobody();
  for (RouteInterest* route : routes_) {
    route->FinishImport();
    if (!route->told_all()) AddNewcomer(*route);
  }
  routes_.empty() ? downlinks_.Clear() : BeginWalk();
  leaves_->FinishImport();
}

}  // namespace martlet::session
