#include "jetstream/overview/stream_metrics.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "jetstream/account.h"
#include "jetstream/overview/offload_overview.h"
#include "jetstream/overview/queue_metrics.h"
#include "jetstream/overview/rows.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/replication/replica/replica_survey.h"
#include "jetstream/strands.h"
#include "metrics/exposition.h"

namespace martlet::jetstream {
namespace {

using metrics::Exposition;
using metrics::Labels;

template <class Row>
struct Column {
  metrics::Metric metric;
  uint64_t Row::*value;
};

// clang-format off
constexpr Column<StreamRow> kExporterStreams[] = {
    {{"jetstream_stream_total_messages", "Messages in a stream."}, &StreamRow::messages},
    {{"jetstream_stream_total_bytes", "Bytes in a stream."}, &StreamRow::bytes},
    {{"jetstream_stream_first_seq", "The sequence of its first message."}, &StreamRow::first_sequence},
    {{"jetstream_stream_last_seq", "The sequence of its last message."}, &StreamRow::last_sequence},
    {{"jetstream_stream_consumer_count", "Its consumers."}, &StreamRow::consumer_count},
    {{"jetstream_stream_subject_count", "Its distinct subjects."}, &StreamRow::subjects},
};
constexpr Column<ConsumerRow> kExporterConsumers[] = {
    {{"jetstream_consumer_delivered_consumer_seq", "Deliveries of a consumer."}, &ConsumerRow::delivered_consumer},
    {{"jetstream_consumer_delivered_stream_seq", "The last sequence that it has delivered."}, &ConsumerRow::delivered_stream},
    {{"jetstream_consumer_ack_floor_consumer_seq", "All deliveries up to this are acknowledged."}, &ConsumerRow::floor_consumer},
    {{"jetstream_consumer_ack_floor_stream_seq", "All sequences up to this are acknowledged."}, &ConsumerRow::floor_stream},
    {{"jetstream_consumer_num_pending", "Messages that it has yet to deliver."}, &ConsumerRow::undelivered},
    {{"jetstream_consumer_num_ack_pending", "Messages that wait for an acknowledgement."}, &ConsumerRow::unacknowledged},
    {{"jetstream_consumer_num_redelivered", "Those of them that were delivered again."}, &ConsumerRow::redelivered},
    {{"jetstream_consumer_num_waiting", "Open pull requests."}, &ConsumerRow::waiting},
};
// clang-format on

std::string_view TrueOrFalse(bool value) { return value ? "true" : "false"; }

Labels OwnLabels(const StreamRow& row) {
  return Labels().With("account", row.account).With("stream", row.name);
}

struct RaftCounts {
  size_t replicas = 0;
  size_t led = 0;
  size_t leaderless = 0;
  uint64_t elections_won = 0;
};

RaftCounts CountOnShard(Cluster& cluster) {
  RaftCounts counts = {.replicas = cluster.replicas().all().size(),
                       .elections_won = cluster.elections_won()};
  for (const auto& [key, replica] : cluster.replicas().all()) {
    counts.led += replica->leads();
    counts.leaderless += replica->group().leader() == 0 || replica->watch.is_stuck();
  }
  return counts;
}

void WriteRaftMetrics(Cluster& cluster, Exposition& out) {
  RaftCounts all;
  for (const std::optional<RaftCounts>& counts : SurveyShards(cluster.engine(), &CountOnShard)) {
    if (!counts) continue;
    all.replicas += counts->replicas;
    all.led += counts->led;
    all.leaderless += counts->leaderless;
    all.elections_won += counts->elections_won;
  }
  out.Family(
      {"martlet_replicas", "Replicas of streams on this server: leader, follower or leaderless."});
  out.Sample(Labels().With("state", "leader"), all.led);
  out.Sample(Labels().With("state", "follower"),
             all.replicas - std::min(all.led + all.leaderless, all.replicas));
  out.Sample(Labels().With("state", "leaderless"), all.leaderless);
  out.Single({"martlet_unavailable_streams",
              "Streams of the cluster without a majority that is online and has disk space."},
             UnavailableStreams(cluster).size());
  out.Single(
      {"martlet_raft_elections_total", "Elections that this server has won, with hand-overs."},
      all.elections_won);
  out.Single({"martlet_raft_tick_seconds",
              "The unit of Raft's timeouts: 0.1, or more while a server lacks CPU."},
             static_cast<double>(cluster.TickMs()) / 1000);
  out.Single({"martlet_meta_has_leader", "1 while this server knows a meta leader."},
             cluster.meta().leader() != 0);
  out.Family(
      {"martlet_meta_member_up", "1 while this server hears from a member of the meta group."});
  std::set<std::string> names;
  for (const auto& [id, server] : cluster.state().servers()) {
    // A server that has lost its store is there twice for a moment.
    if (server.removed_ns != 0 || !names.insert(server.name).second) continue;
    out.Sample(Labels().With("member", server.name), cluster.servers().IsOnline(id));
  }
}

void WriteOwnRows(const std::vector<StreamRow>& rows, Exposition& out) {
  std::vector<Labels> labels;
  labels.reserve(rows.size());
  for (const StreamRow& row : rows) labels.push_back(OwnLabels(row));
  const auto write_led = [&](const metrics::Metric& metric, uint64_t StreamRow::*value) {
    out.Family(metric);
    for (size_t i = 0; i < rows.size(); ++i) {
      if (rows[i].is_led_here) out.Sample(labels[i], rows[i].*value);
    }
  };
  write_led({"martlet_stream_messages", "Messages in a stream that this server leads."},
            &StreamRow::messages);
  write_led({"martlet_stream_bytes", "Bytes in such a stream."}, &StreamRow::bytes);
  out.Family({"martlet_consumer_lag_messages",
              "Messages that a consumer has yet to deliver, or that are not acknowledged."});
  for (size_t i = 0; i < rows.size(); ++i) {
    for (const ConsumerRow& one : rows[i].consumers)
      out.Sample(labels[i].With("consumer", one.name), one.lag());
  }
  out.Family({"martlet_replica_lag_entries",
              "Committed entries that a follower lacks, as the leader knows."});
  for (size_t i = 0; i < rows.size(); ++i) {
    std::set<std::string_view> names;
    for (const PeerRow& peer : rows[i].peers) {
      if (names.insert(peer.server).second)
        out.Sample(labels[i].With("member", peer.server), peer.lag);
    }
  }
}

void WriteExporterAccounts(EngineContext& engine, const Labels& server, size_t most,
                           Exposition& out) {
  std::vector<const Account*> accounts = engine.enabled_accounts();
  accounts.resize(std::min(accounts.size(), most));
  const auto write = [&](const metrics::Metric& metric, int64_t (*value)(const Account&)) {
    out.Family(metric);
    for (const Account* const account : accounts) {
      const std::string& name = account->name();
      // No limit is the largest number, as in /jsz.
      out.Sample(server.With("account", name).With("account_name", name).With("account_id", name),
                 static_cast<uint64_t>(value(*account)));
    }
  };
  write({"jetstream_account_max_memory", "The limit of an account for streams in memory."},
        [](const Account& one) { return one.limits().max_memory_bytes; });
  write({"jetstream_account_max_storage", "Its limit for streams in files."},
        [](const Account& one) { return one.limits().max_store_bytes; });
  write({"jetstream_account_memory_used", "Bytes of its streams in memory."},
        [](const Account& one) { return one.catalog().totals().memory.load(); });
  write({"jetstream_account_storage_used", "Bytes of its streams in files."},
        [](const Account& one) { return one.catalog().totals().store.load(); });
}

void WriteExporterStreams(const std::vector<StreamRow>& rows, const std::vector<Labels>& labels,
                          Exposition& out) {
  for (const Column<StreamRow>& column : kExporterStreams) {
    out.Family(column.metric);
    for (size_t i = 0; i < rows.size(); ++i) out.Sample(labels[i], rows[i].*column.value);
  }
  out.Family({"jetstream_stream_limit_messages", "Its max_msgs; -1: none."});
  for (size_t i = 0; i < rows.size(); ++i) out.Sample(labels[i], rows[i].max_messages);
  out.Family({"jetstream_stream_limit_bytes", "Its max_bytes; -1: none."});
  for (size_t i = 0; i < rows.size(); ++i) out.Sample(labels[i], rows[i].max_bytes);
  for (const bool mirrors : {true, false}) {
    out.Family(mirrors ? metrics::Metric{"jetstream_stream_mirror_lag",
                                         "Messages that a mirror has yet to copy."}
                       : metrics::Metric{"jetstream_stream_source_lag",
                                         "The same for each source of a stream."});
    for (size_t i = 0; i < rows.size(); ++i) {
      if (rows[i].is_mirror != mirrors) continue;
      std::map<std::string, uint64_t> lags;  // one origin may be there with several filters
      for (const FeedRow& feed : rows[i].feeds) lags[feed.origin] += feed.lag;
      for (const auto& [origin, lag] : lags) {
        out.Sample(labels[i].With(mirrors ? "mirror_name" : "source_name", origin), lag);
      }
    }
  }
}

void WriteExporterConsumers(Context& asker, const std::vector<StreamRow>& rows,
                            const std::vector<Labels>& of_streams, Exposition& out) {
  // Names of the greatest length would otherwise make an answer of 150 MB.
  constexpr size_t kLabelBytesMax = size_t{4} << 20;
  size_t label_bytes = 0;
  std::vector<const ConsumerRow*> consumers;
  std::vector<Labels> labels;
  for (size_t i = 0; i < rows.size(); ++i) {
    for (const ConsumerRow& one : rows[i].consumers) {
      if (label_bytes > kLabelBytesMax) break;
      consumers.push_back(&one);
      Labels& own = labels.emplace_back(of_streams[i]);
      own.Add("consumer_name", one.name);
      own.Add("consumer_leader", rows[i].leader);
      own.Add("is_consumer_leader", "true");
      own.Add("consumer_desc", one.description);
      label_bytes += own.text().size();
    }
  }
  Slice slice(asker);
  for (const Column<ConsumerRow>& column : kExporterConsumers) {
    out.Family(column.metric);
    for (size_t i = 0; i < labels.size(); ++i) out.Sample(labels[i], consumers[i]->*column.value);
    asker.steps += 4 * labels.size();
    slice.YieldIfUsed();
  }
  const int64_t now = asker.now();
  const auto write_age = [&](const metrics::Metric& metric, int64_t ConsumerRow::*time) {
    out.Family(metric);
    for (size_t i = 0; i < labels.size(); ++i) {
      const int64_t at = consumers[i]->*time;
      if (at != 0) out.Sample(labels[i], static_cast<double>(std::max<int64_t>(now - at, 0)) / 1e9);
    }
  };
  write_age({"jetstream_consumer_last_delivery_seconds", "Time since its last delivery."},
            &ConsumerRow::delivered_at_ns);
  write_age({"jetstream_consumer_last_ack_seconds", "Time since its last acknowledgement."},
            &ConsumerRow::acked_at_ns);
}

void WriteExporterNames(Context& asker, const std::vector<StreamRow>& rows, Exposition& out) {
  constexpr size_t kAccountsMax = 1000;
  const Settings& settings = asker.settings;
  Cluster* const cluster = asker.engine.cluster;
  const bool is_member = cluster != nullptr && cluster->is_started();
  const std::string meta_leader = is_member ? LeaderName(*cluster, cluster->meta().group()) : "";
  Labels server;
  server.Add("server_id", settings.server_name);
  server.Add("server_name", settings.server_name);
  server.Add("cluster", settings.cluster_name);
  server.Add("domain", settings.options.domain);
  server.Add("meta_leader", meta_leader);
  server.Add("is_meta_leader",
             TrueOrFalse(cluster == nullptr || meta_leader == settings.server_name));
  const Statistics all = asker.engine.directory.Count();
  out.Single({"jetstream_server_jetstream_disabled", "0: this server runs JetStream."}, 0, server);
  out.Single({"jetstream_server_max_memory", "Its limit for streams in memory."},
             settings.options.max_memory_bytes, server);
  out.Single({"jetstream_server_max_storage", "Its limit for streams in files."},
             settings.options.max_store_bytes, server);
  out.Single({"jetstream_server_total_streams", "Its streams."}, all.streams, server);
  out.Single({"jetstream_server_total_consumers", "Their consumers."}, all.consumers, server);
  out.Single({"jetstream_server_total_messages", "Their messages."}, all.messages, server);
  out.Single({"jetstream_server_total_message_bytes", "Their bytes."}, all.bytes, server);
  WriteExporterAccounts(asker.engine, server, kAccountsMax, out);
  std::vector<Labels> labels;
  for (const StreamRow& row : rows) {
    Labels& own = labels.emplace_back(server);
    for (const char* const name : {"account", "account_name", "account_id"})
      own.Add(name, row.account);
    own.Add("stream_name", row.name);
    own.Add("stream_leader", row.leader);
    own.Add("is_stream_leader", TrueOrFalse(row.is_led_here));
    own.Add("stream_raft_group", row.group);
  }
  WriteExporterStreams(rows, labels, out);
  WriteExporterConsumers(asker, rows, labels, out);
}

}  // namespace

std::string StreamMetrics(Context& asker, const ReportRequest& request) {
  std::vector<StreamRow> rows = CollectRows(asker);
  std::string text;
  Exposition out(text);
  uint64_t consumer_lag = 0;
  size_t behind = 0;
  for (const StreamRow& row : rows) {
    consumer_lag = std::max(consumer_lag, row.consumer_lag);
    for (const PeerRow& peer : row.peers) behind += !peer.is_current;
  }
  out.Single({"martlet_consumer_greatest_lag_messages",
              "The greatest lag of all consumers that this server leads, listed or not."},
             consumer_lag);
  out.Single(
      {"martlet_followers_behind", "Followers of its streams that are offline or not current."},
      behind);
  out.Single({"martlet_stream_queue_bytes", "Messages and requests that wait for their streams."},
             asker.engine.strands->queued_bytes +
                 asker.engine.directory.QueuedBytesExcept(asker.engine.shard));
  if (Cluster* const cluster = asker.engine.cluster; cluster != nullptr && cluster->is_started()) {
    WriteRaftMetrics(*cluster, out);
  }
  WriteQueueTotals(rows, asker.engine.directory.totals(), out);
  WriteOffloadTotals(rows, asker.engine.directory.totals(), out);
  const size_t streams = rows.size();
  const size_t consumers = CountConsumers(rows);
  LimitRows(rows, request.streams_max, request.consumers_max);
  out.Single(
      {"martlet_unlisted_streams", "Streams without series of their own, because of the limit."},
      streams - rows.size());
  out.Single({"martlet_unlisted_consumers", "The same for consumers."},
             consumers - CountConsumers(rows));
  WriteOwnRows(rows, out);
  WriteOffloadRows(rows, out);
  WriteQueueRows(rows, asker.now(), out);
  if (request.exporter_names) WriteExporterNames(asker, rows, out);
  return text;
}

}  // namespace martlet::jetstream
