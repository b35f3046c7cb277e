#include "delivery/session.h"

#include <string>
#include <vector>

#include "base/go_text.h"

namespace martlet::delivery {

void Session::OnWriteDeadline(size_t chunks, size_t bytes) {
  Log(base::LogLevel::kInfo, "Slow Consumer Detected: WriteDeadline of " +
                                 base::GoDuration(write_limit().deadline) + " exceeded with " +
                                 std::to_string(chunks) + " chunks of " + std::to_string(bytes) +
                                 " total bytes.");
  slow_count().Add();
  Close(CloseReason::kSlowConsumerWriteDeadline);
}

void Session::CloseAsSlow(std::string_view limit, uint64_t bytes_max) {
  Log(base::LogLevel::kInfo, "Slow Consumer Detected: " + std::string(limit) + " of " +
                                 std::to_string(bytes_max) + " Exceeded");
  slow_count().Add();
  ++core_.slow_outputs;
  Close(CloseReason::kSlowConsumerPendingBytes);
}

void Session::DropOutput() {
  outbound_.Clear();
  if (closing_ && close_reason_ == CloseReason::kSlowConsumerPendingBytes) --core_.slow_outputs;
}

void Session::PauseForRings(bool is_route) {
  if ((waits_ & static_cast<uint16_t>(Wait::kRings)) != 0) return;
  core_.waiting_for_rings.push_back({this, core_.outbox.deferred(), is_route});
  Pause(Wait::kRings);
}

void Session::ForgetRings() {
  std::erase_if(core_.waiting_for_rings, [&](const auto& wait) { return wait.session == this; });
}

// 24 bits come round again after 16 million keys.
subject::RouteKey ShardCore::NextRouteKey() {
  for (;;) {
    route_keys = (route_keys + 1) & 0xffffff;
    const subject::RouteKey key = shard << 24U | route_keys;
    if (route_keys != 0 && !routes.contains(key) && !leaves.contains(key) &&
        !gateways.contains(key))
      return key;
  }
}

void ShardCore::ExportTraffic(const std::vector<RouteTraffic>& all, handover::Writer& out) {
  const handover::Writer::Group group(out);
  for (const RouteTraffic& traffic : all) {
    const handover::Writer::Group one(out);
    for (const uint64_t count :
         {traffic.in_msgs, traffic.in_bytes, traffic.out_msgs, traffic.out_bytes})
      out.Number(count);
  }
}

std::vector<ShardCore::RouteTraffic> ShardCore::ImportTraffic(handover::Reader& in) {
  std::vector<RouteTraffic> all;
  for (handover::Reader group = in.Group(); group.more();) {
    handover::Reader one = group.Group();
    all.push_back({one.Number(), one.Number(), one.Number(), one.Number()});
  }
  return all;
}

void ShardCore::FlushOutbox() {
  const ShardOutbox::Receivers before = outbox.blocked_receivers();
  if (before == 0) return;
  outbox.FlushWaiting();
  const ShardOutbox::Receivers blocked = outbox.blocked_receivers();
  if (!outbox.WatchStreams(timers.now()) && blocked == before) return;
  const ShardOutbox::Receivers stalled =
      outbox.streams_stalled() ? outbox.interconnect().stream_shards() : 0;
  for (const RingWait& wait : std::exchange(waiting_for_rings, {})) {
    if ((wait.receivers & blocked & ~(wait.is_route ? stalled : 0)) != 0) {
      waiting_for_rings.push_back(wait);
    } else {
      wait.session->OnRingsFree();
    }
  }
}

void Session::ExportOutput(handover::Writer& out, Outbound* wire) {
  const handover::Writer::Group group(out);
  for (const uint64_t count : {traffic_.in_msgs, traffic_.in_bytes, traffic_.out_msgs,
                               traffic_.out_bytes, traffic_.last_out_ns, sent_bytes_}) {
    out.Number(count);
  }
  const handover::Writer::Group unsent(out);
  if (wire != nullptr) wire->Export(out);
  outbound_.Export(out);
}

void Session::ImportOutput(handover::Reader& in) {
  handover::Reader fields = in.Group();
  for (uint64_t* count : {&traffic_.in_msgs, &traffic_.in_bytes, &traffic_.out_msgs,
                          &traffic_.out_bytes, &traffic_.last_out_ns, &sent_bytes_}) {
    *count = fields.Number();
  }
  for (handover::Reader unsent = fields.Group(); unsent.more();) outbound_.Append(unsent.Text());
  resume_due_ = true;
  Touch();
}

}  // namespace martlet::delivery
