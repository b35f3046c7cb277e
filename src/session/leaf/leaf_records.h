// The records about links between the control shard and the data shards.
#pragma once

#include "delivery/shard_messages.h"
#include "leaf/events.h"

namespace martlet::session {

/// A connected socket for the shard that will serve it. The receiver owns the descriptor and the
/// solicitation, and answers with a LinkClosed in the end, also if it drops the socket at once. The
/// connection is counted in the shard's load already, as an accepted one is.
struct AdoptLeafRecord {
  delivery::RecordKind kind = delivery::RecordKind::kAdoptLeaf;
  int fd = -1;
  leaf::LinkId link = 0;
  leaf::Solicitation* solicitation = nullptr;
};

/// For the control shard, which owns the event.
struct LeafEventRecord {
  delivery::RecordKind kind = delivery::RecordKind::kLeafEvent;
  uint32_t shard = 0;  // that has the link
  leaf::Event* event = nullptr;
};

/// For the shard of a link, which may have closed meanwhile.
struct CloseLeafRecord {
  delivery::RecordKind kind = delivery::RecordKind::kCloseLeaf;
  leaf::CloseLink close;
};

}  // namespace martlet::session
