// JetStream's part in the scope `supercluster`.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "jetstream/shared/meta_state.h"
#include "jetstream/supercluster/cluster_calls.h"
#include "jetstream/supercluster/directory_leader.h"
#include "jetstream/supercluster/marks.h"
#include "jetstream/supercluster/shared_usage.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

/// Owns the parts, and queues their input for the meta strand. See docs/internals/supercluster.md.
///
/// Ownership: the first engine's, on every server.
/// Thread:    that of the engine.
/// Bound:     kQueuedBytesMax of requests, beyond which they fail, and of messages, which their
///            senders repeat.
class Supercluster {
 public:
  static constexpr size_t kQueuedBytesMax = size_t{16} << 20;

  /// Waits for the disk.
  explicit Supercluster(EngineContext& engine);
  ~Supercluster() { engine_.supercluster = nullptr; }
  Supercluster(const Supercluster&) = delete;
  Supercluster& operator=(const Supercluster&) = delete;

  const DirectoryStore& store() const { return store_; }
  ClusterCalls& calls() { return calls_; }
  /// Whether no client waits for it.
  bool is_idle() const;

  void Submit(NameRequest request);
  /// Calls RepeatRequest() after that time.
  void Delay(note::Request request, uint64_t delay_ms);
  /// A stream or an entry of that name has changed.
  void Review(const StreamKey& key);
  void ReviewAll();
  void OnMetaChanged(const MetaDelta& delta);
  void Diagnose(std::vector<metrics::Diagnosis>& out);

  // In the turn of the meta strand.
  void Work();
  /// Voids the claims of an earlier term.
  void CheckTerm();

 private:
  void WantWork();
  void OnTick();
  void OnSync(const Incoming& message);
  void OnMoveReport(const Incoming& message);
  void OnForget(const Incoming& message);
  ApiError Forget(const std::string& cluster);
  void AdmitRequests();
  /// Ends the term if it fails.
  bool Commit(const DirectoryChange& change);
  void Resign();

  EngineContext& engine_;
  DirectoryStore store_{engine_};
  Context& inbox_;  // its turns never wait
  LocalMarks marks_{inbox_};
  LeaderlessMark leaderless_{inbox_};
  ClusterCalls calls_{inbox_, store_};
  SharedUsage usage_{inbox_, store_};
  Inlet syncs_;
  Inlet forgets_;
  Inlet move_reports_;
  std::optional<DirectoryStore::Term> term_;
  std::optional<DirectoryLeader> leader_;
  const StreamDirectory* reviewed_ = nullptr;
  std::deque<NameRequest> requests_;
  std::multimap<uint64_t, note::Request> delayed_;
  size_t request_bytes_ = 0;
  std::vector<SyncMessage> messages_;
  size_t message_bytes_ = 0;
  bool has_work_ = false;
  base::Timer tick_timer_ = base::Timer::Bind<&Supercluster::OnTick>(this);
  base::Timer soon_timer_ = base::Timer::Bind<&Supercluster::WantWork>(this);
};

}  // namespace martlet::jetstream
