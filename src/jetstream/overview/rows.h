// The figures of streams and consumers, for metrics, diagnoses and the console.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jetstream/context.h"

namespace martlet::jetstream {

class Cluster;
struct Assignment;

struct ConsumerRow {
  std::string name;
  std::string description;  // its beginning
  uint64_t delivered_consumer = 0;
  uint64_t delivered_stream = 0;
  uint64_t floor_consumer = 0;
  uint64_t floor_stream = 0;
  uint64_t undelivered = 0;
  uint64_t unacknowledged = 0;
  uint64_t redelivered = 0;
  uint64_t waiting = 0;
  int64_t delivered_at_ns = 0;  // 0: never
  int64_t acked_at_ns = 0;

  uint64_t lag() const { return undelivered + unacknowledged; }
};

/// Another member of the group, as the leader sees it.
struct PeerRow {
  std::string server;
  uint64_t lag = 0;  // entries
  bool is_current = false;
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
  std::vector<PeerRow> peers;
  std::vector<FeedRow> feeds;
  std::vector<ConsumerRow> consumers;
};

/// The streams that this server has, by account and name. It suspends the calling turn. Those of
/// a shard that does not answer are missing.
std::vector<StreamRow> CollectRows(Context& asker);

/// The streams of the cluster whose voters, as far as they are online, are no majority.
std::vector<const Assignment*> UnavailableStreams(Cluster& cluster);

/// Keeps the consumers with the greatest lag. Then keeps the streams with replicas that are
/// behind, and before any others those led here, by lag and then by size. Their order stays.
void LimitRows(std::vector<StreamRow>& rows, size_t streams_max, size_t consumers_max);

}  // namespace martlet::jetstream
