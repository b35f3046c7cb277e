#include "jetstream/account.h"

#include <algorithm>
#include <utility>

#include "jetstream/advisory.h"
#include "jetstream/consumer/queue_settings.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/own_metadata.h"
#include "jetstream/shared/kept_stream.h"
#include "jetstream/stream/stream_memory.h"

namespace martlet::jetstream {
namespace {

ApiError NotClustered() { return {kNotClusteredError, std::string(kNotClustered), 500}; }

}  // namespace

void TellAction(const Stream& stream, std::string_view event, std::string_view action) {
  if (stream.config().is_hidden()) return;
  Advise(stream.context(), stream.account_id(),
         "ADVISORY.STREAM." + std::string(event) + "." + stream.name(), "advisory.v1.stream_action",
         [&](json::Writer& json) {
           json.Member("stream", std::string_view(stream.name()));
           json.Member("action", action);
         });
}

Account::Account(EngineContext& engine, AccountId id, std::string name)
    : engine_(engine), id_(id), name_(std::move(name)) {}

// A cluster may have the room elsewhere.
bool Account::ExceedsServer(const AccountLimits& limits, const TierLimits* tiers) const {
  if (!engine_.settings.cluster_name.empty()) return false;
  int64_t memory = 0;
  int64_t store = 0;
  const auto add = [&](const AccountLimits& one) {
    memory = After(memory, std::max<int64_t>(one.max_memory_bytes, 0));
    store = After(store, std::max<int64_t>(one.max_store_bytes, 0));
  };
  if (tiers == nullptr || tiers->empty()) {
    add(limits);
  } else {
    for (const auto& [name, tier] : *tiers) add(tier);
  }
  const JetStreamOptions& server = engine_.settings.options;
  return memory > server.max_memory_bytes ||
         (store > server.max_store_bytes && server.offload.url.empty());
}

void Account::Enable(const AccountLimits& limits, const TierLimits* tiers) {
  const bool was_enabled = std::exchange(enabled_, true);
  const bool has_exceeded = was_enabled && ExceedsServer(limits_, tiers_.get());
  const bool begins_to_exceed = !has_exceeded && ExceedsServer(limits, tiers);
  const bool keeps_limits = begins_to_exceed && was_enabled && is_resolved_;
  if (!keeps_limits) SetLimits(limits, tiers);
  if (!begins_to_exceed || engine_.shard != 0) return;
  const char* const outcome = keeps_limits ? "; it keeps its earlier limits"
                              : is_resolved_
                                  ? "; it has no JetStream unless it has streams here already"
                                  : ", which apply instead";
  engine_.host.Report(base::LogLevel::kWarning, "JetStream limits of account '" + name_ +
                                                    "' exceed the server's max_mem or max_file" +
                                                    outcome);
}

// Earlier releases have let such an account store streams, which must stay within reach. And one
// that was served since the start may delete its last stream and create it again.
bool Account::IsRefused() const {
  return is_resolved_ && ExceedsServer(limits_, tiers_.get()) && catalog().totals().requests == 0 &&
         !catalog().HasStreams() && engine_.directory.offline().Of(name_).empty();
}

void Account::SetLimits(const AccountLimits& limits, const TierLimits* tiers) {
  limits_ = limits;
  tiers_.reset();
  if (tiers == nullptr || tiers->empty()) return;
  tiers_ = std::make_unique<TierLimits>(*tiers);
  limits_ = {.max_memory_bytes = 0, .max_store_bytes = 0};
  const auto add = [](int64_t& sum, int64_t limit) {
    sum = sum < 0 || limit < 0 ? -1 : After(sum, limit);
  };
  for (const auto& [name, tier] : *tiers) {
    add(limits_.max_memory_bytes, tier.max_memory_bytes);
    add(limits_.max_store_bytes, tier.max_store_bytes);
  }
}

void Account::SetKnown(bool is_resolved, std::string_view title) {
  title_ = title;
  if (!std::exchange(is_known_, true)) known_since_ms_ = engine_.timers.now();
  is_resolved_ = is_resolved;
}

StreamCatalog::Limits Account::AllLimits(const StreamConfig& config,
                                         const JetStreamOptions& server) const {
  // The tier may have gone while the turn has waited.
  static constexpr AccountLimits kNoRoom = {.max_memory_bytes = 0, .max_store_bytes = 0};
  const AccountLimits* const limits = LimitsFor(config.replicas);
  return {limits != nullptr ? *limits : kNoRoom, server, tiers_ != nullptr, catalog().elsewhere()};
}

StreamCatalog& Account::listing() const { return engine_.registry->Listing(*this); }

Stream* Account::Find(std::string_view name) const {
  const auto found = streams_.find(name);
  return found == streams_.end() ? nullptr : found->second.get();
}

ApiError Account::CheckOnline(std::string_view name) const {
  const OfflineStreams& offline = engine_.directory.offline();
  if (offline.size() == 0 || catalog().Find(name).config != nullptr) return {};
  return offline.Check(name_, name);
}

void Account::List(Stream& stream) {
  catalog().List(stream.config(), stream.created_ns());
  stream.context().followers_outdated = true;
  engine_.on_stream_changed(*this, stream.name());
  stream.sources().Start();
  engine_.registry->OnListed(stream);
}

std::shared_ptr<const StreamConfig> Account::FindAnywhere(std::string_view name) const {
  std::shared_ptr<const StreamConfig> own = listing().Find(name).config;
  if (!engine_.settings.shares_streams() || (own != nullptr && !own->replacement)) return own;
  return engine_.directory.names().ConfigOf({name_, std::string(name)});
}

ApiError Account::Complete(bool pedantic, StreamConfig& config) const {
  std::vector<std::shared_ptr<const StreamConfig>> found;
  const auto find = [&](std::string_view name) {
    return found.emplace_back(FindAnywhere(name)).get();
  };
  // An application may declare a mirror again that was made before its origin was known here.
  const auto stored = config.mirror && listing().Find(config.mirror->name).config == nullptr
                          ? listing().Find(config.name).config
                          : nullptr;
  const bool mirror_direct = config.mirror_direct;
  const AccountLimits* const limits = LimitsFor(config.replicas);
  ApiError error = Normalize(engine_.settings, limits != nullptr ? *limits : AccountLimits(), find,
                             pedantic, config);
  if (stored != nullptr && stored->mirror_direct == mirror_direct)
    config.mirror_direct = mirror_direct;
  return !error && limits == nullptr ? NoTier() : error;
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
  constexpr int kAboveLimitForOneStream = 10122;
  if (ApiError error = CheckNew(pedantic, config)) {
    // Of the two limits, a single nats-server names that of the whole account first.
    if (error.number != kAboveLimitForOneStream) return error;
    const ApiError no_room = catalog().CheckRoom(config, AllLimits(config));
    return no_room ? no_room : error;
  }
  if (config.replicas > 1) return NotClustered();
  stream = Find(config.name);
  if (stream != nullptr) {
    KeepMigrationState(stream->config(), config);
    KeepPinnedSettings(stream->config().metadata, config.metadata);
    if (stream->config() == config) return {};
    return NameInUse();
  }
  return Make(context, std::move(config), context.now(), stream);
}

ApiError Account::Make(Context& context, StreamConfig config, int64_t created_ns, Stream*& stream) {
  if (ApiError error = catalog().Claim(config, AllLimits(config))) return error;
  std::unique_ptr<StreamFiles> files;
  if (config.storage == Storage::kFile && engine_.disk != nullptr) {
    files = std::make_unique<StreamFiles>(*engine_.disk, context.NewId());
    if (!files->Make()) return CannotStore(config.name);
  }
  stream = &Add(context, std::move(config), std::move(files), created_ns);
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
  catalog().DropClaim(name);
  engine_.on_stream_changed(*this, name);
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
  catalog().Unlist(stream.name());
  engine_.on_stream_changed(*this, stream.name());
  stream.context().followers_outdated = true;
  stream.sources().Stop(false);
  streams_.erase(streams_.find(stream.name()));
}

std::string Account::Restore(Context& context, StreamRecord record,
                             std::unique_ptr<StreamFiles> files, KeptStream* found) {
  const KeptStream none;
  const KeptStream& kept = found != nullptr ? *found : none;
  const bool in_memory = files == nullptr;
  Stream& stream = Add(context, std::move(record.config), std::move(files), record.created_ns,
                       in_memory ? kept.log : nullptr);
  stream.storage().positions().Restore(kept.sources);
  stream.storage().SetOffload(std::move(record.offload));
  std::string error = in_memory ? stream.TakeOver(kept.consumers, kept.ids_up_to)
                                : stream.Load(kept.consumers, kept.ids_up_to);
  if (found != nullptr && error.empty()) StreamMemory::Resume(*found, stream);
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
  config.KeepPlace({});
  if (ApiError error = CheckOnline(config.name)) return error;
  if (ApiError error = Complete(false, config)) return error;
  if (ApiError error = engine_.offload->Admit(config, nullptr)) return error;
  if (config.replicas > 1 && !engine_.registry->places_streams()) return NotClustered();
  if (catalog().Find(config.name).config != nullptr ||
      engine_.registry->IsElsewhere(*this, config.name)) {
    return {10130, "stream name already in use, cannot restore"};
  }
  if (engine_.registry->places_streams()) {
    if (ApiError error = CheckRoomInCluster(config)) return error;
  }
  return catalog().CheckRoom(config, AllLimits(config));
}

// The limits of servers are for the placement to check.
ApiError Account::CheckRoomInCluster(const StreamConfig& config) const {
  const JetStreamOptions unlimited = {.max_memory_bytes = INT64_MAX, .max_store_bytes = INT64_MAX};
  ApiError error = listing().Claim(config, AllLimits(config, unlimited));
  if (!error) listing().DropClaim(config.name);
  return error;
}

ApiError Account::Adopt(Context& context, StreamDraft& draft, int64_t created_ns, Stream*& stream) {
  StreamConfig config = draft.config();
  if (ApiError error = CheckRestore(config)) return error;
  const auto has_queue = [](const ConsumerRecord& one) { return one.queue.has_value(); };
  if (std::ranges::any_of(draft.consumers(), has_queue)) {
    if (ApiError error = ConsumerSet::RaiseQueueFormat(engine_)) return error;
  }
  if (ApiError error = catalog().Claim(config, AllLimits(config))) return error;
  if (!draft.Finish(name_, created_ns)) return CannotStore(config.name);
  stream = &Add(context, std::move(config), draft.TakeFiles(), created_ns, draft.TakeLog());
  if (std::string error = stream->TakeOver(draft.consumers()); !error.empty()) {
    stream->storage().RemoveFiles();
    Unload(*std::exchange(stream, nullptr));
    return {10049, std::move(error), 500};
  }
  // Only now, or that failure would remove an attached folder.
  stream->storage().SetOffload(draft.offload());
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
  if (ApiError error = catalog().CheckRoom(config, AllLimits(config))) return error;
  const std::string violated = stream->consumers().Violating(config.consumer_limits);
  if (!violated.empty()) return LimitsViolated(violated);
  if (ApiError error = catalog().Claim(config, AllLimits(config))) return error;
  if (ApiError error = Reconfigure(*stream, std::move(config))) return error;
  TellAction(*stream, "UPDATED", "modify");
  return {};
}

ApiError Account::Reconfigure(Stream& stream, StreamConfig config) {
  if (!stream.storage().Save(config)) return CannotStore(config.name);
  stream.jobs().Finish();
  stream.Update(std::move(config));
  List(stream);
  return {};
}

// After a failed sync the stream is gone, but a crash would bring it back. So not even "not found"
// may be said before a sync has succeeded.
ApiError Account::Delete(std::string_view name) {
  ApiError error = Remove(name);
  const uint64_t unsynced = engine_.unsynced_deletions;
  if (unsynced == engine_.synced_deletions) return error;
  if (!StreamFiles::SyncRemovals(*engine_.disk)) return {10050, engine_.disk->error(), 500};
  engine_.synced_deletions = std::max(engine_.synced_deletions, unsynced);
  return error;
}

// The files go first: if they stay, the stream must keep its consumers.
ApiError Account::Remove(std::string_view name) {
  const auto failed = [&] { return ApiError{10050, engine_.disk->error(), 500}; };
  if (Stream* const stream = Find(name)) {
    if (!stream->storage().RemoveFiles()) return failed();
    if (const StreamFiles* const files = stream->storage().files())
      engine_.unsynced_deletions += files->is_removal_unsynced();
    stream->OnDeleted();
    TellAction(*stream, "DELETED", "delete");
    Unload(*stream);
    return {};
  }
  const std::optional<OfflineStream> offline = engine_.directory.offline().Find(name_, name);
  if (!offline) return StreamNotFound();
  if (offline->name != name) return CheckOnline(name);
  StreamFiles files(*engine_.disk, offline->id);
  const OffloadState offloaded(files.Load().value_or(StreamRecord()).offload);
  if (!engine_.offload->remover.AddAround(offloaded, files.id(), [&] { return files.Remove(); }))
    return failed();
  engine_.unsynced_deletions += files.is_removal_unsynced();
  engine_.directory.offline().Remove(offline->id);
  (void)engine_.directory.offline().journals().Replay(*engine_.disk);  // it may have kept one
  engine_.on_stream_changed(*this, offline->name);
  return {};
}

bool LacksJetStream(const EngineContext& engine, const std::string& account) {
  const auto is_known = [](const Account* one) { return one != nullptr && one->is_known(); };
  // An engine that does not serve its store yet has no accounts at all.
  if (!is_known(engine.find_account(subject::kGlobalAccountName))) return false;
  const Account* const found = engine.find_account(account);
  return is_known(found) ? !found->enabled() : !engine.settings.has_operators;
}

}  // namespace martlet::jetstream
