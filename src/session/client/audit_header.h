// Names the client in a request to JetStream's API.
#pragma once

#include <optional>

#include "session/client/client_session.h"
#include "session/owned_message.h"
#include "session/system/system_events.h"
#include "subject/reserved.h"

namespace martlet::session {

/// The server that performs a request may be another one, so the client travels with it, while
/// somebody listens to the advisories. Nothing: the message stays as it is.
inline std::optional<OwnedMessage> WithAuditHeader(const Message& message, ClientSession& client) {
  const std::string_view subject = message.subject;
  if (!subject.starts_with("$JS.API.") || subject.starts_with("$JS.API.CONSUMER.MSG.NEXT.") ||
      subject.starts_with("$JS.API.DIRECT.GET.")) {
    return std::nullopt;
  }
  // A client must not name another one.
  if (message.header_bytes == 0 &&
      client.context().cache.Match(message.account, "$JS.EVENT.ADVISORY.API").empty()) {
    return std::nullopt;
  }
  return WithOwnHeader(message, proto::kClientHeader, DescribeForAudit(client));
}

/// For jetstream::ActiveKeyFor(), in any domain. Nothing: the message stays as it is.
inline std::optional<OwnedMessage> WithLanguageHeader(const Message& message,
                                                      const ClientSession& client) {
  if (!subject::IsStreamApi(message.subject) || client.identity().words().lang != "java" ||
      message.subject.find(".API.CONSUMER.INFO.") == std::string_view::npos) {
    return std::nullopt;
  }
  return WithOwnHeader(message, proto::kLanguageHeader, "java");
}

}  // namespace martlet::session
