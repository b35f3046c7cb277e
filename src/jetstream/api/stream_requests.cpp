// The requests about streams and single messages.
#include <algorithm>
#include <optional>
#include <span>

#include "base/go_text.h"
#include "base/text.h"
#include "jetstream/api/api.h"
#include "jetstream/api/capacity_check.h"
#include "jetstream/api/request_parts.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/own_metadata.h"
#include "jetstream/shared/notes.h"
#include "jetstream/stream/message_finder.h"
#include "jetstream/stream/withheld_subjects.h"
#include "jetstream/supercluster/remote_streams.h"
#include "jetstream/supercluster/requests.h"
#include "subject/cluster_scope.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

struct StreamRequest : StreamConfig {
  using IsObject = void;
  bool pedantic = false;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    StreamConfig::Fields(field, static_cast<StreamConfig&>(self));
    field("pedantic", self.pedantic);
  }
};

struct PageRequest {
  using IsObject = void;
  int64_t offset = 0;
  std::string subject;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("offset", self.offset);
    field("subject", self.subject);
  }
};

struct InfoRequest {
  using IsObject = void;
  int64_t offset = 0;
  bool deleted_details = false;
  std::string subjects_filter;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("offset", self.offset);
    field("deleted_details", self.deleted_details);
    field("subjects_filter", self.subjects_filter);
  }
};

// A configuration, or the error. An update without a name is told what a name is.
std::optional<ApiError> ReadConfig(const ApiRequest& request, StreamRequest& config,
                                   bool is_update) {
  const std::string_view body = request.message.body.empty() ? "{}" : request.message.body;
  if (std::string wrong = ReadFields(body, request.rules, config); !wrong.empty()) {
    return InvalidJson(wrong);
  }
  config.KeepPlace({});
  EraseEndedSettings(config.metadata);
  if (config.name != request.names[0] && !(is_update && !IsAssetName(config.name))) {
    return ApiError{10056, "stream name in subject does not match request"};
  }
  return std::nullopt;
}

// The names of the streams that a page is asked of, in order.
std::vector<std::string> Matching(const Account& account, const std::string& subject) {
  const auto matches = [&](const std::vector<std::string>& subjects) {
    return subject.empty() || std::any_of(subjects.begin(), subjects.end(), [&](const auto& own) {
             return subject::Overlap(own, subject);
           });
  };
  std::vector<std::string> found = account.listing().Names(subject);
  const auto online = std::ssize(found);
  for (const OfflineStream& stream : account.engine().directory.offline().Of(account.name())) {
    if (matches(stream.subjects)) found.push_back(stream.name);
  }
  if (std::ssize(found) > online) std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

// The streams that a list leaves out, with the reasons.
void WriteMissing(const Account& account, std::vector<std::string> silent, bool with_offline,
                  json::Writer& json) {
  constexpr size_t kOfflineMax = 256;
  const OfflineStreams& offline = account.engine().directory.offline();
  std::vector<OfflineStream> streams;
  if (with_offline) {
    streams = offline.Of(account.name());
    for (const OfflineStream& stream : offline.Of({})) {
      if (stream.may_have_any_name) streams.push_back(stream);
    }
  }
  streams.resize(std::min(streams.size(), kOfflineMax));
  for (const OfflineStream& stream : streams) silent.push_back(stream.Label());
  json.OptionalList("missing", silent);
  if (streams.empty()) return;
  json.Key("offline");
  json.BeginObject();
  for (const OfflineStream& stream : streams) {
    json.Member(stream.Label(), std::string_view(stream.reason));
  }
  json.EndObject();
}

size_t WritePage(const PageRequest& page, size_t total, size_t limit, json::Writer& json) {
  const size_t offset = std::min(static_cast<size_t>(std::max<int64_t>(page.offset, 0)), total);
  json.Member("total", total);
  json.Member("offset", offset);
  json.Member("limit", limit);
  return offset;
}

// The stream that a request names. Null: the answer says so.
void WriteLimits(const AccountLimits& limits, json::Writer& json) {
  json.Key("limits");
  json.BeginObject();
  json.Member("max_memory", limits.max_memory_bytes);
  json.Member("max_storage", limits.max_store_bytes);
  json.Member("max_streams", limits.max_streams);
  json.Member("max_consumers", limits.max_consumers);
  json.Member("max_ack_pending", limits.max_ack_pending);
  json.Member("memory_max_stream_bytes", limits.max_memory_stream_bytes);
  json.Member("storage_max_stream_bytes", limits.max_store_stream_bytes);
  json.Member("max_bytes_required", limits.max_bytes_required);
  json.EndObject();
}

struct Shown {
  int64_t memory = 0;
  int64_t store = 0;
  int64_t reserved_memory = 0;
  int64_t reserved_store = 0;
  int64_t streams = 0;
  int64_t consumers = 0;
};

void WriteUsage(const Shown& here, const TierTotals& elsewhere, const AccountLimits& limits,
                json::Writer& json) {
  const Shown usage = {After(here.memory, elsewhere.memory),
                       After(here.store, elsewhere.store),
                       After(here.reserved_memory, elsewhere.reserved_memory),
                       After(here.reserved_store, elsewhere.reserved_store),
                       After(here.streams, elsewhere.streams),
                       After(here.consumers, elsewhere.consumers)};
  json.Member("memory", usage.memory);
  json.Member("storage", usage.store);
  json.Member("reserved_memory", usage.reserved_memory);
  json.Member("reserved_storage", usage.reserved_store);
  json.Member("streams", usage.streams);
  json.Member("consumers", usage.consumers);
  WriteLimits(limits, json);
}

// What the reference shows where it has no limits to show.
constexpr AccountLimits kZeroLimits = {0, 0, 0, 0, 0, 0, 0, false};

// Those with limits, and those that have lost them but still have streams.
void WriteTiers(const Account& account, const note::AccountUsage& usage, json::Writer& json) {
  json.Key("tiers");
  json.BeginObject();
  for (size_t i = 0; i < kTiers; ++i) {
    const auto replicas = static_cast<int64_t>(i + 1);
    const AccountLimits* const limits = account.LimitsFor(replicas);
    const TierTotals& listed = account.listing().tier(i);
    const TierTotals& elsewhere = account.catalog().elsewhere().tiers[i];
    if (limits == nullptr && listed.streams == 0 && elsewhere.streams == 0) continue;
    const note::TierUsage used = i < usage.tiers.size() ? usage.tiers[i] : note::TierUsage();
    json.Key(TierName(replicas));
    json.BeginObject();
    WriteUsage({used.memory, used.store, listed.reserved_memory, listed.reserved_store,
                listed.streams, used.consumers},
               elsewhere, limits != nullptr ? *limits : kZeroLimits, json);
    json.EndObject();
  }
  json.EndObject();
}

void WriteMessage(const GetRequest& wanted, const store::StoredMessage& message,
                  ApiAnswer& answer) {
  if (wanted.Withholds(message.subject)) return answer.Fail(MessageWithheld());
  answer.set_silent();
  json::Writer& json = answer.json();
  json.Key("message");
  json.BeginObject();
  json.Member("subject", message.subject);
  json.Member("seq", message.sequence);
  if (!wanted.no_headers) json.OptionalMember("hdrs", base::Base64(message.headers));
  json.OptionalMember("data", base::Base64(message.body));
  json.Member("time", std::string_view(base::GoTime(message.time_ns)));
  json.EndObject();
}

// False: it waits for the bucket, and has not touched the answer.
bool TryGet(Context& context, const GetRequest& wanted, uint64_t since_ms, ApiAnswer& answer) {
  if (context.stream == nullptr && !context.offload->has_log()) {
    answer.Fail({10051, "the stream has left this server", 500});
    return true;
  }
  MessageFinder finder(context);
  store::StoredMessage message;
  const bool found = finder.Find(wanted, message);
  if (finder.failed()) {
    if (context.offload != nullptr && context.offload->reader().MayPark(since_ms)) return false;
    answer.Fail({10051, context.disk->error(), 500});
  } else {
    found ? WriteMessage(wanted, message, answer) : answer.Fail({10037, "no message found", 404});
  }
  return true;
}

// A consumer's key, such as `martlet.order_by`, would do nothing here.
ApiError CheckStreamMetadata(const ApiRequest& request, StreamConfig config) {
  const auto stored = request.account.listing().Find(config.name).config;
  // A pinned setting must suit the rest of the new configuration.
  if (stored != nullptr) KeepPinnedSettings(stored->metadata, config.metadata);
  std::string wrong =
      CheckOwnKeys(config.metadata, {kOffloadAfterKey, kOffloadRecallKey, kPinnedKey},
                   stored != nullptr ? &stored->metadata : nullptr);
  return wrong.empty() ? request.context.engine.offload->Admit(config, stored.get())
                       : InvalidStream(std::move(wrong));
}

}  // namespace

ApiError CheckOwnCluster(const ApiRequest& request, const StreamConfig& config) {
  const std::string& own = request.context.settings.gateway_name;
  if (own.empty() || !config.placement || config.move) return {};
  const std::string& wanted = config.placement->cluster;
  if (wanted.empty() || wanted == own) return {};
  // One from before the gateways stays changeable.
  const auto before = request.account.listing().Find(config.name).config;
  if (before != nullptr && before->placement == config.placement) return {};
  if (request.context.settings.shares_streams()) {
    if (before != nullptr && TargetOf(request.message).type == "stream_create") return NameInUse();
    return {10005, "no suitable peers for placement, this is cluster " + base::GoQuote(own) +
                       ": send the request without its domain"};
  }
  return {10005,
          "no suitable peers for placement, each cluster has its own JetStream and this is " +
              base::GoQuote(own) + ": use the domain " +
              base::GoQuote(subject::DomainOfCluster(wanted)) +
              ", or move the stream with 'martlet jetstream migrate'"};
}

void AccountInfo(const ApiRequest& request, ApiAnswer& answer) {
  CapacityRequest wanted;
  const bool asks_capacity = request.HasObject() &&
                             ReadFields(request.message.body, {.strict = false}, wanted).empty() &&
                             wanted.streams && wanted.streams->size() <= kPlannedStreamsMax;
  if (asks_capacity && !wanted.streams->empty()) {
    const auto widest = std::ranges::max_element(*wanted.streams, {}, &PlannedStream::replicas);
    if (request.registry().DeferForServers(request, widest->replicas, answer)) return;
  }
  const Account& account = request.account;
  json::Writer& json = answer.json();
  const note::AccountUsage usage = request.registry().Usage(account);
  const bool is_tiered = account.tiers() != nullptr;
  const Totals& totals = account.listing().totals();
  Shown all = {usage.memory,          usage.store,    totals.reserved_memory,
               totals.reserved_store, totals.streams, usage.consumers};
  if (is_tiered) all.reserved_memory = all.reserved_store = 0;
  for (size_t i = 0; is_tiered && i < kTiers; ++i) {
    all.reserved_memory += account.listing().tier(i).reserved_memory;
    all.reserved_store += account.listing().tier(i).reserved_store;
  }
  WriteUsage(all, account.catalog().elsewhere().all, is_tiered ? kZeroLimits : account.limits(),
             json);
  json.OptionalMember("domain", request.context.settings.options.domain);
  json.Key("api");
  json.BeginObject();
  json.Member("level", kApiLevel);
  json.Member("total", usage.requests);
  json.Member("errors", usage.errors);
  json.EndObject();
  if (is_tiered) WriteTiers(account, usage, json);
  json.OptionalMember(
      "martlet_scope",
      std::string_view(request.context.settings.shares_streams() ? "supercluster" : ""));
  if (asks_capacity) {
    json.OptionalMember("martlet_gateway", request.context.settings.gateway_name);
    json.Key("martlet_capacity");
    WriteFields(CheckCapacity(account, *wanted.streams), json);
  }
}

void CreateStream(const ApiRequest& request, ApiAnswer& answer) {
  StreamRequest config;
  if (const auto error = ReadConfig(request, config, false)) return answer.Fail(*error);
  if (config.name.find_first_of("/\\") != std::string::npos) {
    return answer.Fail({10128, "Stream name can not contain path separators"});
  }
  const auto claim = ClaimStream(request, config, answer);
  if (answer.deferred() || answer.failed()) return;
  if (const ApiError error = CheckOwnCluster(request, config)) return answer.Fail(error);
  if (const ApiError error = CheckStreamMetadata(request, config)) return answer.Fail(error);
  request.registry().Create(request, config, config.pedantic, answer);
}

void UpdateStream(const ApiRequest& request, ApiAnswer& answer) {
  StreamRequest config;
  if (const auto error = ReadConfig(request, config, true)) return answer.Fail(*error);
  const auto claim = ClaimStream(request, config, answer);
  if (answer.deferred() || answer.failed()) return;
  if (const ApiError error = CheckOwnCluster(request, config)) return answer.Fail(error);
  if (const ApiError error = CheckStreamMetadata(request, config)) return answer.Fail(error);
  request.registry().Update(request, config, config.pedantic, answer);
}

void ListStreamNames(const ApiRequest& request, ApiAnswer& answer) {
  constexpr size_t kNamesMax = 1024;
  PageRequest page;
  json::Writer& json = answer.json();
  const bool read = !request.HasObject() || ReadBody(request, answer, page);
  std::vector<std::string> found =
      read ? Matching(request.account, page.subject) : std::vector<std::string>();
  if (read && !RemoteStreams(request).AddNames(page.subject, found)) return answer.Defer();
  const size_t offset = WritePage(page, found.size(), read ? kNamesMax : 0, json);
  json.Key("streams");
  if (offset == found.size()) return json.Null();
  json.BeginArray();
  for (size_t i = offset; i < std::min(found.size(), offset + kNamesMax); ++i) {
    json.Value(std::string_view(found[i]));
  }
  json.EndArray();
}

void ListStreams(const ApiRequest& request, ApiAnswer& answer) {
  constexpr size_t kStreamsMax = 256;
  PageRequest page;
  json::Writer& json = answer.json();
  const bool read = !request.HasObject() || ReadBody(request, answer, page);
  const Account& account = request.account;
  std::vector<std::string> found =
      read ? account.listing().Names(page.subject) : std::vector<std::string>();
  RemoteStreams remote(request);
  if (read && !remote.AddNames(page.subject, found)) return answer.Defer();
  const size_t offset = WritePage(page, found.size(), read ? kStreamsMax : 0, json);
  json.Key("streams");
  if (!read) return json.Null();
  const std::span<const std::string> rest = std::span(found).subspan(offset);
  const std::vector<std::string> names(rest.begin(),
                                       rest.first(std::min(rest.size(), kStreamsMax)).end());
  auto texts = request.registry().Describe(request.context, account, names);
  remote.Describe(names, texts);
  std::vector<std::string> silent;
  json.BeginArray();
  for (size_t i = 0; i < names.size(); ++i) {
    if (texts[i]) {
      json.Json(*texts[i]);
    } else if (account.listing().Find(names[i]).config != nullptr || remote.Has(names[i])) {
      silent.push_back(names[i]);
    }
  }
  json.EndArray();
  WriteMissing(account, std::move(silent), offset == 0, json);
}

void StreamInfo(const ApiRequest& request, ApiAnswer& answer) {
  constexpr size_t kSubjectsMax = 100'000;
  InfoRequest wanted;
  json::Writer& json = answer.json();
  const bool read = !request.HasObject() || ReadBody(request, answer, wanted);
  Stream* const stream = read ? FindStream(request, answer) : nullptr;
  const size_t subjects = stream == nullptr || wanted.subjects_filter.empty()
                              ? 0
                              : CountSubjects(*stream, wanted.subjects_filter);
  const auto offset = static_cast<size_t>(std::max<int64_t>(wanted.offset, 0));
  json.Member("total", subjects);
  json.Member("offset", subjects == 0 ? 0 : offset);
  json.Member("limit", subjects == 0 ? 0 : kSubjectsMax);
  if (stream == nullptr) return;
  WriteStreamInfo(*stream, json, true, wanted.deleted_details,
                  subjects == 0 ? std::string_view() : wanted.subjects_filter, offset);
  request.registry().WriteInfoDetails(request.context, json);
}

void DeleteStream(const ApiRequest& request, ApiAnswer& answer) {
  if (!request.IsEmpty()) return answer.Fail({10038, "expected an empty request payload"});
  request.registry().Delete(request, answer);
}

void PurgeStream(const ApiRequest& request, ApiAnswer& answer) {
  PurgeRequest purge;
  const auto perform = [&] {
    if (request.HasObject() && !ReadBody(request, answer, purge)) return;
    if (purge.below > 0 && purge.keep > 0) return answer.Fail(BadRequest());
    Stream* const stream = FindStream(request, answer);
    if (stream == nullptr) return;
    if (stream->config().sealed) {
      return answer.Fail({10109, "invalid operation on sealed stream"});
    }
    if (stream->config().deny_purge) {
      return answer.Fail({10110, "stream purge not permitted", 500});
    }
    uint64_t before = 0;
    OnPurging goes_on = ContinuePurge(request, purge, before);
    PurgeInSlices(
        *stream, purge,
        [later = DeferredAnswer(request, answer), before](uint64_t purged, const ApiError& error) {
          if (error) return later.Fail(error);
          later.Send([&](json::Writer& json) {
            json.Member("success", true);
            json.Member("purged", before + purged);
          });
        },
        std::move(goes_on));
  };
  perform();
  answer.json().Member("purged", 0);
}

void GetMessage(const ApiRequest& request, ApiAnswer& answer) {
  if (request.IsEmpty()) return answer.Fail(BadRequest());
  GetRequest wanted;
  if (!ReadBody(request, answer, wanted)) return;
  if (ApiError error = CheckTimes({wanted.start_time})) return answer.Fail(error);
  const bool last = !wanted.last_by_subject.empty();
  const bool next = !wanted.next_by_subject.empty();
  const bool time = !wanted.start_time.empty();
  if (wanted.batch > 0 || wanted.max_bytes > 0 || (wanted.sequence > 0 && (last || time)) ||
      (wanted.sequence == 0 && !last && !next && !time) || (last && (next || time))) {
    return answer.Fail(BadRequest());
  }
  Stream* const stream = FindStream(request, answer);
  if (stream == nullptr) return;
  wanted.withheld = WithheldSubjects(request.message.headers);
  Context& context = stream->context();
  const uint64_t since_ms = context.timers.now();
  if (TryGet(context, wanted, since_ms, answer)) return;
  context.offload->reader().Park(
      [&context, wanted, since_ms, later = DeferredAnswer(request, answer)] {
        return later.Try([&](ApiAnswer& own) { return TryGet(context, wanted, since_ms, own); });
      });
}

}  // namespace martlet::jetstream
