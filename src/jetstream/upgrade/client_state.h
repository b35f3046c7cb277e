// What a stream knows of its clients and no file or entry has, as bytes.
#pragma once

#include <cstddef>

#include "handover/fields.h"

namespace martlet::jetstream {

class Stream;

/// Of the messages in open atomic batches. The publishers of further ones get an error.
inline constexpr size_t kExportedBatchBytesMax = size_t{8} << 20;

/// Moves the waiting pull requests of all its consumers out, with pins and flow control.
void ExportConsumerClients(Stream& stream, handover::Writer& out);
/// The bytes are not trusted.
void ImportConsumerClients(handover::Reader& in, Stream& stream);

}  // namespace martlet::jetstream
