// Shows streams and consumers: what the JetStream API says about them, for people.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "companion/client/jetstream_answers.h"

namespace martlet::cli {

// All texts of a server are made safe for a terminal.

/// Settings, limits and state of a stream, from the answer to STREAM.INFO. Times are local.
std::string StreamText(const client::Members& info, bool only_state);

/// The same for a consumer, from the answer to CONSUMER.INFO.
std::string ConsumerText(const client::Members& info, bool only_state);

/// Rows under a title and their heads, each column as wide as it has to be. Columns from
/// `first_number` on stand right.
std::string TableText(std::string_view title, const std::vector<std::string>& heads,
                      const std::vector<std::vector<std::string>>& rows, size_t first_number);

/// One row of `stream ls` and `consumer ls`, with the elements of STREAM.LIST and CONSUMER.LIST.
std::vector<std::string> StreamRow(const client::Members& info);
std::vector<std::string> ConsumerRow(const client::Members& info);

/// Whether a key/value bucket, an object store or MQTT keeps its data in this stream.
bool IsSystemStream(std::string_view name);

}  // namespace martlet::cli
