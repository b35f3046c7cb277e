// Describes a stream in the answers of the API.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "json/writer.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Stream;

/// The member `state`. `with_removed` lists the deleted sequences. A `subjects_filter` lists the
/// matching subjects, at most 100,000 from `offset` on.
void WriteStreamState(const Stream& stream, json::Writer& json, bool with_removed = false,
                      std::string_view subjects_filter = {}, size_t offset = 0);
/// The members `config`, `created`, `state`... `stamped` adds the server's own metadata.
void WriteStreamInfo(const Stream& stream, json::Writer& json, bool stamped,
                     bool with_removed = false, std::string_view subjects_filter = {},
                     size_t offset = 0);
/// The member `state` of a replica that does not lead, without the disk.
void WriteLogState(const store::MessageLog& log, size_t consumers, json::Writer& json);
/// An element of a list of streams.
std::string DescribeForList(const Stream& stream);
/// How many subjects match.
size_t CountSubjects(const Stream& stream, std::string_view filter);

}  // namespace martlet::jetstream
