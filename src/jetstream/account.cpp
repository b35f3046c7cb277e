#include "jetstream/account.h"

#include <algorithm>
#include <utility>

#include "jetstream/advisory.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

int64_t& Of(Usage& usage, Storage storage) {
  return storage == Storage::kMemory ? usage.memory : usage.store;
}
int64_t& ReservedOf(Usage& usage, Storage storage) {
  return storage == Storage::kMemory ? usage.reserved_memory : usage.reserved_store;
}

void TellAction(const Stream& stream, std::string_view event, std::string_view action) {
  Advise(stream.context(), stream.account_id(),
         "ADVISORY.STREAM." + std::string(event) + "." + stream.name(), "advisory.v1.stream_action",
         [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream.name()));
           json.Member("action", action);
         });
}

}  // namespace

Stream* Account::Find(std::string_view name) const {
  const auto found = streams_.find(name);
  return found == streams_.end() ? nullptr : found->second.get();
}

std::vector<std::string_view> Account::NamesFor(std::string_view filter) const {
  std::vector<std::string_view> names;
  by_subject_.ForEachOverlapping(filter, [&](const Stream* stream) {
    names.emplace_back(stream->name());
    return true;
  });
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

ApiError Account::CheckOnline(std::string_view name) const {
  return Find(name) == nullptr ? context_.offline.Check(name_, name) : ApiError();
}

void Account::Disable() {
  enabled_ = false;
  for (const auto& [name, stream] : streams_) Unlist(*stream);
  streams_.clear();
}

bool Account::Overlaps(const StreamConfig& config) const {
  const auto overlaps = [&](const std::vector<std::string>& others) {
    for (const std::string& subject : config.subjects) {
      for (const std::string& taken : others) {
        if (subject::Overlap(subject, taken)) return true;
      }
    }
    return false;
  };
  const auto is_own = [&](const Stream* stream) { return stream->name() == config.name; };
  for (const std::string& subject : config.subjects) {
    if (!by_subject_.ForEachOverlapping(subject, is_own)) return true;
  }
  for (const OfflineStream* const other : context_.offline.Of(name_)) {
    if (overlaps(other->subjects)) return true;
  }
  return false;
}

// A stream without a limit reserves nothing, but needs a free byte.
ApiError Account::CheckRoom(const StreamConfig& config, int64_t more_bytes, bool is_new) const {
  if (is_new && limits_.max_streams > 0 &&
      static_cast<int64_t>(streams_.size() + context_.offline.Of(name_).size()) >=
          limits_.max_streams) {
    return {10027, "maximum number of streams reached"};
  }
  if (limits_.max_consumers > 0 && config.max_consumers > limits_.max_consumers) {
    return {10026, "maximum consumers limit reached"};
  }
  const bool memory = config.storage == Storage::kMemory;
  ApiError full = memory ? ApiError{10028, "insufficient memory resources available", 500}
                         : ApiError{10047, "insufficient storage resources available", 500};
  const int64_t wanted = more_bytes > 0 ? more_bytes : is_new ? 1 : 0;
  if (wanted == 0) return {};  // a stream may shrink, also after a limit was lowered
  const int64_t own_max = memory ? limits_.max_memory_bytes : limits_.max_store_bytes;
  const int64_t own = memory ? usage_.reserved_memory : usage_.reserved_store;
  if (own_max >= 0 && wanted > own_max - own) return full;
  const JetStreamOptions& server = context_.settings.options;
  const int64_t server_max = memory ? server.max_memory_bytes : server.max_store_bytes;
  const int64_t all = memory ? context_.usage.reserved_memory : context_.usage.reserved_store;
  if (wanted > server_max - all) return full;
  return {};
}

void Account::List(const Stream& stream) {
  Reserve(stream.config(), 1);
  for (const std::string& subject : stream.config().subjects) by_subject_.Add(subject, &stream);
  stream.sources().WakeFollowers();
}

void Account::Unlist(const Stream& stream) {
  Reserve(stream.config(), -1);
  for (const std::string& subject : stream.config().subjects) by_subject_.Remove(subject, &stream);
  stream.sources().WakeFollowers();
}

void Account::Reserve(const StreamConfig& config, int64_t sign) {
  const int64_t bytes = sign * std::max<int64_t>(config.max_bytes, 0);
  ReservedOf(usage_, config.storage) += bytes;
  ReservedOf(context_.usage, config.storage) += bytes;
}

// Checks and completes a configuration.
ApiError Account::Complete(bool pedantic, StreamConfig& config) const {
  const auto find = [&](std::string_view name) {
    const Stream* const stream = Find(name);
    return stream == nullptr ? nullptr : &stream->config();
  };
  return Normalize(context_.settings, limits_, find, pedantic, config);
}

ApiError Account::Create(StreamConfig config, bool pedantic, Stream*& stream) {
  if (config.sealed) {
    return InvalidStream("stream configuration for create can not be sealed");
  }
  if (config.mirror_direct && !config.mirror) {
    return InvalidStream("stream has no mirror but does have mirror direct");
  }
  if (ApiError error = Complete(pedantic, config)) return error;
  if (config.replicas > 1) {
    return {10074, "replicas > 1 not supported in non-clustered mode", 500};
  }
  stream = Find(config.name);
  if (stream != nullptr) {
    if (stream->config() == config) return {};
    return {10058, "stream name already in use with a different configuration"};
  }
  if (ApiError error = CheckRoom(config, config.max_bytes, true)) return error;
  if (Overlaps(config)) return {10065, "subjects overlap with an existing stream"};
  std::unique_ptr<StreamFiles> files;
  if (config.storage == Storage::kFile && context_.disk != nullptr) {
    files = std::make_unique<StreamFiles>(*context_.disk, context_.NewId());
    if (!files->Make()) return CannotStore();
  }
  stream = &Add(std::move(config), std::move(files), context_.now());
  if (!stream->storage().Save(stream->config())) {
    stream->storage().RemoveFiles();
    Unload(*stream);
    stream = nullptr;
    return CannotStore();
  }
  TellAction(*stream, "CREATED", "create");
  return {};
}

ApiError Account::CannotStore() const { return {10049, context_.disk->error(), 500}; }

Stream& Account::Add(StreamConfig config, std::unique_ptr<StreamFiles> files, int64_t created_ns,
                     std::unique_ptr<store::MessageLog> log) {
  std::unique_ptr<Stream>& stream = streams_[config.name];
  stream = std::make_unique<Stream>(*this, std::move(config), std::move(files), created_ns,
                                    std::move(log));
  List(*stream);
  return *stream;
}

void Account::Unload(Stream& stream) {
  Unlist(stream);
  streams_.erase(streams_.find(stream.name()));
}

std::string Account::Restore(StreamRecord record, std::unique_ptr<StreamFiles> files) {
  Stream& stream = Add(std::move(record.config), std::move(files), record.created_ns);
  std::string error = stream.Load();
  if (!error.empty()) Unload(stream);
  return error;
}

ApiError Account::CheckRestore(StreamConfig& config) const {
  if (!enabled_) return NotEnabledForAccount();
  if (ApiError error = CheckOnline(config.name)) return error;
  if (ApiError error = Complete(false, config)) return error;
  if (config.replicas > 1) {
    return {10074, "replicas > 1 not supported in non-clustered mode", 500};
  }
  if (ApiError error = CheckRoom(config, config.max_bytes, true)) return error;
  if (Find(config.name) != nullptr) {
    return {10130, "stream name already in use, cannot restore"};
  }
  return {};
}

ApiError Account::Adopt(StreamDraft& draft, int64_t created_ns, Stream*& stream) {
  StreamConfig config = draft.config();
  if (ApiError error = CheckRestore(config)) return error;
  if (Overlaps(config)) return {10065, "subjects overlap with an existing stream"};
  if (!draft.Finish(name_, created_ns)) return CannotStore();
  stream = &Add(std::move(config), draft.TakeFiles(), created_ns, draft.TakeLog());
  if (std::string error = stream->TakeOver(draft.consumers()); !error.empty()) {
    stream->storage().RemoveFiles();
    Unload(*std::exchange(stream, nullptr));
    return {10049, std::move(error), 500};
  }
  TellAction(*stream, "CREATED", "create");
  return {};
}

ApiError Account::Update(StreamConfig config, bool pedantic, Stream*& stream) {
  if (!IsAssetName(config.name)) return Complete(pedantic, config);
  stream = Find(config.name);
  if (stream == nullptr) return StreamNotFound();
  const StreamConfig& before = stream->config();
  if (ApiError error = Complete(pedantic, config)) return error;
  if (ApiError error = CheckUpdate(before, config)) return error;
  const int64_t more =
      std::max<int64_t>(config.max_bytes, 0) - std::max<int64_t>(before.max_bytes, 0);
  if (ApiError error = CheckRoom(config, more, false)) return error;
  std::string violated;
  for (const auto& [name, consumer] : stream->consumers()) {
    const ConsumerLimits& limits = config.consumer_limits;
    const ConsumerConfig& own = consumer->config();
    if ((limits.inactive_threshold_ns > 0 &&
         own.inactive_threshold_ns > limits.inactive_threshold_ns) ||
        (limits.max_ack_pending > 0 && own.max_ack_pending > limits.max_ack_pending)) {
      violated += (violated.empty() ? "" : ", ") + name;
    }
  }
  if (!violated.empty()) return {10069, "change to limits violates consumers: " + violated, 500};
  if (Overlaps(config)) return {10065, "subjects overlap with an existing stream"};
  if (!stream->storage().Save(config)) return CannotStore();
  stream->jobs().Finish();
  Unlist(*stream);
  stream->Update(std::move(config));
  List(*stream);
  TellAction(*stream, "UPDATED", "modify");
  return {};
}

// The files go first: if they stay, the stream must keep its consumers.
ApiError Account::Delete(std::string_view name) {
  const auto failed = [&] { return ApiError{10050, context_.disk->error(), 500}; };
  if (Stream* const stream = Find(name)) {
    if (!stream->storage().RemoveFiles()) return failed();
    stream->OnDeleted();
    TellAction(*stream, "DELETED", "delete");
    Unload(*stream);
    return {};
  }
  const OfflineStream* const offline = context_.offline.Find(name_, name);
  if (offline == nullptr) return StreamNotFound();
  if (offline->name != name) return CheckOnline(name);
  if (!StreamFiles(*context_.disk, offline->id).Remove()) return failed();
  context_.offline.Remove(*offline);
  return {};
}

void Account::AddUsage(Storage storage, int64_t bytes) {
  Of(usage_, storage) += bytes;
  Of(context_.usage, storage) += bytes;
}

bool Account::IsFull(Storage storage, int64_t bytes) const {
  const bool memory = storage == Storage::kMemory;
  const int64_t limit = memory ? limits_.max_memory_bytes : limits_.max_store_bytes;
  return limit >= 0 && (memory ? usage_.memory : usage_.store) + bytes > limit;
}

}  // namespace martlet::jetstream
