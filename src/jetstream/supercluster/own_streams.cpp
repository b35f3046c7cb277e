#include "jetstream/supercluster/own_streams.h"

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "subject/supercluster.h"

namespace martlet::jetstream {

std::optional<std::vector<std::string>> OwnSubjects(EngineContext& engine,
                                                    const StreamDirectory& directory,
                                                    const StreamKey& key) {
  const DirectoryEntry* const entry = directory.Find(engine.settings.gateway_name, key);
  if (engine.cluster != nullptr) {
    if (const auto stream = engine.cluster->state().Find(key)) return stream->config.subjects;
    if (entry == nullptr) return std::nullopt;  // a deleted one may still be loaded
  }
  if (engine.directory.HasStreamsOf(key.account)) {
    const StreamCatalog& catalog = engine.directory.CatalogOf(key.account);
    // A member has a restored stream before the meta group has.
    if (const auto config =
            engine.cluster != nullptr ? catalog.Find(key.name).config : catalog.FindTaken(key.name))
      return config->subjects;
  }
  if (engine.cluster != nullptr) return std::nullopt;
  const auto offline = engine.directory.offline().Find(key.account, key.name);
  if (offline && offline->name == key.name) return offline->subjects;
  if (entry != nullptr && entry->exists &&
      (offline || engine.directory.loaded_shards < engine.directory.shards()))
    return entry->subjects;
  return std::nullopt;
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
  auto subjects = is_shared ? std::nullopt : OwnSubjects(context_.engine, directory, key);
  if (!subjects) return (void)marks_.erase(key);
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

}  // namespace martlet::jetstream
