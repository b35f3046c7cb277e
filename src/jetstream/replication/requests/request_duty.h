// Which server of a cluster is responsible for a request to the API, as far as this one knows.
#pragma once

#include <string_view>

#include "jetstream/api/api.h"
#include "jetstream/replication/requests/request_table.h"

namespace martlet::jetstream {

class Cluster;

/// The leader of the stream answers a request. The meta leader does if it is about the set of
/// streams, or names none that exists. Without a leader, one replica refuses it, or else each
/// server.
struct Responsibility : RequestTable::Situation {
  std::string_view strand = {};  // for kPerform
};

/// Whether the request goes to the leader of its stream, provided that there is such a stream.
bool IsAboutOneStream(const Account& account, const RequestTarget& target);
bool IsForMeta(Cluster& cluster, const Account& account, const RequestTarget& target);
/// Whether there is no meta leader, another cluster has the stream, and the request may be
/// repeated.
bool MayForwardWithoutLeader(Cluster& cluster, const Account& account, const RequestTarget& target);
Responsibility FindResponsibility(Cluster& cluster, const Account& account,
                                  const RequestTarget& target);

}  // namespace martlet::jetstream
