#include "store/record.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "s2/crc32c.h"

namespace martlet::store {
namespace {

void Append(RecordHead head, const std::array<std::string_view, 3>& texts,
            std::optional<uint32_t> seed, std::string& out) {
  const size_t at = out.size();
  out.append(reinterpret_cast<const char*>(&head), sizeof head);
  for (const std::string_view text : texts) out.append(text);
  out.append("\r\n");
  if (!seed) return;
  head.checksum = s2::ExtendCrc32c(*seed, std::string_view(out).substr(at + sizeof head.checksum));
  std::memcpy(out.data() + at, &head.checksum, sizeof head.checksum);
}

// The sequences of these never fall within a file.
bool Advances(std::string_view record) {
  const Mark mark = ReadMark(record);
  return mark == Mark::kNone || mark == Mark::kReached || mark == Mark::kFrame;
}

// Keeps the longest subsequence that never falls (patience sorting).
void DropMisplaced(std::vector<std::string_view>& records) {
  std::vector<uint64_t> ends;                   // the lowest end of a subsequence of each length
  std::vector<size_t> lengths(records.size());  // of the longest one that ends with each record
  for (size_t i = 0; i < records.size(); ++i) {
    if (!Advances(records[i])) continue;
    const uint64_t sequence = ReadRecord(records[i]).sequence;
    lengths[i] = 1 + static_cast<size_t>(std::upper_bound(ends.begin(), ends.end(), sequence) -
                                         ends.begin());
    ends.resize(std::max(ends.size(), lengths[i]));
    ends[lengths[i] - 1] = sequence;
  }
  for (size_t i = records.size(), wanted = ends.size(); i-- > 0;) {
    if (lengths[i] == 0) continue;
    if (lengths[i] == wanted) {
      --wanted;
    } else {
      records[i] = {};
    }
  }
  std::erase(records, std::string_view());
}

}  // namespace

size_t RecordBytes(std::string_view subject, std::string_view headers, std::string_view body) {
  return sizeof(RecordHead) + subject.size() + headers.size() + body.size() + 2;
}

size_t RecordBytes(const StoredMessage& message) {
  return RecordBytes(message.subject, message.headers, {}) + message.body_bytes();
}

void AppendRecord(const StoredMessage& message, std::optional<uint32_t> seed, std::string& out) {
  Append(
      {.bytes = static_cast<uint32_t>(RecordBytes(message.subject, message.headers, message.body)),
       .sequence = message.sequence,
       .time_ns = message.time_ns,
       .subject_bytes = static_cast<uint32_t>(message.subject.size()),
       .header_bytes = static_cast<uint32_t>(message.headers.size())},
      {message.subject, message.headers, message.body}, seed, out);
}

void AppendMark(Mark mark, uint64_t sequence, int64_t time_ns, uint32_t seed, std::string& out) {
  Append({.bytes = static_cast<uint32_t>(RecordBytes({}, {}, {})),
          .sequence = sequence,
          .time_ns = time_ns,
          .header_bytes = static_cast<uint32_t>(mark)},
         {}, seed, out);
}

size_t CheckRecordSizes(std::string_view from) {
  RecordHead head;
  if (from.size() < RecordBytes({}, {}, {})) return 0;
  std::memcpy(&head, from.data(), sizeof head);
  const uint64_t texts =
      head.subject_bytes + uint64_t{head.subject_bytes > 0 ? head.header_bytes : 0};
  if (head.bytes > from.size() || head.bytes < RecordBytes({}, {}, {}) + texts) return 0;
  return head.bytes;
}

size_t CheckRecord(std::string_view from, uint32_t seed) {
  const size_t bytes = CheckRecordSizes(from);
  if (bytes == 0) return 0;
  uint32_t checksum = 0;
  std::memcpy(&checksum, from.data(), sizeof checksum);
  return s2::ExtendCrc32c(seed, from.substr(0, bytes).substr(sizeof checksum)) == checksum ? bytes
                                                                                           : 0;
}

size_t ReadRecordBytes(std::string_view from) {
  RecordHead head;
  std::memcpy(&head, from.data(), sizeof head);
  return head.bytes;
}

Mark ReadMark(std::string_view from) {
  RecordHead head;
  std::memcpy(&head, from.data(), sizeof head);
  return head.subject_bytes > 0 ? Mark::kNone : static_cast<Mark>(head.header_bytes);
}

StoredMessage ReadRecord(std::string_view from) {
  RecordHead head;
  std::memcpy(&head, from.data(), sizeof head);
  if (head.subject_bytes == 0)
    return {.sequence = head.sequence, .time_ns = head.time_ns};  // a mark
  const size_t headers_at = sizeof head + head.subject_bytes;
  const size_t body_at = headers_at + head.header_bytes;
  return {head.sequence, head.time_ns, from.substr(sizeof head, head.subject_bytes),
          from.substr(headers_at, head.header_bytes),
          from.substr(body_at, head.bytes - body_at - 2)};
}

[[gnu::flatten]] std::vector<std::string_view> FindRecords(std::string_view text, uint32_t seed) {
  std::vector<std::string_view> records;
  uint64_t last = 0;
  bool falls = false;
  while (!text.empty()) {
    const std::string_view record = text.substr(0, CheckRecord(text, seed));
    text.remove_prefix(std::max<size_t>(record.size(), 1));
    if (record.empty()) continue;
    records.push_back(record);
    if (!Advances(record)) continue;
    const uint64_t sequence = ReadRecord(record).sequence;
    falls |= sequence < last;
    last = sequence;
  }
  if (falls) DropMisplaced(records);
  return records;
}

}  // namespace martlet::store
