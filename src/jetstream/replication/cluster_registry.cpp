// The registry of a member of a replicated cluster: the meta group.
#include <utility>

#include "jetstream/api/capacity_check.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/api/monitor_report.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/meta/lost_streams.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/replication/replica/replica_survey.h"
#include "jetstream/stream_registry.h"

namespace martlet::jetstream {
namespace {

// A stream that was restored or imported here has no replica until the meta group has taken it.
class ClusterStreams final : public StreamRegistry {
 public:
  bool places_streams() const override { return true; }

  StreamCatalog& Listing(const Account& account) const override {
    return ClusterOf(account).state().CatalogOf(account.name());
  }

  bool IsElsewhere(const Account& account, const std::string& stream) const override {
    const auto assigned = ClusterOf(account).state().Find({account.name(), stream});
    return assigned != nullptr && !IsStreamLost(ClusterOf(account), *assigned);
  }

  void OnListed(const Stream& stream) const override {
    if (stream.context().member == nullptr)
      ClusterOf(stream.account())
          .syncs()
          .WantRegistration({stream.account().name(), stream.name()});
  }

  void Send(EngineContext& engine, note::Fetch fetch) const override {
    engine.cluster->notes().SendFetch(std::move(fetch));
  }

  void Send(EngineContext& engine, uint64_t server, note::Fetched fetched) const override {
    engine.cluster->notes().Send(server, std::move(fetched));
  }

  void Create(const ApiRequest& request, StreamConfig config, bool pedantic,
              ApiAnswer& answer) const override {
    CreateInCluster(request, std::move(config), pedantic, answer);
  }

  void Update(const ApiRequest& request, StreamConfig config, bool pedantic,
              ApiAnswer& answer) const override {
    UpdateInCluster(request, std::move(config), pedantic, answer);
  }

  void Delete(const ApiRequest& request, ApiAnswer& answer) const override {
    DeleteInCluster(request, answer);
  }

  // The router has sent the request to a server that can answer.
  ApiError CheckOnline(const Account&, std::string_view) const override { return {}; }

  bool DeferForServers(const ApiRequest& request, int64_t replicas,
                       ApiAnswer& answer) const override {
    return jetstream::DeferForServers(request, replicas, answer);
  }

  ApiError CheckPlacement(const Account& account, const StreamConfig& config) const override {
    Assignment trial;
    trial.key = {account.name(), config.name};
    trial.config = config;
    return ClusterOf(account).servers().MakePlacer().Place(trial);
  }

  std::vector<std::string> CheckCapacity(const Account& account,
                                         const std::vector<PlannedStream>& streams) const override {
    return CheckOnCluster(ClusterOf(account), account, streams);
  }

  // A server's own word is newer than its record.
  std::string ServersWithoutBucket(const EngineContext& engine) const override {
    std::string names;
    for (const auto& [id, record] : engine.cluster->state().servers()) {
      if (record.removed_ns != 0 || id == engine.cluster->self()) continue;
      const note::Status* const status = engine.cluster->servers().StatusOf(id);
      if (!(status != nullptr ? status->server : record).has_offload)
        names += (names.empty() ? "" : ", ") + record.name;
    }
    return names;
  }

  note::AccountUsage Usage(const Account& account) const override {
    return ClusterOf(account).questions().Usage(account.name());
  }

  std::vector<std::optional<std::string>> Describe(
      Context&, const Account& account, const std::vector<std::string>& names) const override {
    return ClusterOf(account).questions().Describe(account.name(), names);
  }

  void WriteGroup(const Context& context, json::Writer& json, std::string_view consumer,
                  int64_t consumer_replicas) const override {
    if (context.member == nullptr)
      return LocalRegistry().WriteGroup(context, json, consumer, consumer_replicas);
    WriteClusterInfo(*context.engine.cluster, *ReplicaOf(context), json, consumer,
                     consumer_replicas);
  }

  void WriteInfoDetails(const Context& context, json::Writer& json) const override {
    if (context.member == nullptr) return LocalRegistry().WriteInfoDetails(context, json);
    WriteAlternates(*context.engine.cluster, *ReplicaOf(context), json);
  }

  void WriteGroupNames(const Context& context, bool of_consumers,
                       json::Writer& json) const override {
    if (context.member != nullptr)
      jetstream::WriteGroupNames(*ReplicaOf(context), of_consumers, json);
  }

  std::vector<std::optional<std::string>> DescribeFollowers(
      const Account& account, const std::vector<std::string>& names,
      const ReportRequest& request) const override {
    const auto describe = [request](Cluster& cluster, const Replica& replica) {
      std::string text;
      json::Writer json(text);
      json.BeginObject();
      json.Member("name", std::string_view(replica.key().name));
      WriteReplicaInfo(cluster, replica, request.config, json);
      if (request.group_names) jetstream::WriteGroupNames(replica, request.consumers, json);
      if (request.consumers) WriteReplicaConsumers(cluster, replica, json);
      json.EndObject();
      return text;
    };
    return SurveyReplicas(account.engine(), account.name(), names, describe);
  }

  bool FollowerHasConsumer(const Account& account, const std::string& stream,
                           const std::string& consumer) const override {
    const auto has_it = [consumer](Cluster&, const Replica& replica) {
      return replica.store().HasConsumer(consumer);
    };
    return SurveyReplicas(account.engine(), account.name(), {stream}, has_it).front() == true;
  }

  void AddToReport(Context& asker, const std::vector<const Account*>&, const ReportRequest& request,
                   Report& report) const override {
    jetstream::AddToReport(*asker.engine.cluster, request, report);
    if (!request.group_names) return;
    const auto count = [](Cluster& own) {
      Report led;
      for (const Account* const account : own.engine().enabled_accounts()) {
        led.led_streams += account->streams().size();
        for (const auto& [name, stream] : account->streams())
          led.led_consumers += stream->consumers().size();
      }
      return led;
    };
    for (const std::optional<Report>& led : SurveyShards(asker.engine, count)) {
      report.led_streams += led ? led->led_streams : 0;
      report.led_consumers += led ? led->led_consumers : 0;
    }
  }

 private:
  static Cluster& ClusterOf(const Account& account) { return *account.engine().cluster; }
};

}  // namespace

const StreamRegistry& ClusterRegistry() {
  static const ClusterStreams kRegistry;
  return kRegistry;
}

}  // namespace martlet::jetstream
