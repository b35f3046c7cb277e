#include "jetstream/account.h"

#include <algorithm>
#include <utility>

#include "jetstream/advisory.h"
#include "jetstream/replication/cluster.h"

namespace martlet::jetstream {
namespace {

ApiError NotClustered() { return {kNotClusteredError, std::string(kNotClustered), 500}; }

}  // namespace

void TellAction(const Stream& stream, std::string_view event, std::string_view action) {
  Advise(stream.context(), stream.account_id(),
         "ADVISORY.STREAM." + std::string(event) + "." + stream.name(), "advisory.v1.stream_action",
         [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream.name()));
           json.Member("action", action);
         });
}

Account::Account(EngineContext& engine, AccountId id, std::string name)
    : engine_(engine),
      id_(id),
      name_(std::move(name)),
      catalog_(engine.directory.CatalogOf(name_)) {}

StreamCatalog& Account::listing() const {
  return engine_.cluster != nullptr ? engine_.cluster->state().CatalogOf(name_) : catalog_;
}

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
  if (engine_.cluster != nullptr && stream.context().replica == nullptr) {
    engine_.cluster->WantRegistration({name_, stream.name()});
  }
}

ApiError Account::Complete(bool pedantic, StreamConfig& config) const {
  std::vector<std::shared_ptr<const StreamConfig>> found;
  const auto find = [&](std::string_view name) {
    return found.emplace_back(listing().Find(name).config).get();
  };
  return Normalize(engine_.settings, limits_, find, pedantic, config);
}

ApiError Account::CheckNew(bool pedantic, StreamConfig& config) const {
  if (config.sealed) {
    return InvalidStream("stream configuration for create can not be sealed");
  }
  if (config.mirror_direct && !config.mirror) {
    return InvalidStream("stream has no mirror but does have mirror direct");
  }
  return Complete(pedantic, config);
}

ApiError Account::Create(Context& context, StreamConfig config, bool pedantic, Stream*& stream) {
  if (ApiError error = CheckNew(pedantic, config)) return error;
  if (config.replicas > 1) return NotClustered();
  stream = Find(config.name);
  if (stream != nullptr) {
    if (stream->config() == config) return {};
    return NameInUse();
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
                     int64_t created_ns, std::shared_ptr<store::MessageLog> log) {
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

std::string Account::Lead(Context& context, StreamRecord record,
                          std::shared_ptr<store::MessageLog> log) {
  Stream& stream =
      Add(context, std::move(record.config), nullptr, record.created_ns, std::move(log));
  stream.storage().positions().Restore(record.replica->sources);
  std::string error = stream.TakeOver(record.replica->consumers);
  if (error.empty()) List(stream);
  return error;
}

ApiError Account::CheckRestore(StreamConfig& config) const {
  if (!enabled_) return NotEnabledForAccount();
  if (ApiError error = CheckOnline(config.name)) return error;
  if (ApiError error = Complete(false, config)) return error;
  if (config.replicas > 1 && engine_.cluster == nullptr) return NotClustered();
  if (catalog_.Find(config.name).config != nullptr ||
      listing().Find(config.name).config != nullptr) {
    return {10130, "stream name already in use, cannot restore"};
  }
  if (engine_.cluster != nullptr) {
    if (ApiError error = CheckRoomInCluster(config)) return error;
  }
  return catalog_.CheckRoom(config, AllLimits());
}

// The limits of servers are for the placement to check.
ApiError Account::CheckRoomInCluster(const StreamConfig& config) const {
  const JetStreamOptions unlimited = {.max_memory_bytes = INT64_MAX, .max_store_bytes = INT64_MAX};
  ApiError error = listing().Claim(config, {limits_, unlimited});
  if (!error) listing().DropClaim(config.name);
  return error;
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
  if (config.replicas > 1) return NotClustered();
  if (ApiError error = CheckUpdate(before, config)) return error;
  if (ApiError error = catalog_.CheckRoom(config, AllLimits())) return error;
  const std::string violated = stream->consumers().Violating(config.consumer_limits);
  if (!violated.empty()) return LimitsViolated(violated);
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
  return limit >= 0 && (memory ? catalog_.totals().memory + remote_.memory
                               : catalog_.totals().store + remote_.store) +
                               bytes >
                           limit;
}

}  // namespace martlet::jetstream
