#include "delivery/shard_stats.h"

namespace martlet::delivery {
namespace {

// In the order of the hand-over record.
constexpr base::Counter ShardStats::*kKeptTotals[] = {&ShardStats::in_messages,
                                                      &ShardStats::in_bytes,
                                                      &ShardStats::out_messages,
                                                      &ShardStats::out_bytes,
                                                      &ShardStats::total_connections,
                                                      &ShardStats::slow_consumers,
                                                      &ShardStats::stale_connections,
                                                      &ShardStats::stalls,
                                                      &ShardStats::route_in_messages,
                                                      &ShardStats::route_in_bytes,
                                                      &ShardStats::route_out_messages,
                                                      &ShardStats::route_out_bytes,
                                                      &ShardStats::slow_routes,
                                                      &ShardStats::stale_routes,
                                                      &ShardStats::leaf_in_messages,
                                                      &ShardStats::leaf_in_bytes,
                                                      &ShardStats::leaf_out_messages,
                                                      &ShardStats::leaf_out_bytes,
                                                      &ShardStats::slow_leaves,
                                                      &ShardStats::stale_leaves,
                                                      &ShardStats::mqtt_published_qos0,
                                                      &ShardStats::mqtt_published_qos1,
                                                      &ShardStats::mqtt_published_qos2,
                                                      &ShardStats::mqtt_delivered_qos0,
                                                      &ShardStats::mqtt_delivered_qos1,
                                                      &ShardStats::mqtt_delivered_qos2,
                                                      &ShardStats::mqtt_redelivered,
                                                      &ShardStats::mqtt_retained_sent,
                                                      &ShardStats::mqtt_wills,
                                                      &ShardStats::mqtt_takeovers,
                                                      &ShardStats::mqtt_refused_connects,
                                                      &ShardStats::mqtt_store_retries,
                                                      &ShardStats::mqtt_store_failures,
                                                      &ShardStats::mqtt_dropped,
                                                      &ShardStats::mqtt_sessions_expired,
                                                      &ShardStats::gateway_in_messages,
                                                      &ShardStats::gateway_in_bytes,
                                                      &ShardStats::gateway_out_messages,
                                                      &ShardStats::gateway_out_bytes,
                                                      &ShardStats::slow_gateways,
                                                      &ShardStats::stale_gateways,
                                                      &ShardStats::pinned_account_fails};

}  // namespace

void ShardStats::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto total : kKeptTotals) out.Number((this->*total).Get());
}

void ShardStats::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  for (const auto total : kKeptTotals) (this->*total).Set(fields.Number(INT64_MAX));
}

}  // namespace martlet::delivery
