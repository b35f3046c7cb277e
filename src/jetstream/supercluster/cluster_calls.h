// Asks other clusters whether they are there, and for their streams.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "jetstream/context.h"
#include "jetstream/shared/notes.h"
#include "jetstream/supercluster/directory_store.h"
#include "jetstream/supercluster/messages.h"

namespace martlet::jetstream {

/// Thread: that of the first engine.
/// Bound:  kWatchedMax requests for each cluster; further ones are left to their clients' timeouts.
class ClusterCalls {
 public:
  static constexpr size_t kWatchedMax = 16384;
  /// By cluster.
  using Texts = std::map<std::string, std::vector<std::string>>;

  ClusterCalls(Context& context, const DirectoryStore& store);

  /// Waits for the replies, and leaves out the clusters that give none.
  Texts Call(CallMessage::Kind kind, const std::string& account, const Texts& arguments);
  /// Has all other clusters delete the account's streams, and waits for that.
  ApiError PurgeElsewhere(const std::string& account);
  /// Fails a forwarded request unless that cluster replies to a later ping in time.
  void Watch(const std::string& cluster, note::Request request);
  void Tick();
  bool is_idle() const { return replies_.empty(); }

 private:
  struct Watched {
    uint64_t id;
    uint64_t until;
    note::Request request;
  };

  void OnMessage(const Incoming& message);
  void Answer(Context& turn, const CallMessage& call);
  void Purge(const CallMessage& call);
  void Send(const std::string& cluster, CallMessage message);

  EngineContext& engine_;
  const DirectoryStore& store_;
  Inlet inlet_;
  uint64_t last_id_ = engine_.random.Next() >> 1U;  // all members hear each reply
  std::map<uint64_t, Texts> replies_;
  std::map<std::string, std::deque<Watched>> watched_;
};

}  // namespace martlet::jetstream
