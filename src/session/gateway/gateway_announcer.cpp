#include "session/gateway/gateway_announcer.h"

#include <algorithm>
#include <utility>

#include <absl/strings/escaping.h>

#include "delivery/protocol_trace.h"
#include "proto/route_lines.h"
#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_session.h"
#include "subject/cluster_scope.h"
#include "subject/move_mark.h"

namespace martlet::session {

GatewayAnnouncer::GatewayAnnouncer(GatewaySession& link, gateway::StreamTerms terms)
    : GroupAnnouncer(Repeats::kIfPresenceChanges, link.role().groups_apart),
      link_(link),
      board_(link.context().gateway->board),
      terms_(terms) {}

GatewayAnnouncer::~GatewayAnnouncer() { board_.Leave(*this); }

void GatewayAnnouncer::Start() { board_.Join(*this); }

bool GatewayAnnouncer::Allows(gateway::StreamTerms terms, std::string_view filter) const {
  if (!filter.starts_with('$')) return true;
  if (board_.IsOwnDomain(filter)) return terms.has_domain;
  return terms.shares_plain || !subject::IsClusterScoped(filter);
}

void GatewayAnnouncer::SetTerms(gateway::StreamTerms terms) {
  const gateway::StreamTerms before = std::exchange(terms_, terms);
  if (terms.shares_plain == before.shares_plain && terms.has_domain == before.has_domain) return;
  board_.interest().ForEachKnownTo(*this, [&](const ClusterInterest::Wanted& wanted) {
    const bool is_allowed = Allows(terms, wanted.subject);
    if (is_allowed != Allows(before, wanted.subject)) Write(wanted, is_allowed);
  });
}

void GatewayAnnouncer::Tell(const ClusterInterest::Wanted& wanted, bool on) {
  if (!link_.closing() && Allows(terms_, wanted.subject)) Write(wanted, on);
}

void GatewayAnnouncer::Write(const ClusterInterest::Wanted& wanted, bool on) {
  Announce({wanted.account, {}, wanted.subject, wanted.queue, on ? 1U : 0U});
}

void GatewayAnnouncer::ForEachTold(absl::FunctionRef<void(const Line&)> each) {
  board_.interest().ForEachKnownTo(*this, [&](const ClusterInterest::Wanted& wanted) {
    if (Allows(terms_, wanted.subject)) each({wanted.account, {}, wanted.subject, wanted.queue, 1});
  });
}

void GatewayAnnouncer::WriteLine(const Line& told) {
  const ClusterInterest::Wanted wanted = {told.account, told.subject, told.queue};
  const bool on = told.weight != 0;
  ShardContext& context = link_.context();
  const std::string& account = context.accounts[wanted.account].name;
  std::string line;
  // nats-server drops the plain interest of an account for which it has not had these commands.
  if (accounts_.insert(wanted.account).second) {
    proto::RouteInfo info;
    info.gateway = context.options->gateway.name;
    info.gateway_cmd_payload = absl::Base64Escape(account);
    for (const int64_t command : {proto::kGatewayInterestBegins, proto::kGatewayInterestEnds}) {
      info.gateway_cmd = command;
      proto::WriteGossip(info, line);
    }
    link_.SendLine(line);
    line.clear();
  }
  if (!on) {
    proto::AppendRoutedUnsub(account, wanted.subject, wanted.queue, line);
  } else if (wanted.queue.empty()) {
    proto::AppendRoutedSub(account, wanted.subject, line);
  } else {
    proto::AppendRoutedSub(account, wanted.subject, wanted.queue, 1, line);
  }
  if (link_.Logs(base::LogLevel::kTrace))
    link_.Log(base::LogLevel::kTrace, TraceOut(std::string_view(line).substr(0, line.size() - 2)));
  ++context.operation_steps;
  link_.SendLine(line);
  if (subject::HasMoveRank(wanted.queue, subject::MoveRank::kSource))
    link_.OnMoveMark(wanted.account, wanted.subject, subject::TagInMoveGroup(wanted.queue), on);
}

bool GatewayAnnouncer::has_room() const {
  constexpr int64_t kBytesMax = 1 << 20;
  return static_cast<int64_t>(link_.outbound().pending_bytes()) <=
         std::min(kBytesMax, link_.context().options->max_pending_bytes / 4);
}

void GatewayAnnouncer::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  ClusterInterest::Export(*this, out);
  {
    const handover::Writer::Group all(out);
    for (const subject::AccountId account : accounts_) out.Number(account);
  }
  out.Flag(tells_apart());
}

void GatewayAnnouncer::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  ClusterInterest::Import(*this, fields);
  board_.Inherit(*this);
  for (handover::Reader all = fields.Group(); all.more();)
    accounts_.insert(link_.context().accounts.Read(all));
  set_tells_apart(fields.Flag());
  RecountGroups();
}

}  // namespace martlet::session
