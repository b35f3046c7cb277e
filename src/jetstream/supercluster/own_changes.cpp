#include "jetstream/supercluster/own_changes.h"

#include <utility>

#include "jetstream/api/cluster_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {
namespace {

ApiError ApplyInCluster(EngineContext& engine, const OwnChange& change) {
  Cluster& cluster = *engine.cluster;
  if (!change.after)
    return cluster.meta().Propose({.removed_streams = {change.key}}) ? ApiError() : NoCluster();
  if (const auto before = cluster.state().Find(change.key)) {
    Assignment stream = *before;
    stream.config = *change.after;
    ++stream.config_version;
    return Assign(cluster, std::move(stream));
  }
  Assignment stream;
  stream.key = change.key;
  stream.created_ns = change.created_ns;
  stream.config = *change.after;
  ApiError error = engine.find_account(change.key.account)->CheckRoomInCluster(stream.config);
  if (!error) error = cluster.servers().PlaceNew(stream);
  return error ? error : Assign(cluster, std::move(stream));
}

ApiError ApplyOnServer(Context& turn, const OwnChange& change) {
  Account* const account = turn.engine.find_account(change.key.account);
  Stream* stream = turn.stream;
  const bool is_unchanged = change.before == nullptr
                                ? stream == nullptr
                                : stream != nullptr && stream->config() == *change.before;
  if (account == nullptr || turn.engine.cluster != nullptr || turn.engine.closes || !is_unchanged)
    return {};
  if (!change.after) return account->Delete(change.key.name);
  if (stream != nullptr) return account->Reconfigure(*stream, *change.after);
  if (change.after->replicas <= 1)
    return account->Make(turn, *change.after, change.created_ns, stream);
  std::string why = turn.host.WantCluster();
  return why.empty() ? NoCluster() : ApiError{kNotClusteredError, std::move(why)};
}

}  // namespace

void ApplyOwnChange(EngineContext& engine, OwnChange change,
                    std::function<void(EngineContext&, const ApiError&)> done) {
  // The streams of an account that is gone can still be deleted.
  if (engine.cluster != nullptr && !change.after)
    return done(engine, ApplyInCluster(engine, change));
  const Account* const account = engine.find_account(change.key.account);
  if (account == nullptr || !account->enabled()) {
    engine.host.WantAccount(change.key.account, false);
    return done(engine, NotEnabledForAccount());
  }
  if (change.before == nullptr) {
    StreamConfig trial = change.after.value();
    if (const ApiError error = account->Complete(false, trial)) return done(engine, error);
  }
  if (engine.cluster != nullptr) return done(engine, ApplyInCluster(engine, change));
  const StreamKey key = change.key;
  engine.PostTo(
      key.account, key.name, [done = std::move(done), change = std::move(change)](Strand& turn) {
        turn.engine.Post(0, [done, error = ApplyOnServer(turn, change)](EngineContext& first) {
          done(first, error);
        });
      });
}

}  // namespace martlet::jetstream
