// Decides which stream gets a message or a request that reaches this shard.
#pragma once

#include <cstdint>
#include <string>

#include <absl/container/flat_hash_map.h>

#include "jetstream/engine/account_api.h"
#include "jetstream/engine_context.h"
#include "jetstream/incoming.h"
#include "jetstream/strands.h"
#include "jetstream/work_list.h"

namespace martlet::jetstream {

struct RequestTarget;
namespace note {
struct Request;
}

using AccountsById = absl::flat_hash_map<AccountId, AccountApi*>;

/// Queues each message for its stream, and pauses or drops what a stream cannot keep up with.
///
/// All engines of a server hear all requests to the API. The one that has the stream answers; the
/// first one if the request is about none.
///
/// Ownership: the engine's, which also owns all that the constructor borrows.
/// Thread:    that of the engine.
class InputRouter {
 public:
  /// An idle account that gets a request is added to `to_wake`.
  InputRouter(EngineContext& context, Strands& strands, const AccountsById& accounts,
              WorkList<AccountApi>& to_wake);
  InputRouter(const InputRouter&) = delete;
  InputRouter& operator=(const InputRouter&) = delete;

  /// See Engine::Take().
  bool Take(uint64_t subscription, const Incoming& message, const Sender& sender);
  /// See Engine::TryPublish().
  bool TryPublish(uint64_t subscription, const Incoming& message, Strand::OnTrial done);

 private:
  // Requests wait under these numbers, because their subscriptions may be replaced meanwhile.
  static constexpr uint64_t kRequests = UINT64_MAX;
  static constexpr uint64_t kUnanswerable = UINT64_MAX - 1;
  static constexpr uint64_t kGetsOfHubs = UINT64_MAX - 2;
  static constexpr uint64_t kEarlyRequests = UINT64_MAX - 3;  // while it has no cluster

  /// Null: it is for another shard, or for nobody. Sets the number under which it is queued.
  Strand* RouteToApi(bool is_whole_api, const Incoming& message, const Sender& sender,
                     uint64_t& number);
  Strand* RouteRequest(Account& owner, const Incoming& message, const Sender& sender);
  /// The same for a direct get of which each member has a copy. `picked` is a replica.
  Strand* RouteGetOfHub(Strand& picked, const Incoming& message, uint64_t& number);
  // To the shard of the stream.
  void ForwardRequest(note::Request request, const RequestTarget& target, const Sender& sender);
  void ForwardGet(note::Request get, const std::string& stream);
  void OnGetOfHub(const Incoming& message);
  void OnRequest(const Incoming& message);
  void OnEarlyRequest(const Incoming& message);
  void OnUnanswerable(const Incoming& message);

  EngineContext& context_;
  Strands& strands_;
  const AccountsById& accounts_;
  WorkList<AccountApi>& to_wake_;
};

}  // namespace martlet::jetstream
