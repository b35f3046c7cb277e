// The figures of streams and consumers, for metrics, diagnoses and the console.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/consumer/consumer_row.h"
#include "jetstream/context.h"
#include "jetstream/offload/offload_status.h"
#include "metrics/listing.h"

namespace martlet::jetstream {

class Cluster;
struct Assignment;

/// Another member of the group, as the leader sees it.
struct PeerRow {
  std::string server;
  uint64_t lag = 0;  // entries
  bool is_current = false;
  bool is_online = true;
};

struct FeedRow {
  std::string origin;
  uint64_t lag = 0;
};

struct StreamRow {
  std::string account;
  std::string name;
  std::string leader;  // empty: none, or there is no cluster
  std::string group;
  bool is_led_here = true;  // only then it has peers, feeds and consumers
  bool is_mirror = false;
  int64_t replicas = 1;
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t first_sequence = 0;
  uint64_t last_sequence = 0;
  uint64_t subjects = 0;
  uint64_t consumer_count = 0;
  int64_t max_messages = -1;
  int64_t max_bytes = -1;
  uint64_t consumer_lag = 0;  // the greatest
  std::optional<OffloadStatus> offload;
  std::vector<PeerRow> peers;
  std::vector<FeedRow> feeds;
  std::vector<ConsumerRow> consumers;
  std::string config;  // as that of a consumer
};

/// The selected streams that this server has, by account and name, with their selected consumers.
/// A search finds a stream by its account, name or subjects, and a consumer by those and its own
/// name. It suspends the calling turn. The streams of a shard that does not answer are missing,
/// and with a selection also those that another server leads.
std::vector<StreamRow> CollectRows(Context& asker, const metrics::Selection& selection = {});

size_t CountConsumers(const std::vector<StreamRow>& rows);

/// The streams of the cluster without a majority of voters that are online and have disk space.
std::vector<const Assignment*> UnavailableStreams(Cluster& cluster);

/// Keeps the consumers that are stuck, and those with the greatest lag. Then keeps the streams with
/// replicas that are behind, and before any others those led here: with a stuck consumer, by lag,
/// and then by size. Their order stays.
void LimitRows(std::vector<StreamRow>& rows, size_t streams_max, size_t consumers_max);

}  // namespace martlet::jetstream
