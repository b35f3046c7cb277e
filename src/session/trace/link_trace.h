// Traced messages that come from a leaf node or a hub.
#pragma once

#include <optional>
#include <string_view>

#include "delivery/message.h"
#include "delivery/origin.h"
#include "proto/trace_headers.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// Delivers the message as Delivery::PublishLinked() would, unless it is a probe. It causes an
/// event only if the link may send to the destination itself. `source.client` is the link, which is
/// up.
void TraceFromLink(const Message& message, const proto::TraceRequest& request,
                   std::optional<std::string_view> queues, const Source& source,
                   std::string_view unmapped);

}  // namespace martlet::session
