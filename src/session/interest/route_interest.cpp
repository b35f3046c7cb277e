#include "session/interest/route_interest.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "proto/route_lines.h"
#include "session/departures.h"
#include "session/interest/local_interest.h"
#include "session/route/route_session.h"
#include "subject/group_name.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::RouteOpKind;

// A wildcard has to be covered as it stands.
template <class Rules>
bool MayPass(const Rules& rules, std::string_view subject) {
  const auto matches = [&](const std::string& rule) { return subject::Matches(rule, subject); };
  const auto any = [&](const std::vector<std::string>& list) {
    return std::any_of(list.begin(), list.end(), matches);
  };
  return (rules.allow.empty() || any(rules.allow)) && !any(rules.deny);
}

}  // namespace

RouteInterest::RouteInterest(RouteSession& route, ShardContext& context, subject::RouteKey key)
    : GroupAnnouncer(Repeats::kAlways, false),
      route_(route),
      context_(context),
      wanted_(std::make_unique<RemoteInterest>(context, key)) {}

void RouteInterest::Join(RouteRole& role) {
  peer_exports_ = std::move(role.exports);
  checks_ = role.checks;
  set_tells_apart(role.groups_apart);
  has_origins_ = role.leaf_origins;
  has_unsub_origins_ = role.leaf_unsub_origins;
  SetRank();
  joined_ = true;
  context_.interest->Join(*this);
}

void RouteInterest::SetRank() {
  rank_ = checks_
              ? static_cast<uint32_t>(base::HashBytes(route_.peer_name(), 0)) | (kLowestRank + 1)
              : 0;
  wanted_->set_rank(rank_);
}

void RouteInterest::JoinAgain() {
  told_all_ = false;
  context_.interest->JoinAgain(*this);
  RecountGroups();
}

void RouteInterest::Leave() {
  check_timer_.Disarm();
  if (joined_) context_.interest->Leave(*this);
  if (route_.Logs(LogLevel::kDebug)) {
    for (const auto& [account, sum] : wanted_->sums()) {
      route_.Log(LogLevel::kDebug, "Removing " + std::to_string(sum.filters()) +
                                       " subscriptions for account " +
                                       GoQuote(context_.accounts[account].name));
    }
  }
  const uint64_t steps_max = context_.Steps() + ShardContext::kShareSteps;
  context_.departures->Add(std::move(wanted_), steps_max);
  for (auto& [origin, wanted] : std::exchange(behind_, {}))
    context_.departures->Add(std::move(wanted), steps_max);
}

size_t RouteInterest::size() const {
  size_t filters = wanted_->size();
  for (const auto& [origin, wanted] : behind_) filters += wanted->size();
  return filters;
}

void RouteInterest::RemoveIf(absl::FunctionRef<bool(const subject::Filter&)> gone) {
  wanted_->RemoveIf(gone);
  std::erase_if(behind_, [&](const auto& of_origin) {
    of_origin.second->RemoveIf(gone);
    return of_origin.second->size() == 0;
  });
}

void RouteInterest::Forget(subject::AccountId account) {
  RemoveIf([account](const subject::Filter& filter) { return filter.account() == account; });
}

// What is wanted here ----------------------------------------------------------------------------

const CarriedAccounts& RouteInterest::accounts() const { return route_.accounts(); }

void RouteInterest::Tell(const Announcement& announcement) {
  if (MayPass(context_.settings->options.cluster.import, announcement.subject)) Write(announcement);
}

void RouteInterest::Write(const Announcement& announcement) {
  const auto& [account, subject, queue, weight] = announcement;
  Announce({account, {}, subject, subject::ExactGroup(queue), weight});
}

void RouteInterest::WriteLine(const Line& told) {
  const auto& [id, origin, subject, queue, weight, depths] = told;
  const std::string_view account = route_.accounts().NameInLine(id);
  std::string line;
  if (!origin.empty()) {
    std::string front(weight != 0 || has_unsub_origins_ ? origin : std::string_view());
    if (!front.empty() && !account.empty()) front += ' ';
    proto::AppendLeafInterest(front.append(account), subject, queue, weight, line);
  } else if (weight == 0) {
    proto::AppendRoutedUnsub(account, subject, queue, line);
  } else if (!queue.empty()) {
    proto::AppendRoutedSub(account, subject, queue, weight, line);
  } else {
    proto::AppendRoutedSub(account, subject, line);
  }
  if (route_.Logs(LogLevel::kTrace)) {
    route_.Log(LogLevel::kTrace, TraceOut(std::string_view(line).substr(0, line.size() - 2)));
  }
  route_.SendLine(line);
}

void RouteInterest::TellDownlink(const PeerInterest& sum) {
  if (MayPass(context_.settings->options.cluster.import, sum.subject)) WriteDownlink(sum);
}

// A peer without origins would send the messages of a leaf cluster back to it.
void RouteInterest::WriteDownlink(const PeerInterest& sum) {
  if (!Carries(sum.account)) return;
  if (!has_origins_) {
    if (std::exchange(has_warned_, true)) return;
    return route_.Log(LogLevel::kWarning, "Server " + GoQuote(route_.peer_name()) +
                                              " has no support for leaf nodes; its clients cannot "
                                              "reach those of this server");
  }
  Announce({sum.account, sum.origin, sum.subject, sum.queue, sum.weight});
}

void RouteInterest::ForEachTold(absl::FunctionRef<void(const Line&)> each) {
  const auto visit = [&](const Line& line) {
    if (Carries(line.account) && MayPass(context_.settings->options.cluster.import, line.subject))
      each(line);
  };
  context_.interest->ForEach([&](const Announcement& told) {
    if (!told.queue.empty())
      visit({told.account, {}, told.subject, subject::ExactGroup(told.queue), told.weight});
  });
  if (!has_origins_) return;
  std::string cursor;
  context_.interest->downlinks().Visit(cursor, SIZE_MAX, [&](const PeerInterest& sum) {
    if (!sum.queue.empty()) visit({sum.account, sum.origin, sum.subject, sum.queue, sum.weight});
  });
}

bool RouteInterest::TakeGroupsLine(std::string_view argument) {
  return joined_ && OnGroupsLine(argument, [&](std::string_view line) { route_.SendLine(line); });
}

void RouteInterest::OnToldAll() {
  told_all_ = true;
  route_.OnPeerKnowsAll();
  // 2.15.1 leaves the line out where there are none; its documents show it always.
  if (route_.Logs(LogLevel::kDebug)) {
    route_.Log(LogLevel::kDebug, "Sent local subscriptions to route");
  }
  SendChecks();
}

void RouteInterest::OnPeerPermissions(proto::SubjectLists exports) {
  if (!joined_) return;
  const proto::SubjectLists before = std::exchange(peer_exports_, std::move(exports));
  if (before == peer_exports_) return;
  context_.interest->ForEach([&](const Announcement& told) {
    if (!Carries(told.account) || MayPass(before, told.subject)) return;
    if (MayPass(peer_exports_, told.subject)) Tell(told);
  });
  std::string cursor;
  context_.interest->downlinks().Visit(cursor, SIZE_MAX, [&](const PeerInterest& sum) {
    if (!MayPass(before, sum.subject)) TellDownlink(sum);
  });
}

void RouteInterest::OnPermissions(const ClusterOptions& before) {
  const ClusterOptions& now = context_.settings->options.cluster;
  if (!joined_) return;
  if (!(before.import == now.import)) {
    context_.interest->ForEach([&](Announcement told) {
      const bool may = MayPass(now.import, told.subject);
      if (!may) told.weight = 0;
      if (Carries(told.account) && may != MayPass(before.import, told.subject)) Write(told);
    });
    std::string cursor;
    context_.interest->downlinks().Visit(cursor, SIZE_MAX, [&](PeerInterest sum) {
      const bool may = MayPass(now.import, sum.subject);
      if (!may) sum.weight = 0;
      if (may != MayPass(before.import, sum.subject)) WriteDownlink(sum);
    });
  }
  if (!(before.exports == now.exports)) {
    RemoveIf([&](const subject::Filter& filter) { return !MayPass(now.exports, filter.text()); });
  }
}

// What the peer wants ----------------------------------------------------------------------------

void RouteInterest::OnOperation(const proto::RouteOp& op) {
  const bool adds = op.kind == RouteOpKind::kRoutedSub || op.kind == RouteOpKind::kLeafSub;
  const auto account =
      adds ? route_.accounts().FindOrAdd(op.account) : route_.accounts().Find(op.account);
  if (!account) {
    if (!adds) return;
    return route_.Log(LogLevel::kError, "Unknown account " + GoQuote(op.account) +
                                            " for remote subject " + GoQuote(op.subject));
  }
  if (!adds) return Remove(op, *account);
  if (!subject::IsValidFilter(op.subject)) {
    route_.Log(LogLevel::kError, "Could not insert subscription: sublist: invalid subject");
    return route_.SendError("Invalid Subscription");  // which makes a real peer close
  }
  if (!MayPass(context_.settings->options.cluster.exports, op.subject)) {
    if (route_.Logs(LogLevel::kDebug)) {
      route_.Log(LogLevel::kDebug, "Can not export " + GoQuote(op.subject) +
                                       ", ignoring remote subscription request");
    }
    return;
  }
  const uint32_t weight = op.has_queue ? std::clamp(op.weight, 1U, RemoteInterest::kWeightMax) : 1;
  RemoteInterest& wanted = op.origin.empty() ? *wanted_ : Behind(op.origin);
  if (wanted.Add(*account, op.subject, op.queues, weight))
    context_.stats.remote_subscriptions_made.Add();
}

RemoteInterest& RouteInterest::Behind(std::string_view origin) {
  origin = origin.substr(0, kLeafOriginBytesMax);
  const auto found = behind_.find(origin);
  if (found != behind_.end()) return *found->second;
  LeafPeerPointer peer(new LeafPeer());
  peer->origin = origin;
  peer->origin_id = OriginId(context_, origin);
  auto wanted = std::make_unique<RemoteInterest>(context_, wanted_->key(), std::move(peer));
  wanted->set_rank(rank_);
  return *behind_.emplace(origin, std::move(wanted)).first->second;
}

// A peer that names no origin here counts all who want a filter together, and ends them as one.
void RouteInterest::Remove(const proto::RouteOp& op, subject::AccountId account) {
  const auto empties = [&](const auto& of_origin) {
    of_origin.second->Remove(account, op.subject, op.queues);
    return of_origin.second->size() == 0;
  };
  if (op.origin.empty()) {
    wanted_->Remove(account, op.subject, op.queues);
    if (!has_unsub_origins_) std::erase_if(behind_, empties);
    return;
  }
  const auto found = behind_.find(op.origin.substr(0, kLeafOriginBytesMax));
  if (found != behind_.end() && empties(*found)) behind_.erase(found);
}

// Checks -----------------------------------------------------------------------------------------

// While the peer is being told, the end of that sends the next checks.
void RouteInterest::OnCheckTimer() {
  if (!told_all_) return;
  if (audit_.wants_replay()) return Replay();
  SendChecks();
}

void RouteInterest::Replay() {
  audit_.BeginReplay(context_.timers.now());
  told_all_ = false;
  context_.interest->Join(*this);
}

// Where permissions hold something back, the two sides differ by design.
void RouteInterest::SendChecks() {
  if (!checks_ || route_.closing()) return;
  context_.timers.Arm(check_timer_, InterestAudit::kPeriodMs);
  const bool replayed = audit_.EndReplay();
  if (context_.settings->options.cluster.import.given || peer_exports_.given) return;
  context_.interest->ForEachAccount([&](AccountId account, const InterestSum& sum) {
    if (!Carries(account)) return;
    std::string line;
    proto::WriteInterestCheck(
        {.account = context_.accounts[account].name,
         .filters = static_cast<int64_t>(sum.filters() - FoldedFilters(account)),
         .sum = base::Hexadecimal(sum.sum()),
         .replayed = replayed},
        line);
    route_.SendLine(line);
  });
}

bool RouteInterest::TakeCheck(std::string_view info) {
  if (!checks_) return false;
  const proto::InterestCheck check = proto::ReadInterestCheck(info);
  if (check.replay) {
    audit_.WantReplay();
    if (told_all_ && audit_.MayReplay(context_.timers.now())) Replay();
    return true;
  }
  if (check.account.empty()) return false;
  if (const auto account = context_.accounts.Find(check.account)) Compare(check, *account);
  return true;
}

void RouteInterest::Compare(const proto::InterestCheck& check, subject::AccountId account) {
  if (context_.settings->options.cluster.exports.given) return;
  if (check.replayed) wanted_->RemoveDoubtful(account);
  const InterestSum sum = wanted_->sum(account);
  if (!audit_.IsWrong(account, check, sum)) return;
  route_.Log(LogLevel::kError, "Interest differs for account " + context_.accounts[account].name +
                                   ": " + route_.peer_name() + " announced " +
                                   std::to_string(check.filters) + " filters, this server has " +
                                   std::to_string(sum.filters()) +
                                   "; requesting all of them again");
  context_.stats.interest_differences.Add();
  wanted_->Doubt();
  std::string line;
  proto::WriteInterestCheck({.replay = true}, line);
  route_.SendLine(line);
}

// Upgrades ---------------------------------------------------------------------------------------

void RouteInterest::PutGroupsTogether() {
  if (!checks_) return;
  route_.SendLine(kTogetherLine);
  TellApart(false);
}

void RouteInterest::FinishImport() {
  RecountGroups();
  if (checks_ && !tells_apart()) route_.SendLine(kApartLine);
}

void RouteInterest::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const bool flag :
       {checks_, has_origins_, has_unsub_origins_, has_warned_, told_all_, peer_exports_.given}) {
    out.Flag(flag);
  }
  out.Texts(peer_exports_.allow);
  out.Texts(peer_exports_.deny);
  wanted_->Export(out);
  {
    const handover::Writer::Group origins(out);
    for (const auto& [origin, wanted] : behind_) {
      const handover::Writer::Group one(out);
      out.Text(origin);
      wanted->Export(out);
    }
  }
  out.Flag(tells_apart());
}

void RouteInterest::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  for (bool* flag : {&checks_, &has_origins_, &has_unsub_origins_, &has_warned_, &told_all_,
                     &peer_exports_.given}) {
    *flag = fields.Flag();
  }
  peer_exports_.allow = fields.Texts();
  peer_exports_.deny = fields.Texts();
  SetRank();
  wanted_->Import(fields);
  for (handover::Reader origins = fields.Group(); origins.more();) {
    handover::Reader one = origins.Group();
    const std::string_view origin = one.Text();
    if (origin.empty()) one.Fail("the interest of a leaf node has no origin");
    Behind(origin).Import(one);
  }
  set_tells_apart(fields.Flag());
  joined_ = true;
  context_.interest->Inherit(*this);
  if (checks_) context_.timers.Arm(check_timer_, InterestAudit::kPeriodMs);
}

}  // namespace martlet::session
