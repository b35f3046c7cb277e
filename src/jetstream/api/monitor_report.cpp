#include "jetstream/api/monitor_report.h"

#include <algorithm>
#include <tuple>

#include "base/go_text.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/api/survey.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/overview/stream_diagnoses.h"
#include "jetstream/overview/stream_metrics.h"
#include "json/writer.h"

namespace martlet::jetstream {
namespace {

std::string DescribeForMonitor(const Stream& stream, const ReportRequest& request) {
  constexpr uint64_t kConsumerSteps = 16;
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  json.Member("name", std::string_view(stream.name()));
  json.Member("created", std::string_view(base::GoTime(stream.created_ns())));
  if (request.config) {
    json.Key("config");
    WriteFields(stream.config(), json);
  }
  WriteStreamState(stream, json);
  const Context& context = stream.context();
  context.engine.registry->WriteGroup(context, json, {}, 0);
  if (request.group_names)
    context.engine.registry->WriteGroupNames(context, request.consumers, json);
  stream.sources().WriteInfo(json);
  if (request.consumers && !stream.consumers().empty()) {
    json.Key("consumer_detail");
    json.BeginArray();
    for (const auto& [name, consumer] : stream.consumers()) {
      stream.context().steps += kConsumerSteps;
      json.BeginObject();
      consumer->WriteInfo(json);
      json.EndObject();
    }
    json.EndArray();
  }
  json.EndObject();
  return text;
}

void WriteAccount(Context& asker, const Account& account, const ReportRequest& request,
                  json::Writer& json) {
  // The reference prints limits, and those that are none as the largest number.
  const auto limit = [](int64_t bytes) { return static_cast<uint64_t>(bytes); };
  const Totals& totals = account.catalog().totals();
  json.BeginObject();
  json.Member("name", std::string_view(account.title()));
  json.Member("id", std::string_view(account.name()));
  json.Member("memory", totals.memory.load());
  json.Member("storage", totals.store.load());
  json.Member("reserved_memory", limit(account.limits().max_memory_bytes));
  json.Member("reserved_storage", limit(account.limits().max_store_bytes));
  json.Member("accounts", 0);
  json.Member("ha_assets", 0);
  json.Key("api");
  json.BeginObject();
  json.Member("level", 0);
  json.Member("total", totals.requests.load());
  json.Member("errors", totals.errors.load());
  json.EndObject();
  if (request.streams && totals.streams > 0) {
    json.Key("stream_detail");
    json.BeginArray();
    const auto describe = [request](Stream& one) { return DescribeForMonitor(one, request); };
    const std::vector<std::string> names = account.catalog().Names({});
    const auto texts = Survey(asker, account.name(), names, describe);
    std::vector<std::string> others;
    for (size_t i = 0; i < names.size() && !request.led_only; ++i) {
      if (!texts[i]) others.push_back(names[i]);
    }
    const auto followers = asker.engine.registry->DescribeFollowers(account, others, request);
    for (size_t i = 0, other = 0; i < names.size(); ++i) {
      const auto& text = texts[i] || request.led_only ? texts[i] : followers[other++];
      if (text) json.Json(*text);
    }
    json.EndArray();
  }
  json.EndObject();
}

std::string FindMissing(Context& asker, const Account* owner, const ReportRequest& request) {
  const auto& [account, stream, consumer] =
      std::tie(request.account, request.stream, request.consumer);
  if (account.empty()) return {};
  if (owner == nullptr) return "JetStream account \"" + account + "\" not found";
  if (stream.empty()) return {};
  if (owner->catalog().Find(stream).config == nullptr) {
    return MissingStream(account, stream);
  }
  const auto has_it = [name = consumer](Stream& one) {
    return std::string(one.consumers().Find(name) != nullptr ? "yes" : "no");
  };
  if (asker.engine.registry->FollowerHasConsumer(*owner, stream, consumer)) return {};
  if (consumer.empty() || Survey(asker, account, {stream}, has_it).front() == "yes") return {};
  return "JetStream consumer \"" + consumer + "\" not found for stream \"" + stream +
         "\" on account \"" + account + "\"";
}

}  // namespace

std::string MissingStream(const std::string& account, const std::string& stream) {
  return "JetStream stream \"" + stream + "\" not found on account \"" + account + "\"";
}

Report MakeReport(Context& asker, const std::vector<const Account*>& accounts,
                  const ReportRequest& request) {
  const auto named = std::find_if(accounts.begin(), accounts.end(), [&](const Account* one) {
    return one->name() == request.account;
  });
  const Account* const owner = named == accounts.end() ? nullptr : *named;
  Report report = {.missing = FindMissing(asker, owner, request)};
  if (owner == nullptr || owner->catalog().Find(request.stream).config == nullptr) {
    report.offline = asker.engine.directory.offline().All();
    std::erase_if(report.offline, [&](const OfflineStream& one) {
      return !request.account.empty() && !one.may_have_any_name &&
             (one.account != request.account ||
              (!request.stream.empty() && one.name != request.stream));
    });
  }
  asker.engine.registry->AddToReport(asker, accounts, request, report);
  if (request.metrics) report.listing = StreamMetrics(asker, request);
  if (request.diagnoses) Diagnose(asker, request, report);
  if (!request.accounts) return report;
  json::Writer json(report.accounts);
  json.BeginArray();
  if (owner != nullptr) WriteAccount(asker, *owner, request, json);
  for (uint64_t at = request.offset;
       request.account.empty() && at < accounts.size() && at - request.offset < request.limit;
       ++at) {
    WriteAccount(asker, *accounts[at], request, json);
  }
  json.EndArray();
  return report;
}

}  // namespace martlet::jetstream
