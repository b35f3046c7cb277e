#include "session/interest/leaf_board.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "leaf/domains.h"
#include "leaf/reports.h"
#include "session/interest/leaf_traffic.h"
#include "session/interest/local_interest.h"
#include "subject/ack_mark.h"
#include "subject/domain.h"
#include "subject/group_name.h"

namespace martlet::session {
namespace {

// Below those of routes and links, which are their keys doubled.
constexpr leaf::Share kClientsShare = {.id = 0};
constexpr leaf::Share kFixedShare = {.id = 1};

std::string LoopDigits(uint64_t hash) {
  constexpr std::string_view kDigits =
      "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  std::string digits;
  for (int i = 0; i < 11; ++i, hash /= kDigits.size()) digits += kDigits[hash % kDigits.size()];
  return digits;
}

// The members of a cluster share the first half of their subjects.
std::string LoopSubjectFront(const ShardContext& context, AccountId account) {
  const uint64_t hash = context.options->cluster.port != 0
                            ? base::HashBytes(context.cluster_name, 0)
                            : base::HashBytes(context.server_id, uint64_t{account} << 1U);
  return std::string(leaf::kLoopPrefix) + LoopDigits(hash);
}

// From what a peer learns in the handshake.
std::string LoopSubjectBack(std::string_view server_id, std::string_view account) {
  return LoopDigits(base::HashBytes(server_id, base::HashBytes(account, 1)));
}

std::string LoopSubjectBack(const ShardContext& context, AccountId account) {
  return LoopSubjectBack(context.server_id, context.accounts[account].name);
}

}  // namespace

// The cluster may have had another name then.
bool IsOwnLoopSubject(const ShardContext& context, AccountId account, std::string_view subject) {
  return subject.starts_with(leaf::kLoopPrefix) &&
         subject.ends_with(LoopSubjectBack(context, account));
}

bool IsLoopSubjectOfCluster(const ShardContext& context, std::string_view subject) {
  return subject.starts_with(leaf::kLoopPrefix) && context.options->cluster.port != 0 &&
         subject.starts_with(LoopSubjectFront(context, subject::kGlobalAccount));
}

LeafBoard::Table* LeafBoard::Find(AccountId account) {
  const auto found = tables_.find(account);
  return found == tables_.end() ? nullptr : found->second.get();
}

void LeafBoard::Join(LeafTraffic& link) {
  const AccountId account = link.role().account;
  std::unique_ptr<Table>& table = tables_[account];
  if (table == nullptr) {
    table = std::make_unique<Table>();
    table->interest.ExpectExisting();
    BeginWalk(account, *table);
  } else if (link.role().is_spoke) {
    UpdateFixed(account, *table);  // the cluster may have a new name
  }
  table->interest.Add(link);
  telling_.push_back(&link);
  if (telling_.size() == 1 && awaiting_walk_.empty()) Continue();
}

void LeafBoard::BeginWalk(AccountId account, Table& table) {
  walks_wanted_ = table.complete_after = walks_ + (walk_.is_midway() ? 2 : 1);
  if (!walk_.is_active())
    walk_.Begin(context_.outbox.interconnect().leaf_listeners(), context_.shard);
  UpdateFixed(account, table);
}

void LeafBoard::Leave(LeafTraffic& link) {
  if (!link.knows_all()) {
    std::erase(telling_, &link);
    std::erase(blocked_, &link);
    std::erase(awaiting_walk_, &link);
  }
  const auto found = tables_.find(link.role().account);
  found->second->interest.Remove(link);
  if (found->second->interest.has_listeners()) return;
  dissolving_.push_back(std::move(found->second));
  tables_.erase(found);
  if (tables_.empty()) walk_.Stop();
}

void LeafBoard::OnLocal(const subject::Filter& filter, uint32_t weight) {
  Table* const table = Find(filter.account());
  if (table == nullptr || (leaf::IsInDomainInterest(*context_.options, filter.text()) &&
                           !filter.queue().starts_with(subject::kTransferGroup)))
    return;
  // The relay for the domain of nats-servers stands for a gateway's interest.
  if (filter.queue() == kPrivateGroup && subject::ParseDomainAlias(filter.text())) {
    return table->interest.Set({.holder = leaf::Holder::kRoute, .id = kFixedShare.id},
                               filter.text(), {}, uint32_t{filter.TotalMembers() != 0});
  }
  const std::string queue = subject::ExactGroup(filter.queue());
  // As for routes: nats-server counts a new group as one member until another weight follows.
  if (weight > 1 && (table->complete_after <= walks_ || table->is_inherited) &&
      !table->interest.Has(filter.text(), queue))
    table->interest.Set(kClientsShare, filter.text(), queue, 1);
  table->interest.Set(kClientsShare, filter.text(), queue, weight);
}

void LeafBoard::OnPeerInterest(const PeerInterest& interest) {
  Table* const table = Find(interest.account);
  if (table == nullptr || leaf::IsInDomainInterest(*context_.options, interest.subject)) return;
  leaf::Share share = interest.share;
  if (share.holder == leaf::Holder::kGateway) {
    if (interest.subject == subject::kShortAckFilter) return;  // links get the long form
    share = {.holder = leaf::Holder::kRoute, .id = share.id};
  }
  table->interest.Set(share, interest.subject, interest.queue, interest.weight, interest.depths);
}

void LeafBoard::OnAccountChanged(AccountId account) {
  Table* const table = Find(account);
  if (table == nullptr) return;
  UpdateFixed(account, *table);
  for (leaf::InterestTable::Listener* const link : table->interest.listeners())
    static_cast<LeafTraffic*>(link)->OnImportsChanged();
}

void LeafBoard::UpdateFixed(AccountId account, Table& table) {
  std::vector<std::string> fixed = leaf::DomainInterest(*context_.options);
  fixed.push_back(LoopSubjectFront(context_, account) + LoopSubjectBack(context_, account));
  if (context_.gateway != nullptr) fixed.emplace_back("_GR_.>");
  fixed.insert(fixed.end(), leaf::kReportSubjects.begin(), leaf::kReportSubjects.end());
  if (const accounts::Routing* const routing = context_.versions.RoutingOf(account)) {
    for (const accounts::LinkPointer& service : routing->services)
      fixed.push_back(service->local());
    for (const MappingOptions& mapping : context_.versions.Find(account)->options().mappings)
      fixed.push_back(mapping.source);
  }
  std::sort(fixed.begin(), fixed.end());
  for (const std::string& filter : fixed) table.interest.Set(kFixedShare, filter, {}, 1);
  for (const std::string& filter : table.fixed) {
    if (!std::binary_search(fixed.begin(), fixed.end(), filter))
      table.interest.Set(kFixedShare, filter, {}, 0);
  }
  table.fixed = std::move(fixed);
}

void LeafBoard::Continue() {
  for (size_t i = 0; i < 16 && !dissolving_.empty(); ++i) {
    if (!dissolving_.back()->interest.Dissolve(kPieceFilters)) break;
    dissolving_.pop_back();
  }
  ContinueWalk();
  ContinueTelling();
}

void LeafBoard::ContinueWalk() {
  const bool has_ended = walk_.Continue(context_.index, [&](const subject::Filter& filter) {
    Table* const table = Find(filter.account());
    if (table == nullptr || table->complete_after <= walks_) return;
    table->interest.AsExisting([&] {
      if (!filter.remote()) return OnLocal(filter, AnnouncedWeight(filter));
      const PeerInterest found = PeerInterest::Of(filter);
      // Its shard has reported it already, with the depths that the index lacks.
      if (!table->interest.IsImported(found.share, found.subject, found.queue))
        OnPeerInterest(found);
    });
  });
  if (!has_ended) return;
  if (++walks_ < walks_wanted_)
    walk_.Begin(context_.outbox.interconnect().leaf_listeners(), context_.shard);
  if (walks_ == 1) {
    for (const auto& [account, table] : tables_) table->interest.DropInherited();
  }
  for (LeafTraffic* const link : std::exchange(awaiting_walk_, {})) telling_.push_back(link);
}

// A slow link gets the rest when it has read some, so that it is not closed for its first output.
void LeafBoard::ContinueTelling() {
  constexpr size_t kLinks = 8;
  constexpr uint64_t kBlockedMs = 5;
  for (size_t i = 0; i < kLinks && !telling_.empty(); ++i) {
    LeafTraffic& link = *telling_.front();
    telling_.pop_front();
    Table& table = *Find(link.role().account);
    if (table.complete_after > walks_) {
      awaiting_walk_.push_back(&link);
    } else if (!link.has_room()) {
      blocked_.push_back(&link);
      if (!blocked_timer_.armed()) context_.timers.Arm(blocked_timer_, kBlockedMs);
    } else if (table.interest.LeadsToOwnLeaf(link)) {
      link.CloseForLoop();
    } else {
      // So the peer closes the new link before it passes the loop subjects of other servers back
      // to them, which would close their old links too.
      table.interest.TellLoop(link, LoopSubjectBack(link.peer_id(), link.role().peer_account));
      table.interest.Continue(link, kPieceFilters / 4) ? link.OnToldAll()
                                                       : telling_.push_back(&link);
    }
  }
}

void LeafBoard::TryBlocked() {
  for (LeafTraffic* const link : std::exchange(blocked_, {})) telling_.push_back(link);
}

void LeafBoard::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const auto& [account, table] : tables_) {
    const handover::Writer::Group one(out);
    out.Number(account);
    table->interest.Export(out);
  }
}

void LeafBoard::Inherit(LeafTraffic& link, handover::Reader& in) {
  std::unique_ptr<Table>& table = tables_[link.role().account];
  if (table == nullptr) table = std::make_unique<Table>();
  table->interest.Inherit(link, in);
  if (!link.knows_all()) telling_.push_back(&link);
}

void LeafBoard::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    Table* const table = Find(context_.accounts.Read(one));
    if (table != nullptr && !std::exchange(table->is_inherited, true)) table->interest.Import(one);
  }
}

void LeafBoard::FinishImport() {
  for (const auto& [account, table] : tables_) {
    for (leaf::InterestTable::Listener* const link : table->interest.listeners())
      static_cast<LeafTraffic*>(link)->FinishImport();
    BeginWalk(account, *table);
  }
}

}  // namespace martlet::session
