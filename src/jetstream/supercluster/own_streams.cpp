#include "jetstream/supercluster/own_streams.h"

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "subject/supercluster.h"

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

void LocalMarks::Review(const StreamDirectory& directory, const StreamKey& key) {
  const std::string& self = context_.settings.gateway_name;
  const DirectoryEntry* const own = directory.Find(self, key);
  const bool is_shared =
      own != nullptr && own->holds_name() && directory.Owners(key).size() == (own->exists ? 1 : 0);
  const auto config = OwnStream(context_.engine, key).config;
  const bool moves = (own != nullptr && own->move) || (config != nullptr && config->move);
  auto subjects = OwnSubjects(context_.engine, directory, key);
  if (!subjects && own != nullptr && own->exists)
    subjects = own->subjects;  // as in a new meta group
  if (is_shared || moves || !subjects) return (void)marks_.erase(key);
  std::erase_if(*subjects, [](const std::string& one) { return !one.starts_with('$'); });
  subjects->insert(
      subjects->end(),
      {"$JS.API.CONSUMER.MSG.NEXT." + key.name + ".*", "$JS.API.CONSUMER.RESET." + key.name + ".*",
       "$JS.API.DIRECT.GET." + key.name, "$JS.API.DIRECT.GET." + key.name + ".>"});
  std::map<std::string, Inlet>& inlets = marks_[key];
  std::erase_if(inlets,
                [&](const auto& one) { return std::ranges::count(*subjects, one.first) == 0; });
  std::string mark;
  for (const std::string& subject : *subjects) {
    subject::WriteLocalMark(key.account, subject, mark);
    inlets.try_emplace(subject, context_, context_.settings.system_account.value(), mark,
                       Handler::Bind<&LocalMarks::Ignore>(this));
  }
}

void LeaderlessMark::Tick() {
  constexpr uint64_t kElectionMs = 2000;
  Cluster* const cluster = context_.engine.cluster;
  const uint64_t now = context_.engine.timers.now();
  if (cluster == nullptr || cluster->shared_meta().view().leader != 0) {
    had_leader_at_ = now;
    mark_.reset();
  } else if (!mark_ && now >= had_leader_at_ + kElectionMs) {
    mark_.emplace(context_, context_.settings.system_account.value(), subject::kLeaderlessMark,
                  Handler::Bind<&LeaderlessMark::Ignore>(this));
  }
}

}  // namespace martlet::jetstream
