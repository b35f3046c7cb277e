#include "jetstream/supercluster/marks.h"

#include "jetstream/replication/cluster.h"
#include "jetstream/supercluster/own_streams.h"
#include "subject/supercluster.h"

namespace martlet::jetstream {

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
  if (is_shared || moves || !subjects || (config != nullptr && config->replacement))
    return (void)marks_.erase(key);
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
