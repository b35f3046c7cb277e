// Passes the session of a gateway on to the binary that replaces this one.

#include <utility>

#include "session/exported_tls.h"
#include "session/gateway/gateway_announcer.h"
#include "session/gateway/gateway_interest.h"
#include "session/gateway/gateway_session.h"

namespace martlet::session {

void GatewaySession::Export(handover::Writer& out) {
  if (!context().exports_groups_apart && role_.is_martlet)
    is_outbound() ? SendLine(GroupAnnouncer::kTogetherLine) : announcer_->TellApart(false);
  {
    const handover::Writer::Group identity(out);
    out.Number(id());
    out.Text(peer().ip);
    out.Number(peer().port);
    out.Flag(is_outbound());
  }
  const handover::Writer::Group group(out);
  for (const std::string* text : {&role_.cluster, &role_.peer_id, &role_.peer_name})
    out.Text(*text);
  for (const bool flag : {role_.headers, role_.traces, role_.is_martlet, role_.streams.shares_plain,
                          role_.streams.has_domain}) {
    out.Flag(flag);
  }
  out.Number(start_ns_);
  out.Number(last_active_ns_);
  heartbeat_.Export(out);
  is_outbound() ? interest_->Export(out) : announcer_->Export(out);
  input_.Export(out);
  ExportOutput(out);
  // What a reload checks and the monitor shows.
  out.Flag(tls_ != nullptr);
  if (tls_ != nullptr) ExportTlsFacts(*tls_, out);
  awaited_pongs_.Export(out);
  out.Flag(role_.takes_passed_on);
  out.Flag(shares_streams_);
  out.Flag(keeps_domain_);
  out.Flag(role_.streams.keeps_short_acks);
  incoming_moves_.Export(out);
}

GatewaySession::Identity GatewaySession::ImportIdentity(handover::Reader& in) {
  handover::Reader fields = in.Group();
  Identity identity;
  identity.id = fields.Number();
  identity.peer.ip = fields.Text();
  identity.peer.port = fields.As<uint16_t>();
  identity.is_outbound = fields.Flag();
  if (identity.id == 0) fields.Fail("a gateway has no number");
  return identity;
}

void GatewaySession::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  gateway::Register role;
  role.link = id();
  for (std::string* text : {&role.cluster, &role.peer_id, &role.peer_name}) *text = fields.Text();
  for (bool* flag : {&role.headers, &role.traces, &role.is_martlet, &role.streams.shares_plain,
                     &role.streams.has_domain}) {
    *flag = fields.Flag();
  }
  connect_came_ = true;
  start_ns_ = fields.Number();
  last_active_ns_ = fields.Number();
  heartbeat_.Import(fields);
  Enter(std::move(role));
  is_outbound() ? interest_->Import(fields) : announcer_->Import(fields);
  input_.Import(fields);
  ImportOutput(fields);
  if (fields.Flag()) set_tls(ImportTlsFacts(fields.Group()));
  awaited_pongs_.Import(fields);
  role_.takes_passed_on = fields.Flag();
  if (is_outbound()) interest_->peer().takes_passed_on = role_.takes_passed_on;
  role_.streams.shares_streams = fields.Flag();
  role_.streams.keeps_domain = fields.Flag();
  role_.streams.keeps_short_acks = fields.Flag();
  incoming_moves_.Import(fields, context().accounts);
  SetStreamTerms(role_.streams);
  if (role_.is_martlet && (is_outbound() || !announcer_->tells_apart()))
    SendLine(GroupAnnouncer::kApartLine);
  // The last PING may not have left before the pause, so the peer gets some time to answer it.
  const auto interval = PingInterval(*context().options);
  context().timers.Arm(ping_timer_, ToMs(heartbeat_.awaits_pong() ? interval : interval / 2));
}

}  // namespace martlet::session
