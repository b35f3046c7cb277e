// Applies a connection's subscribe `deny` to its reads of stored messages. Pure.
#pragma once

#include <optional>
#include <string_view>

#include <martlet/options.h>

#include "auth/permissions.h"
#include "delivery/message.h"
#include "delivery/origin.h"
#include "delivery/owned_message.h"
#include "subject/match_result.h"

namespace martlet::delivery {

/// Whether JetStream may get the request as a read: under its own name, or behind a link, where an
/// import may give it that name.
bool MayBeStoredRead(const Message& request, const subject::MatchResult& match);

/// Whether a mapping or an import has made a direct get of a request with the subject `before`.
bool BecomesDirectGet(std::string_view before, const Message& request);

/// The read, changed so that the stream withholds what `limits` deny, and so that Withhold() can
/// check its answer. `limits` may be null. REQUIRES: it is one message.
OwnedMessage RestrictRead(const Message& read, const auth::Permissions* limits,
                          const Options& options);

/// The quick test before the next two. No stream's answer has a reply subject.
inline bool MayShowStored(const Message& message, const Source& source) {
  return message.reply.empty() && (source.origin != Origin::kClient || source.id == 0);
}
/// Whether Withhold() replaces the message, or one of the run.
bool ShowsDenied(const Message& run, const auth::Permissions& limits, std::string_view queue);
/// The error that takes the place of a stream's answer. Nothing: it shows no denied message.
/// REQUIRES: it is one message.
std::optional<OwnedMessage> Withhold(const Message& answer, const auth::Permissions& limits,
                                     std::string_view queue);

}  // namespace martlet::delivery
