// The registry of a server that has all its streams itself.
#include <utility>

#include "jetstream/api/api.h"
#include "jetstream/api/capacity_check.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/api/monitor_report.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/api/survey.h"
#include "jetstream/shared/notes.h"
#include "jetstream/stream_registry.h"

namespace martlet::jetstream {
namespace {

void WriteOwnServer(const Settings& settings, json::Writer& json) {
  json.Key("cluster");
  json.BeginObject();
  if (settings.shares_streams()) json.Member("name", std::string_view(settings.gateway_name));
  json.Member("leader", std::string_view(settings.server_name));
  json.EndObject();
}

class LocalStreams final : public StreamRegistry {
 public:
  bool places_streams() const override { return false; }
  std::string ServersWithoutBucket(const EngineContext&) const override { return {}; }

  StreamCatalog& Listing(const Account& account) const override { return account.catalog(); }
  bool IsElsewhere(const Account&, const std::string&) const override { return false; }
  void OnListed(const Stream&) const override {}

  // The cluster has ended, and with it the requests that it had.
  void Send(EngineContext&, note::Fetch) const override {}
  void Send(EngineContext&, uint64_t, note::Fetched) const override {}

  void Create(const ApiRequest& request, StreamConfig config, bool pedantic,
              ApiAnswer& answer) const override {
    Stream* stream = nullptr;
    if (ApiError error =
            request.account.Create(request.context, std::move(config), pedantic, stream)) {
      return FailOrAwaitCluster(request, error, answer);
    }
    WriteStreamInfo(*stream, answer.json(), true);
    answer.json().Member("did_create", true);
  }

  void Update(const ApiRequest& request, StreamConfig config, bool pedantic,
              ApiAnswer& answer) const override {
    Stream* stream = nullptr;
    if (ApiError error = request.account.Update(std::move(config), pedantic, stream)) {
      return FailOrAwaitCluster(request, error, answer);
    }
    stream->jobs().Then([stream, later = DeferredAnswer(request, answer)] {
      later.Send([&](json::Writer& json) { WriteStreamInfo(*stream, json, true); });
    });
  }

  void Delete(const ApiRequest& request, ApiAnswer& answer) const override {
    Conclude(request.account.Delete(request.names[0]), answer);
  }

  ApiError CheckOnline(const Account& account, std::string_view stream) const override {
    return account.CheckOnline(stream);
  }

  bool DeferForServers(const ApiRequest&, int64_t, ApiAnswer&) const override { return false; }

  ApiError CheckPlacement(const Account&, const StreamConfig&) const override { return {}; }

  std::vector<std::string> CheckCapacity(const Account& account,
                                         const std::vector<PlannedStream>& streams) const override {
    return CheckOnServer(account, streams);
  }

  note::AccountUsage Usage(const Account& account) const override {
    return note::AccountUsage::Of(account.name(), account.catalog(), account.tiers() != nullptr);
  }

  std::vector<std::optional<std::string>> Describe(
      Context& asker, const Account& account,
      const std::vector<std::string>& names) const override {
    return Survey(asker, account.name(), names, &DescribeForList);
  }

  void WriteGroup(const Context& context, json::Writer& json, std::string_view,
                  int64_t) const override {
    if (context.settings.shares_streams()) WriteOwnServer(context.settings, json);
  }

  void WriteInfoDetails(const Context& context, json::Writer& json) const override {
    if (!context.settings.shares_streams()) WriteOwnServer(context.settings, json);
  }

  void WriteGroupNames(const Context&, bool, json::Writer&) const override {}

  std::vector<std::optional<std::string>> DescribeFollowers(const Account&,
                                                            const std::vector<std::string>& names,
                                                            const ReportRequest&) const override {
    return std::vector<std::optional<std::string>>(names.size());
  }

  bool FollowerHasConsumer(const Account&, const std::string&, const std::string&) const override {
    return false;
  }

  // By the totals, because other shards have streams too.
  void AddToReport(Context& /*asker*/, const std::vector<const Account*>& accounts,
                   const ReportRequest& request, Report& report) const override {
    if (!request.group_names) return;
    for (const Account* const account : accounts) {
      report.led_streams += static_cast<uint64_t>(account->catalog().totals().streams.load());
      report.led_consumers += static_cast<uint64_t>(account->catalog().totals().consumers.load());
    }
  }
};

}  // namespace

const StreamRegistry& LocalRegistry() {
  static const LocalStreams kRegistry;
  return kRegistry;
}

}  // namespace martlet::jetstream
