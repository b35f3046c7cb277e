#include "raft/payload.h"

#include <algorithm>

#include "base/check.h"
#include "raft/bytes.h"
#include "raft/tuning.h"
#include "s2/crc32c.h"

namespace martlet::raft {

std::string EncodeReference(uint64_t file_number, std::string_view data,
                            const std::vector<Payload::Part>& parts) {
  std::string reference;
  AppendNumbers(reference, file_number);
  AppendFixed(s2::ExtendCrc32c(0, data), 4, reference);
  uint64_t end = 0;
  const auto add = [&](const Payload::Part& part) {
    CHECK(part.in_entry >= end && part.in_entry + part.bytes <= data.size());
    AppendNumbers(reference, part.in_entry - end);
    reference += data.substr(end, part.in_entry - end);
    AppendNumbers(reference, part.in_file, part.bytes);
    end = part.in_entry + part.bytes;
  };
  for (const Payload::Part& part : parts) add(part);
  add({.in_entry = data.size()});
  return reference;
}

uint64_t FileNumberOf(std::string_view reference) { return FieldReader(reference).Number(); }

std::optional<std::string> ResolveReference(std::string_view reference, std::string_view file) {
  FieldReader reader(reference);
  reader.Number();
  const uint64_t checksum = reader.Fixed(4);
  std::string data;
  // No byte of the file is used twice, which bounds the result.
  for (uint64_t unused = file.size(); !reader.empty();) {
    data += reader.Bytes(reader.Number());
    const uint64_t offset = reader.Number(file.size());
    const uint64_t bytes = reader.Number(std::min(unused, file.size() - offset));
    data += file.substr(offset, bytes);
    unused -= bytes;
  }
  if (!reader.ok() || data.size() > kPayloadBytesMax || s2::ExtendCrc32c(0, data) != checksum)
    return std::nullopt;
  return data;
}

}  // namespace martlet::raft
