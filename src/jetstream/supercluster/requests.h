// What the API does in the scope `supercluster`. In the other scope, the first four do nothing.
#pragma once

#include <memory>
#include <string>

#include "jetstream/api/api.h"
#include "jetstream/shared/notes.h"

namespace martlet::jetstream {

/// A stream of this server has come, changed or gone.
void AnnounceStream(const Account& account, const std::string& name);

/// For a request that may name a stream of another cluster. True: it is answered from there, or
/// when it is known that there is none.
bool SeekInOtherClusters(const ApiRequest& request, const ApiError& refusal);

/// For a pull or a direct get that has come before the interest of another cluster.
bool ForwardEarlyRead(const Account& account, const Incoming& message);

/// Before a creation, a restore or an update. If the answer is then neither deferred nor failed,
/// the request may go on while the result lives. It calls StreamConfig::KeepPlace().
std::shared_ptr<const NameClaim> ClaimStream(const ApiRequest& request, StreamConfig& config,
                                             ApiAnswer& answer);

/// In a cluster without a meta leader, for a stream that is not here. True: the request must get no
/// other answer, because it is harmless to repeat, and one member passes it on to its owner.
bool ForwardWithoutLeader(const Account& account, const Incoming& message);

/// Whether the request is about the streams of all clusters.
bool SpansClusters(const ApiRequest& request);
ApiError Unavailable(const std::string& why);
ApiError ClusterUnreachable(const std::string& cluster);

// The ends of a deferred request.
/// False: there is no link. The other cluster answers the client.
bool ForwardToCluster(EngineContext& engine, note::Request request, const std::string& cluster);
/// Publishes it in this cluster again, so that whoever leads by now takes it as a new one.
void RepeatRequest(EngineContext& engine, note::Request request);
/// The same after a pause, which grows with each time.
void RepeatLater(const ApiRequest& request);
void FailRequest(EngineContext& engine, note::Request request, ApiError error);

}  // namespace martlet::jetstream
