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
#include "subject/subject.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::RouteOpKind;

// A draw adds up weights in 32 bits; this leaves room for 4,000 filters of one group at the limit.
constexpr uint32_t kWeightMax = 1U << 20U;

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
    : route_(route),
      context_(context),
      wanted_(std::make_unique<RemoteInterest>(context.index, context.outbox, key)) {}

void RouteInterest::Join(proto::SubjectLists exports, bool checks) {
  peer_exports_ = std::move(exports);
  checks_ = checks;
  joined_ = true;
  context_.interest->Join(*this);
}

void RouteInterest::JoinAgain() {
  context_.interest->Leave(*this);
  told_all_ = false;
  context_.interest->Join(*this);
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
  context_.departures->Add(std::move(wanted_));
}

void RouteInterest::CountForgotten(size_t filters) {
  context_.stats.remote_subscriptions.Subtract(filters);
}

void RouteInterest::Forget(subject::AccountId account) { CountForgotten(wanted_->Clear(account)); }

// What is wanted here ----------------------------------------------------------------------------

const CarriedAccounts& RouteInterest::accounts() const { return route_.accounts(); }

void RouteInterest::Tell(const subject::Filter& filter, uint32_t weight) {
  if (MayPass(context_.settings->options.cluster.import, filter.text())) Write(filter, weight);
}

void RouteInterest::Write(const subject::Filter& filter, uint32_t weight) {
  const std::string_view account = route_.accounts().NameInLine(filter.account());
  std::string line;
  if (weight == 0) {
    proto::AppendRoutedUnsub(account, filter.text(), filter.queue(), line);
  } else if (filter.queued()) {
    proto::AppendRoutedSub(account, filter.text(), filter.queue(), weight, line);
  } else {
    proto::AppendRoutedSub(account, filter.text(), line);
  }
  if (route_.Logs(LogLevel::kTrace)) {
    route_.Log(LogLevel::kTrace, TraceOut(std::string_view(line).substr(0, line.size() - 2)));
  }
  route_.SendLine(line);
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
  context_.interest->ForEach([&](const subject::Filter& filter, uint32_t weight) {
    if (!Carries(filter.account()) || MayPass(before, filter.text())) return;
    if (MayPass(peer_exports_, filter.text())) Tell(filter, weight);
  });
}

void RouteInterest::OnPermissions(const ClusterOptions& before) {
  const ClusterOptions& now = context_.settings->options.cluster;
  if (!joined_) return;
  if (!(before.import == now.import)) {
    context_.interest->ForEach([&](const subject::Filter& filter, uint32_t weight) {
      const bool may = MayPass(now.import, filter.text());
      if (!Carries(filter.account()) || may == MayPass(before.import, filter.text())) return;
      Write(filter, may ? weight : 0);
    });
  }
  if (!(before.exports == now.exports)) {
    CountForgotten(wanted_->RemoveIf(
        [&](const subject::Filter& filter) { return !MayPass(now.exports, filter.text()); }));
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
  if (!adds) {
    if (wanted_->Remove(*account, op.subject, op.queues)) CountForgotten(1);
    return;
  }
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
  const uint32_t weight = std::clamp(op.weight, 1U, kWeightMax);
  if (!wanted_->Add(*account, op.subject, op.queues, weight)) return;
  context_.stats.remote_subscriptions.Add();
  context_.stats.remote_subscriptions_made.Add();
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
    proto::WriteInterestCheck({.account = context_.accounts[account].name,
                               .filters = static_cast<int64_t>(sum.filters()),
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
  if (check.replayed) CountForgotten(wanted_->RemoveDoubtful(account));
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

}  // namespace martlet::session
