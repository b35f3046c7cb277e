#include "cluster/link.h"

namespace martlet::cluster {

void Link::BecomeSolicited(const base::Url& from, bool by_configuration) {
  if (!solicited || (by_configuration && !configured)) url = from;
  solicited = true;
  configured |= by_configuration;
}

void Link::Inherit(const Link& closed) {
  if (closed.solicited) BecomeSolicited(closed.url, closed.configured);
  if (closed.configured) configured = true;
  wanted_there |= closed.wanted_there;
  // The other side may do the same to the connection that stays here.
  retry = true;
}

bool Link::EndedByError(proto::CloseReason reason) const {
  switch (reason) {
    case proto::CloseReason::kReadError:
    case proto::CloseReason::kWriteError:
    case proto::CloseReason::kStaleConnection:
    case proto::CloseReason::kSlowConsumerPendingBytes:
    case proto::CloseReason::kSlowConsumerWriteDeadline:
      return true;
    default:
      return peer_gave_up;
  }
}

}  // namespace martlet::cluster
