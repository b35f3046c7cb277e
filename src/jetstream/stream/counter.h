// Messages that count: each one adds to the total of its subject.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "jetstream/api_error.h"
#include "store/record.h"

namespace martlet::jetstream {

/// Returns an integer of any size in its canonical form, without a plus sign or leading zeros.
/// Returns nothing if the text is not an integer.
std::optional<std::string> ReadInteger(std::string_view text);
/// Both are as ReadInteger() returns them.
std::string AddIntegers(std::string_view a, std::string_view b);
std::string Negated(std::string_view integer);

/// Adds the header `Nats-Incr` of a message to the total of its subject. `last` is the last message
/// of that subject, or null. `headers` and `body` are set to the content to store; the body has the
/// total.
///
/// A message of another stream has a total already. `Nats-Counter-Sources` remembers the last one
/// of each origin, so that only the difference counts.
///
/// Source: docs/internals/spec/jetstream-api.md section 3; reference processJetStreamMsg.
ApiError Count(const store::StoredMessage* last, std::string_view subject, std::string& headers,
               std::string& body);

/// The total that a stored message has; empty: it is no counter.
std::string TotalOf(std::string_view body);

}  // namespace martlet::jetstream
