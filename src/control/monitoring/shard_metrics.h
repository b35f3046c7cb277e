// The metrics of the shards.
#pragma once

#include "metrics/exposition.h"
#include "shard/shard.h"

namespace martlet::control {

/// Reads their counters, and asks no shard.
void WriteShardMetrics(const shard::Shared& shared, metrics::Exposition& out);
/// The same for the counters of MQTT.
void WriteMqttMetrics(const shard::Shared& shared, metrics::Exposition& out);

}  // namespace martlet::control
