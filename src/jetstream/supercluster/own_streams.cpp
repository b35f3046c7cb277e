#include "jetstream/supercluster/own_streams.h"

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"

namespace martlet::jetstream {

std::optional<std::vector<std::string>> OwnSubjects(EngineContext& engine,
                                                    const StreamDirectory& directory,
                                                    const StreamKey& key) {
  const DirectoryEntry* const entry = directory.Find(engine.settings.gateway_name, key);
  if (const auto config = OwnStream(engine, key).config) return config->subjects;
  if (engine.cluster != nullptr) return std::nullopt;
  if (engine.directory.HasStreamsOf(key.account)) {
    if (const auto held = engine.directory.CatalogOf(key.account).FindTaken(key.name))
      return held->subjects;
  }
  const auto offline = engine.directory.offline().Find(key.account, key.name);
  if (offline && offline->name == key.name) return offline->subjects;
  if (entry != nullptr && entry->exists &&
      (offline || engine.directory.loaded_shards < engine.directory.shards()))
    return entry->subjects;
  return std::nullopt;
}

StreamCatalog::Listed OwnStream(EngineContext& engine, const StreamKey& key) {
  if (const auto stream = engine.cluster != nullptr ? engine.cluster->state().Find(key) : nullptr)
    return {{stream, &stream->config}, stream->declared_ns()};
  if (engine.cluster != nullptr || !engine.directory.HasStreamsOf(key.account)) return {};
  return engine.directory.CatalogOf(key.account).Find(key.name);
}

std::set<StreamKey> OwnKeys(EngineContext& engine, const StreamDirectory& directory) {
  std::set<StreamKey> keys;
  for (const auto& [key, entry] : directory.Of(engine.settings.gateway_name).entries)
    keys.insert(key);
  if (engine.cluster != nullptr) {
    for (const auto& [key, stream] : engine.cluster->state().streams()) keys.insert(key);
    return keys;
  }
  for (const Account* const account : engine.enabled_accounts()) {
    if (!engine.directory.HasStreamsOf(account->name())) continue;
    for (std::string& name : account->catalog().Names({}))
      keys.insert({account->name(), std::move(name)});
  }
  for (const OfflineStream& stream : engine.directory.offline().All()) {
    if (!stream.name.empty()) keys.insert({stream.account, stream.name});
  }
  return keys;
}

}  // namespace martlet::jetstream
