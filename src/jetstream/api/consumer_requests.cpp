// The requests about consumers.
#include <algorithm>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "jetstream/api/api.h"
#include "jetstream/headers.h"
#include "jetstream/own_metadata.h"
#include "jetstream/rfc3339.h"
#include "jetstream/sources/origin_messages.h"

namespace martlet::jetstream {
namespace {

struct CreateRequest {
  using IsObject = void;
  std::string stream;
  ConsumerConfig config;
  std::string action;
  bool pedantic = false;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("stream_name", self.stream);
    field("config", self.config);
    field("action", self.action);
    field("pedantic", self.pedantic);
  }
};

struct OffsetRequest {
  using IsObject = void;
  int64_t offset = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("offset", self.offset);
  }
};

struct PauseRequest {
  using IsObject = void;
  std::string until;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("pause_until", self.until);
  }
};

struct UnpinRequest {
  using IsObject = void;
  std::string group;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("group", self.group);
  }
};

Stream* StreamOf(const ApiRequest& request, ApiAnswer& answer) {
  Stream* const stream = request.account.Find(request.names[0]);
  if (stream == nullptr) answer.Fail(StreamNotFound());
  return stream;
}

// Null: the answer says why.
Consumer* ConsumerOf(const ApiRequest& request, ApiAnswer& answer) {
  Stream* const stream = StreamOf(request, answer);
  if (stream == nullptr) return nullptr;
  Consumer* const consumer = stream->consumers().Find(request.names[1]);
  if (consumer == nullptr) answer.Fail(ConsumerNotFound());
  return consumer;
}

// Reads the body and what it must share with the subject.
bool ReadCreation(const ApiRequest& request, ApiAnswer& answer, CreateRequest& body) {
  const std::string_view text = request.message.body.empty() ? "{}" : request.message.body;
  if (std::string wrong = ReadFields(text, request.rules, body); !wrong.empty()) {
    answer.Fail(InvalidJson(wrong));
  } else if (ApiError error = CheckTimes({body.config.start_time, body.config.pause_until})) {
    answer.Fail(error);
  } else if (!body.action.empty() && body.action != "create" && body.action != "update") {
    answer.Fail(InvalidJson("unknown consumer action: " + base::GoQuote(body.action)));
  } else if (body.stream != request.names[0]) {
    answer.Fail({10056, "stream name in subject does not match request"});
  } else {
    return true;
  }
  return false;
}

// A follower asks for a consumer that sends and forgets. Where that would lose messages, it gets a
// durable one that takes flow control for acknowledgements. Returns whether that exists already.
// Source: reference jsConsumerCreateRequest.
bool AdaptForFollower(Stream& stream, ConsumerConfig& config) {
  if (config.direct && config.sourcing && !config.name.empty()) {
    if (stream.config().retention == Retention::kLimits) {
      // Not random: a cluster may perform a request twice.
      config.name += "-" + auth::ShortHash(config.deliver_subject);
      return false;
    }
    config.direct = false;
    config.durable = config.name;
    config.ack_policy = AckPolicy::kFlowControl;
    config.ack_wait_ns = config.max_deliver = config.inactive_threshold_ns = 0;
  }
  const Consumer* const known = config.sourcing ? stream.consumers().Find(config.durable) : nullptr;
  if (known == nullptr) return false;
  config.deliver_policy = known->config().deliver_policy;
  config.start_sequence = known->config().start_sequence;
  config.start_time = known->config().start_time;
  return true;
}

void Create(const ApiRequest& request, ApiAnswer& answer, CreateRequest& body) {
  if (body.config.replicas > 1 && !request.registry().places_streams()) {
    return answer.Fail({kNotClusteredError, std::string(kNotClustered), 500});
  }
  Stream* const stream = StreamOf(request, answer);
  if (stream == nullptr) return;
  const bool is_follower = body.config.direct || body.config.sourcing;
  const std::string identity = is_follower ? StreamIdentity(stream->created_ns()) : "";
  const std::string_view wanted = HeaderOf(request.message.headers, kIdentityHeader);
  if (is_follower && !wanted.empty() && wanted != identity) {
    return answer.Fail(
        {kOtherIdentityError, "consumer's stream identity does not match: " + identity});
  }
  const bool begins_anew = AdaptForFollower(*stream, body.config);
  Consumer* consumer = nullptr;
  if (ApiError error =
          stream->consumers().Take(std::move(body.config), body.action, body.pedantic, consumer)) {
    return answer.Fail(error);
  }
  if (uint64_t next = 0; begins_anew) (void)consumer->Reset(0, next);
  if (is_follower) AddHeader(answer.headers(), kIdentityHeader, identity);
  consumer->WriteInfo(answer.json());
}

constexpr std::string_view kSeparators = "/\\";

// Sorted. Nothing unless all can be read.
std::optional<std::vector<std::string>> ReadOfflineNames(const ApiRequest& request) {
  const EngineContext& engine = request.context.engine;
  const auto offline = engine.directory.offline().Find(request.account.name(), request.names[0]);
  if (!offline || offline->name.empty()) return std::nullopt;
  const StreamFiles files(*engine.disk, offline->id);
  const auto ids = files.Consumers();
  if (!ids) return std::nullopt;
  std::vector<std::string> names;
  for (const std::string& id : *ids) {
    std::string text;
    std::vector<std::string> changes;
    ConsumerRecord record;
    if (!files.Consumer(id).Load(text, &changes) || !ReadConsumer(text, changes, record))
      return std::nullopt;
    if (!record.config.direct) names.push_back(std::move(record.name));
  }
  std::ranges::sort(names);
  return names;
}

enum class PageOf : uint8_t { kNames, kInfos };

// There are no infos without the stream, so that list has the consumers as missing.
void WriteOfflinePage(std::vector<std::string> names, int64_t wanted, size_t limit, PageOf kind,
                      std::string_view reason, json::Writer& json) {
  if (kind == PageOf::kNames) {
    const size_t offset = BeginConsumerPage(wanted, names.size(), limit, json);
    for (size_t i = offset; i < std::min(names.size(), offset + limit); ++i)
      json.Value(std::string_view(names[i]));
    json.EndArray();
    return;
  }
  BeginConsumerPage(0, 0, limit, json);
  json.EndArray();
  names.resize(std::min(names.size(), limit));
  json.OptionalList("missing", names);
  json.Key("offline");
  json.BeginObject();
  for (const std::string& name : names) json.Member(name, reason);
  json.EndObject();
}

// Those of the stream that a request names, by name; the answer has begun with the page.
template <class Write>
void ListPage(const ApiRequest& request, ApiAnswer& answer, PageOf kind, Write&& write) {
  const size_t limit = kind == PageOf::kNames ? kConsumerNamesMax : kConsumerInfosMax;
  OffsetRequest page;
  json::Writer& json = answer.json();
  const Stream* stream = nullptr;
  if (const std::string wrong =
          request.HasObject() ? ReadFields(request.message.body, request.rules, page) : "";
      !wrong.empty()) {
    answer.Fail(InvalidJson(wrong));
  } else if (const ApiError offline =
                 request.registry().CheckOnline(request.account, request.names[0])) {
    if (auto names = ReadOfflineNames(request))
      return WriteOfflinePage(*std::move(names), page.offset, limit, kind, offline.text, json);
    answer.Fail(offline);
  } else {
    stream = StreamOf(request, answer);
  }
  std::vector<Consumer*> shown;
  if (stream != nullptr) {
    for (const auto& [name, consumer] : stream->consumers()) {
      if (!consumer->config().direct) shown.push_back(consumer.get());
    }
  }
  const size_t offset = BeginConsumerPage(stream == nullptr ? 0 : page.offset, shown.size(),
                                          stream == nullptr ? 0 : limit, json);
  for (size_t i = offset; i < std::min(shown.size(), offset + limit); ++i) write(*shown[i]);
  json.EndArray();
}

}  // namespace

size_t BeginConsumerPage(int64_t wanted, size_t total, size_t limit, json::Writer& json) {
  const size_t offset = std::min(static_cast<size_t>(std::max<int64_t>(wanted, 0)), total);
  json.Member("total", total);
  json.Member("offset", offset);
  json.Member("limit", limit);
  json.Key("consumers");
  json.BeginArray();
  return offset;
}

// `CONSUMER.CREATE.<stream>`, or with a name and perhaps the filter behind it.
void CreateConsumer(const ApiRequest& request, ApiAnswer& answer) {
  CreateRequest body;
  if (!ReadCreation(request, answer, body)) return;
  ConsumerConfig& config = body.config;
  const std::string_view rest = request.names.size() < 2 ? "" : request.names[1];
  const std::string_view name = rest.empty() ? config.name : rest.substr(0, rest.find('.'));
  if (name.find_first_of(kSeparators) != name.npos) {
    return answer.Fail({10127, "Consumer name can not contain path separators"});
  }
  if (rest.empty()) {
    if (!config.durable.empty()) {
      return answer.Fail(
          {10020, "consumer expected to be ephemeral but a durable name was set in request"});
    }
    return Create(request, answer, body);
  }
  if (!config.durable.empty() && config.durable != name) {
    return answer.Fail({10017, "consumer name in subject does not match durable name in request"});
  }
  config.name = name;
  const std::string_view filter = name.size() == rest.size() ? "" : rest.substr(name.size() + 1);
  if (!filter.empty() && !config.filters.empty()) {
    return answer.Fail(
        {10137, "consumer with multiple subject filters cannot use subject based API"});
  }
  if (!filter.empty() && config.filter != filter) {
    return answer.Fail(
        {10131, "Consumer create request did not match filtered subject from create subject"});
  }
  Create(request, answer, body);
}

void CreateDurable(const ApiRequest& request, ApiAnswer& answer) {
  CreateRequest body;
  if (!ReadCreation(request, answer, body)) return;
  if (request.names[1].find_first_of(kSeparators) != request.names[1].npos) {
    return answer.Fail({10127, "Consumer name can not contain path separators"});
  }
  if (body.config.durable.empty()) {
    return answer.Fail({10018, "consumer expected to be durable but a durable name was not set"});
  }
  if (body.config.durable != request.names[1]) {
    return answer.Fail({10017, "consumer name in subject does not match durable name in request"});
  }
  body.config.name = body.config.durable;
  Create(request, answer, body);
}

void ListConsumerNames(const ApiRequest& request, ApiAnswer& answer) {
  ListPage(request, answer, PageOf::kNames, [&](const Consumer& consumer) {
    answer.json().Value(std::string_view(consumer.name()));
  });
}

void ListConsumers(const ApiRequest& request, ApiAnswer& answer) {
  ListPage(request, answer, PageOf::kInfos, [&](Consumer& consumer) {
    answer.json().BeginObject();
    consumer.WriteInfo(answer.json());
    answer.json().EndObject();
  });
}

void ConsumerInfo(const ApiRequest& request, ApiAnswer& answer) {
  if (!request.IsEmpty()) return answer.Fail({10038, "expected an empty request payload"});
  if (Consumer* const consumer = ConsumerOf(request, answer))
    consumer->WriteInfo(answer.json(), ActiveKeyFor(request.message.headers));
}

void DeleteConsumer(const ApiRequest& request, ApiAnswer& answer) {
  if (!request.IsEmpty()) return answer.Fail({10038, "expected an empty request payload"});
  Consumer* const consumer = ConsumerOf(request, answer);
  if (consumer == nullptr) return;
  Stream& stream = consumer->stream();
  if (ApiError error = stream.consumers().Delete(*consumer)) return answer.Fail(error);
  stream.jobs().Then([later = DeferredAnswer(request, answer)] {
    later.Send([](json::Writer& json) { json.Member("success", true); });
  });
}

void PauseConsumer(const ApiRequest& request, ApiAnswer& answer) {
  PauseRequest body;
  Consumer* consumer = nullptr;
  if (const std::string wrong =
          request.HasObject() ? ReadFields(request.message.body, request.rules, body) : "";
      !wrong.empty()) {
    answer.Fail(InvalidJson(wrong));
  } else if (ApiError error = CheckTimes({body.until})) {
    answer.Fail(error);
  } else {
    consumer = ConsumerOf(request, answer);
  }
  json::Writer& json = answer.json();
  const int64_t until =
      consumer == nullptr || body.until.empty() ? 0 : ParseTime(body.until).value_or(0);
  // Nanoseconds since 1970 hold neither Go's zero time nor the year 9999.
  const bool is_out_of_range = until == INT64_MIN || until == kNever;
  const std::string shown = is_out_of_range ? body.until
                            : until == 0    ? "0001-01-01T00:00:00Z"
                                            : base::GoTime(until);
  if (consumer != nullptr) consumer->pause().Set(until > 0 ? shown : "");
  const bool paused = consumer != nullptr && consumer->pause().is_active();
  json.Member("paused", paused);
  json.Member("pause_until", std::string_view(shown));
  if (paused) {
    json.Member("pause_remaining", consumer->pause().until_ns() - request.context.now());
  }
}

void UnpinConsumer(const ApiRequest& request, ApiAnswer& answer) {
  UnpinRequest body;
  if (const std::string wrong = ReadFields(request.message.body, request.rules, body);
      !wrong.empty()) {
    return answer.Fail(InvalidJson(wrong));
  }
  if (body.group.empty()) return answer.Fail(InvalidJson("consumer group not specified"));
  if (!IsGroupName(body.group)) return answer.Fail(InvalidGroupName());
  Consumer* const consumer = ConsumerOf(request, answer);
  if (consumer == nullptr) return;
  const std::vector<std::string>& groups = consumer->config().priority_groups;
  if (std::find(groups.begin(), groups.end(), body.group) == groups.end()) {
    return answer.Fail({10160, "Provided priority group does not exist for this consumer"});
  }
  consumer->Unpin(body.group);
}

}  // namespace martlet::jetstream
