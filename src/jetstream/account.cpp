#include "jetstream/account.h"

#include <algorithm>
#include <utility>

#include "jetstream/advisory.h"

namespace martlet::jetstream {
namespace {

void TellAction(const Stream& stream, std::string_view event, std::string_view action) {
  Advise(stream.context(), stream.account_id(),
         "ADVISORY.STREAM." + std::string(event) + "." + stream.name(), "advisory.v1.stream_action",
         [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream.name()));
           json.Member("action", action);
         });
}

}  // namespace

Account::Account(EngineContext& engine, AccountId id, std::string name)
    : engine_(engine),
      id_(id),
      name_(std::move(name)),
      catalog_(engine.directory.CatalogOf(name_)) {}

Stream* Account::Find(std::string_view name) const {
  const auto found = streams_.find(name);
  return found == streams_.end() ? nullptr : found->second.get();
}

ApiError Account::CheckOnline(std::string_view name) const {
  const OfflineStreams& offline = engine_.directory.offline();
  if (offline.size() == 0 || catalog_.Find(name).config != nullptr) return {};
  return offline.Check(name_, name);
}

void Account::List(Stream& stream) {
  catalog_.List(stream.config(), stream.created_ns());
  stream.context().followers_outdated = true;
  stream.sources().Start();
}

// Checks and completes a configuration.
ApiError Account::Complete(bool pedantic, StreamConfig& config) const {
  std::vector<std::shared_ptr<const StreamConfig>> found;
  const auto find = [&](std::string_view name) {
    return found.emplace_back(catalog_.Find(name).config).get();
  };
  return Normalize(engine_.settings, limits_, find, pedantic, config);
}

ApiError Account::Create(Context& context, StreamConfig config, bool pedantic, Stream*& stream) {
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
  if (ApiError error = catalog_.Claim(config, AllLimits())) return error;
  std::unique_ptr<StreamFiles> files;
  if (config.storage == Storage::kFile && engine_.disk != nullptr) {
    files = std::make_unique<StreamFiles>(*engine_.disk, context.NewId());
    if (!files->Make()) return CannotStore(config.name);
  }
  stream = &Add(context, std::move(config), std::move(files), context.now());
  if (!stream->storage().Save(stream->config())) {
    ApiError error = CannotStore(stream->name());
    stream->storage().RemoveFiles();
    Unload(*std::exchange(stream, nullptr));
    return error;
  }
  List(*stream);
  TellAction(*stream, "CREATED", "create");
  return {};
}

ApiError Account::CannotStore(const std::string& name) {
  catalog_.DropClaim(name);
  return {10049, engine_.disk->error(), 500};
}

Stream& Account::Add(Context& context, StreamConfig config, std::unique_ptr<StreamFiles> files,
                     int64_t created_ns, std::unique_ptr<store::MessageLog> log) {
  auto stream = std::make_unique<Stream>(*this, context, std::move(config), std::move(files),
                                         created_ns, std::move(log));
  const std::string& name = stream->name();
  return *streams_.emplace(name, std::move(stream)).first->second;
}

void Account::Unload(Stream& stream) {
  catalog_.Unlist(stream.name());
  stream.context().followers_outdated = true;
  stream.sources().Stop(false);
  streams_.erase(streams_.find(stream.name()));
}

std::string Account::Restore(Context& context, StreamRecord record,
                             std::unique_ptr<StreamFiles> files) {
  Stream& stream = Add(context, std::move(record.config), std::move(files), record.created_ns);
  std::string error = stream.Load();
  error.empty() ? List(stream) : Unload(stream);
  return error;
}

ApiError Account::CheckRestore(StreamConfig& config) const {
  if (!enabled_) return NotEnabledForAccount();
  if (ApiError error = CheckOnline(config.name)) return error;
  if (ApiError error = Complete(false, config)) return error;
  if (config.replicas > 1) {
    return {10074, "replicas > 1 not supported in non-clustered mode", 500};
  }
  if (Find(config.name) != nullptr) {
    return {10130, "stream name already in use, cannot restore"};
  }
  return catalog_.CheckRoom(config, AllLimits());
}

ApiError Account::Adopt(Context& context, StreamDraft& draft, int64_t created_ns, Stream*& stream) {
  StreamConfig config = draft.config();
  if (ApiError error = CheckRestore(config)) return error;
  if (ApiError error = catalog_.Claim(config, AllLimits())) return error;
  if (!draft.Finish(name_, created_ns)) return CannotStore(config.name);
  stream = &Add(context, std::move(config), draft.TakeFiles(), created_ns, draft.TakeLog());
  if (std::string error = stream->TakeOver(draft.consumers()); !error.empty()) {
    stream->storage().RemoveFiles();
    Unload(*std::exchange(stream, nullptr));
    return {10049, std::move(error), 500};
  }
  List(*stream);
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
  if (ApiError error = catalog_.CheckRoom(config, AllLimits())) return error;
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
  if (ApiError error = catalog_.Claim(config, AllLimits())) return error;
  if (!stream->storage().Save(config)) return CannotStore(config.name);
  stream->jobs().Finish();
  stream->Update(std::move(config));
  List(*stream);
  TellAction(*stream, "UPDATED", "modify");
  return {};
}

// The files go first: if they stay, the stream must keep its consumers.
ApiError Account::Delete(std::string_view name) {
  const auto failed = [&] { return ApiError{10050, engine_.disk->error(), 500}; };
  if (Stream* const stream = Find(name)) {
    if (!stream->storage().RemoveFiles()) return failed();
    stream->OnDeleted();
    TellAction(*stream, "DELETED", "delete");
    Unload(*stream);
    return {};
  }
  const std::optional<OfflineStream> offline = engine_.directory.offline().Find(name_, name);
  if (!offline) return StreamNotFound();
  if (offline->name != name) return CheckOnline(name);
  if (!StreamFiles(*engine_.disk, offline->id).Remove()) return failed();
  engine_.directory.offline().Remove(offline->id);
  return {};
}

bool Account::IsFull(Storage storage, int64_t bytes) const {
  const bool memory = storage == Storage::kMemory;
  const int64_t limit = memory ? limits_.max_memory_bytes : limits_.max_store_bytes;
  return limit >= 0 &&
         (memory ? catalog_.totals().memory : catalog_.totals().store) + bytes > limit;
}

}  // namespace martlet::jetstream
