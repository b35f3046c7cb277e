// The records of a connection between stream shards are the same however their bytes are cut.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "proto/raft_connection.h"

namespace martlet::proto {
namespace {

constexpr size_t kBodyBytesMax = 300;

std::string ReadInParts(std::string_view bytes, size_t part_bytes) {
  RaftRecordReader reader;
  std::string records;
  const auto take = [&](RaftRecord kind, std::string_view body) {
    const auto head = RaftRecordHead(kind, body.size());
    records.append(head.data(), head.size()).append(body);
    if (kind == RaftRecord::kLogin) reader.set_body_bytes_max(kBodyBytesMax);
    if (body.size() == RaftOffer::kBytes) (void)RaftOffer::StoreOf(body);
    return true;
  };
  for (size_t at = 0; at < bytes.size(); at += part_bytes) {
    if (!reader.Read(bytes.substr(at, part_bytes), take)) return records + "!";
    CHECK(reader.buffer_bytes() <= 2 * (kRaftHeadBytes + kBodyBytesMax));
  }
  CHECK(bytes.starts_with(records));
  return records;
}

}  // namespace
}  // namespace martlet::proto

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const std::string whole = martlet::proto::ReadInParts(bytes, size + 1);
  for (const size_t part_bytes : {1, 3, 7, 64})
    CHECK(martlet::proto::ReadInParts(bytes, part_bytes) == whole);
  return 0;
}
