#include "jetstream/overview/rows.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/api/survey.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/members/member_steps.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/replication/replica/replica_survey.h"
#include "metrics/search.h"

namespace martlet::jetstream {
namespace {

StreamRow RowOfLog(const StreamConfig& config, const store::MessageLog& log, size_t consumers) {
  StreamRow row;
  row.name = config.name;
  row.is_mirror = config.mirror.has_value();
  row.replicas = config.replicas;
  row.messages = log.state().messages;
  row.bytes = log.state().bytes;
  row.first_sequence = log.state().first_sequence;
  row.last_sequence = log.state().last_sequence;
  row.subjects = log.subjects().size();
  row.consumer_count = consumers;
  row.max_messages = config.max_messages;
  row.max_bytes = config.max_bytes;
  return row;
}

void AddGroup(Cluster& cluster, const Replica& replica, StreamRow& row) {
  const raft::Group& group = replica.group();
  row.leader = LeaderName(cluster, group);
  row.group = GroupName(replica);
  for (const raft::Group::Peer& peer : group.Peers()) {
    row.peers.push_back({ServerName(cluster, raft::ServerOf(peer.id)),
                         group.committed() - std::min(peer.matched, group.committed()),
                         peer.votes && IsCurrent(peer, group.committed()) &&
                             cluster.servers().CanLead(raft::ServerOf(peer.id), group.id()),
                         cluster.servers().IsOnline(raft::ServerOf(peer.id))});
  }
}

template <class Config>
std::string ConfigText(const Config& config) {
  constexpr size_t kBytesMax = 64 << 10;
  std::string text;
  json::Writer json(text);
  WriteFields(config, json);
  return text.size() <= kBytesMax ? text : std::string();
}

// Filled by all stream shards. One that answers late finds it abandoned.
struct SharedRows {
  SharedRows(std::string of, const metrics::Selection& wanted)
      : account(std::move(of)), selection(wanted), search(wanted.search) {}

  const std::string account;
  const metrics::Selection selection;
  const metrics::Search search;
  std::mutex mutex;
  std::vector<StreamRow> rows;
};

// The words that a consumer of this stream must have in its name.
metrics::Search WordsLeft(const SharedRows& wanted, const Stream& stream) {
  metrics::Search rest = wanted.search.Without({wanted.account, stream.name()});
  for (const std::string& subject : stream.config().subjects) {
    if (rest.empty()) break;
    rest = rest.Without({subject});
  }
  return rest;
}

void AddConsumerRow(const Consumer& consumer, StreamRow& row) {
  consumer.FillRow(row.consumers.emplace_back());
  row.consumer_lag = std::max(row.consumer_lag, row.consumers.back().lag());
}

std::optional<StreamRow> RowOfStream(const Stream& stream, const SharedRows& wanted) {
  StreamRow row = RowOfLog(stream.config(), stream.log(), stream.consumers().size());
  Context& context = stream.context();
  row.offload = StreamOffload::StatusOf(context);
  const metrics::Search rest = WordsLeft(wanted, stream);
  if (wanted.selection.consumer.empty()) {
    if (rest.empty()) row.consumers.reserve(row.consumer_count);
    for (const auto& [name, consumer] : stream.consumers()) {
      if (rest.Matches({name})) AddConsumerRow(*consumer, row);
    }
    context.steps += 2 * row.consumer_count;
  } else if (const Consumer* const named = stream.consumers().Find(wanted.selection.consumer);
             named != nullptr && rest.Matches({named->name()})) {
    AddConsumerRow(*named, row);
    row.consumers.back().config = ConfigText(named->config());
  }
  if (!rest.empty() && row.consumers.empty()) return std::nullopt;
  if (context.member != nullptr) AddGroup(*context.engine.cluster, *ReplicaOf(context), row);
  for (const auto& feed : stream.sources().feeds()) {
    row.feeds.push_back({feed->source().name, feed->lag()});
  }
  if (!wanted.selection.stream.empty()) row.config = ConfigText(stream.config());
  return row;
}

StreamRow RowOfFollower(Cluster& cluster, const Replica& replica) {
  const ReplicaStore& store = replica.store();
  StreamRow row = RowOfLog(store.config(), *store.log(), store.consumers());
  row.is_led_here = false;
  row.offload = StreamOffload::StatusOf(
      cluster.engine().strands->Of(replica.key().account, replica.key().name));
  AddGroup(cluster, replica, row);
  return row;
}

void CollectAccount(Context& asker, const Account& account, const metrics::Selection& selection,
                    std::vector<StreamRow>& rows) {
  const auto shared = std::make_shared<SharedRows>(account.name(), selection);
  const std::vector<std::string> names =
      selection.stream.empty() ? account.catalog().Names({}) : std::vector{selection.stream};
  // The text is the place of the row, or empty.
  const auto places = Survey(asker, account.name(), names, [shared](Stream& stream) {
    std::optional<StreamRow> row = RowOfStream(stream, *shared);
    if (!row) return std::string();
    const std::lock_guard lock(shared->mutex);
    shared->rows.push_back(*std::move(row));
    return std::to_string(shared->rows.size() - 1);
  });
  std::vector<std::optional<StreamRow>> followers(names.size());
  if (asker.engine.cluster != nullptr && selection.empty())
    followers = SurveyReplicas(asker.engine, account.name(), names, &RowOfFollower);
  const std::lock_guard lock(shared->mutex);
  for (size_t i = 0; i < names.size(); ++i) {
    if (places[i] && !places[i]->empty()) {
      rows.push_back(std::move(shared->rows[std::stoul(*places[i])]));
    } else if (followers[i]) {
      rows.push_back(*std::move(followers[i]));
    } else {
      continue;
    }
    rows.back().account = account.name();
  }
}

/// Says of each rank, in their order, whether it is among the greatest. Earlier ones win a tie.
class Greatest {
 public:
  Greatest(std::vector<uint64_t> ranks, size_t most) {
    if (ranks.size() <= most) return;
    std::nth_element(ranks.begin(), ranks.begin() + static_cast<ptrdiff_t>(most), ranks.end(),
                     std::greater());
    least_ = ranks[most];
    ties_ = most - static_cast<size_t>(
                       std::ranges::count_if(ranks, [&](uint64_t one) { return one > least_; }));
  }
  bool Takes(uint64_t rank) {
    if (rank != least_ || ties_ == 0) return rank > least_;
    --ties_;
    return true;
  }

 private:
  uint64_t least_ = 0;
  size_t ties_ = SIZE_MAX;
};

constexpr uint64_t kLagsBit = uint64_t{1} << 60U;

uint64_t RankOfConsumer(const ConsumerRow& row) {
  return (row.is_stuck() ? kLagsBit : 0) | row.lag();
}

uint64_t RankOf(const StreamRow& row) {
  const bool is_behind = !std::ranges::all_of(row.peers, &PeerRow::is_current) ||
                         (!row.is_led_here && row.leader.empty());
  const bool is_stuck = std::ranges::any_of(row.consumers, &ConsumerRow::is_stuck);
  const bool lags = !row.consumers.empty() && row.consumer_lag > 0;
  return (is_behind ? 8 * kLagsBit : 0) | (row.is_led_here ? 4 * kLagsBit : 0) |
         (is_stuck ? 2 * kLagsBit : 0) | (lags ? kLagsBit | row.consumer_lag : row.bytes);
}

template <class Row>
void KeepIf(std::vector<Row>& rows, Greatest& greatest, uint64_t (*rank)(const Row&)) {
  std::vector<Row> kept;
  for (Row& row : rows) {
    if (greatest.Takes(rank(row))) kept.push_back(std::move(row));
  }
  rows = std::move(kept);
}

}  // namespace

std::vector<StreamRow> CollectRows(Context& asker, const metrics::Selection& selection) {
  std::vector<StreamRow> rows;
  for (const Account* const account : asker.engine.enabled_accounts()) {
    if (!selection.account.empty() && account->name() != selection.account) continue;
    if (account->catalog().totals().streams > 0) CollectAccount(asker, *account, selection, rows);
  }
  return rows;
}

size_t CountConsumers(const std::vector<StreamRow>& rows) {
  size_t consumers = 0;
  for (const StreamRow& row : rows) consumers += row.consumers.size();
  return consumers;
}

std::vector<const Assignment*> UnavailableStreams(Cluster& cluster) {
  std::vector<const Assignment*> found;
  for (const auto& [key, assignment] : cluster.state().streams()) {
    const std::vector<MemberId>& voters =
        assignment->voters.empty() ? assignment->first : assignment->voters;
    const auto working = std::ranges::count_if(voters, [&](MemberId member) {
      const ServerId server = raft::ServerOf(member);
      return cluster.servers().IsOnline(server) && !cluster.servers().IsOutOfSpace(server);
    });
    if (static_cast<size_t>(working) <= voters.size() / 2) found.push_back(assignment.get());
  }
  return found;
}

void LimitRows(std::vector<StreamRow>& rows, size_t streams_max, size_t consumers_max) {
  std::vector<uint64_t> ranks;
  for (const StreamRow& row : rows) {
    for (const ConsumerRow& consumer : row.consumers) ranks.push_back(RankOfConsumer(consumer));
  }
  Greatest consumers(std::exchange(ranks, {}), consumers_max);
  for (StreamRow& row : rows) {
    KeepIf(row.consumers, consumers, &RankOfConsumer);
    ranks.push_back(RankOf(row));
  }
  Greatest streams(std::move(ranks), streams_max);
  KeepIf(rows, streams, &RankOf);
}

}  // namespace martlet::jetstream
