// What a stream knows of its clients and no entry has, as bytes for its next leader.
#pragma once

#include <string>
#include <string_view>

namespace martlet::jetstream {

class Stream;

/// Moves the waiting pull requests out, with pins, flow control and a copy of the open batches.
std::string TakeClients(Stream& stream);
/// Returns what was lost, or an empty text. The bytes are not trusted.
std::string ResumeClients(std::string_view clients, Stream& stream);
/// Undoes TakeClients().
void RestorePulls(std::string_view clients, Stream& stream);

}  // namespace martlet::jetstream
