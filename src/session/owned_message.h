// Copies of a message with one more header.
#pragma once

#include <string_view>

#include "delivery/message.h"
#include "delivery/owned_message.h"
#include "proto/trace_headers.h"

namespace martlet::session {

using delivery::OwnedMessage;

/// See proto::WithHeader().
inline OwnedMessage WithOwnHeader(const delivery::Message& message, std::string_view name,
                                  std::string_view value) {
  return {message, proto::WithHeader(message.payload.substr(0, message.header_bytes), name, value),
          message.payload.substr(message.header_bytes)};
}

/// The message, which no server will trace any further.
inline OwnedMessage Untraced(const delivery::Message& message) {
  return WithOwnHeader(message, proto::kTraceDestHeader, proto::kTraceDisabled);
}

}  // namespace martlet::session
