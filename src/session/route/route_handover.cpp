#include "session/route/route_handover.h"

#include <algorithm>
#include <optional>

#include "session/route/route_session.h"

namespace martlet::session {
namespace {

// They are all written at once, so a record must not ask for gigabytes of them.
constexpr uint32_t kPongsOwedMax = 1U << 20U;

}  // namespace

bool RouteHandover::CanStay(const RouteSession& route) {
  return route.registered_ && !route.closing();
}

void RouteHandover::Export(RouteSession& route, handover::Writer& out) {
  if (!route.context().exports_groups_apart) route.interest_.PutGroupsTogether();
  {
    const handover::Writer::Group identity(out);
    out.Number(route.id_);
    out.Text(route.peer_.ip);
    out.Number(route.peer_.port);
    out.Flag(route.solicited_);
  }
  const handover::Writer::Group group(out);
  out.Text(route.peer_name_);
  for (const bool flag :
       {route.connect_came_, route.takes_headers_, route.is_martlet_, route.takes_leaf_origins_,
        route.peer_traces_, route.withholds_jetstream_, route.reports_round_trip_}) {
    out.Flag(flag);
  }
  out.Number(route.start_ns_);
  out.Number(route.last_active_ns_);
  route.accounts_.Export(out);

  route.interest_.Export(out);
  route.input_.Export(out);
  route.compressed_input_.Export(out);

  const std::optional<s2::Level> level = route.compressed_output_.level();
  out.Flag(level.has_value());
  out.Enum(level.value_or(s2::Level::kUncompressed));
  route.compressed_output_.Flush(route.context().s2, route.outbound());
  route.ExportOutput(out);
  out.Number(route.pace_.room_bytes());
  route.frames_.Export(out);

  ExportPings(route, out);
  out.Text(route.peer_hash_);
}

void RouteHandover::ExportPings(const RouteSession& route, handover::Writer& out) {
  const handover::Writer::Group pings(out);
  route.heartbeat_.Export(out);
  route.awaited_pongs_.Export(out);
  out.Number(route.silent_since_ns_);
  out.Number(std::min(route.pongs_owed_, kPongsOwedMax));
  const handover::Writer::Group barriers(out);
  for (const uint64_t barrier : route.barriers_to_ask_) out.Number(barrier);
}

RouteHandover::Identity RouteHandover::ImportIdentity(handover::Reader& in) {
  handover::Reader fields = in.Group();
  Identity identity;
  identity.id = fields.Number();
  identity.peer.ip = fields.Text();
  identity.peer.port = fields.As<uint16_t>();
  identity.solicited = fields.Flag();
  if (identity.id == 0) fields.Fail("a route has no number");
  return identity;
}

void RouteHandover::Import(RouteSession& route, handover::Reader& in) {
  ShardContext& context = route.context();
  route.Start();
  route.registered_ = true;
  context.routes.emplace(route.key_, &route);

  handover::Reader fields = in.Group();
  route.peer_name_ = fields.Text();
  for (bool* flag :
       {&route.connect_came_, &route.takes_headers_, &route.is_martlet_, &route.takes_leaf_origins_,
        &route.peer_traces_, &route.withholds_jetstream_, &route.reports_round_trip_}) {
    *flag = fields.Flag();
  }
  route.start_ns_ = fields.Number();
  route.last_active_ns_ = fields.Number();
  route.accounts_.Import(fields);

  route.interest_.Import(fields);
  route.input_.Import(fields);
  route.compressed_input_.Import(fields);

  const bool compresses = fields.Flag();
  const s2::Level level = fields.Enum(s2::Level::kBest);
  if (compresses) route.compressed_output_.Begin(level);
  route.ImportOutput(fields);
  // As if the peer had taken that much in the last period. Otherwise all that the connection has
  // ever sent would count, and a slow link would get more than it can take before it is stale.
  const uint64_t sent = route.sent_bytes();
  const uint64_t now_ms = context.timers.now();
  route.pace_.Look(sent - std::min(sent, fields.Number()),
                   now_ms - delivery::OutputPace::kPeriodMs);
  route.pace_.Look(sent, now_ms);
  route.frames_.Import(fields);
  ImportPings(route, fields);
  route.peer_hash_ = fields.Text();
  route.EnterDirectory();
}

void RouteHandover::ImportPings(RouteSession& route, handover::Reader& in) {
  handover::Reader fields = in.Group();
  route.heartbeat_.Import(fields);
  route.awaited_pongs_.Import(fields);
  route.silent_since_ns_ = fields.Number();
  route.pongs_owed_ = static_cast<uint32_t>(fields.Number(kPongsOwedMax));
  for (handover::Reader barriers = fields.Group(); barriers.more();)
    route.barriers_to_ask_.push_back(barriers.Number());

  const uint64_t last_ns = route.heartbeat_.last_ping_ns();
  if (last_ns == 0) return;  // Start() has armed the first one
  // The last PING may not have left before the pause, so the peer gets some time to answer it.
  constexpr uint64_t kLeastMs = 1000;
  const uint64_t now_ns = route.context().now_ns;
  const uint64_t passed_ms = (now_ns - std::min(now_ns, last_ns)) / 1'000'000;
  const uint64_t interval_ms = route.PingIntervalMs();
  route.context().timers.Arm(
      route.ping_timer_,
      std::max(interval_ms - std::min(interval_ms, passed_ms), std::min(interval_ms, kLeastMs)));
}

}  // namespace martlet::session
